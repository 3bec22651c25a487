/**
 * Fills the key index from records that arrive in revision order. Inserting each key by itself would search the tree at
 * a random place, which misses the CPU's caches. So the builder collects what the index needs of each record in one
 * buffer, sorts that by key, and appends the newest record of each key to the tree.
 *
 * A saved index is in order already. It is merged with the sorted records, so its keys are appended, too.
 *
 * The buffer has a limit. What comes after the first full one is also sorted, but has to be inserted.
 */
import { assert } from '../base/assert.js';
import { IndexItems, KEY_AT } from './index-items.js';
import type { KeyIndex } from './key-index.js';
import { KeySort } from './key-sort.js';
import { KeyValueReader } from './key-value.js';
import type { Lifetimes } from './lifetimes.js';
import type { RevisionSet } from './revision-set.js';

/** Enough for 3.7 million records with keys of 20 bytes. */
export const BUILDER_BYTES_MAX = 256 << 20;

const FIRST_BYTES = 1024;
/** Items in one step. */
const STEP_ITEMS = 4096;
/** Of storing an item, in the units of `key-sort.ts`. */
const STORE_COST = 12;

/** Call `add` for each record. Whenever it `isFull`, and at the end, call `slice` until that returns false. */
export class IndexBuilder {
  readonly #index: KeyIndex;
  readonly #lifetimes: Lifetimes;
  readonly #bytesMax: number;
  readonly #items: IndexItems;
  #count = 0;
  /** Once they are sorted: the newest item of each key, and how many of these are done. */
  #sorted: Int32Array | undefined;
  #doneCount = 0;
  /** The present part of a saved index. */
  readonly #saved = new IndexItems(0);
  /** What `slice` continues; it yields the cost of each step. */
  #work: Iterator<number> | undefined;
  /** The index was empty when the sort began, so each key is above all that it has. */
  #isAppending = false;
  readonly #key = new KeyValueReader();

  /** @param expectedBytes size of all records, or more: memory that is never written costs nothing, growing does */
  constructor(index: KeyIndex, lifetimes: Lifetimes, expectedBytes = 0, bytesMax = BUILDER_BYTES_MAX) {
    this.#index = index;
    this.#lifetimes = lifetimes;
    this.#bytesMax = bytesMax;
    // The last item may end above the limit.
    this.#items = new IndexItems(Math.max(FIRST_BYTES, Math.min(expectedBytes, bytesMax + bytesMax / 64)));
  }

  /** No record may be added before `slice` has returned false. */
  get isFull(): boolean {
    return this.#items.usedBytes >= this.#bytesMax || this.#work !== undefined;
  }

  /** Adds a record that is newer than all others. `fields` are those of its KeyValue. */
  add(fields: KeyValueReader, sub: number, deadlineMs: number, recordBytes: number): void {
    this.#items.add(fields, sub, deadlineMs, recordBytes);
    this.#count += 1;
  }

  /** Moves the part, or else the records, into the index, for about `costMax` (`key-sort.ts`). False when done. */
  slice(costMax: number): boolean {
    this.#work ??= this.#storeRecords();
    for (let cost = 0; cost < costMax;) {
      const step = this.#work.next();
      if (step.done === true) {
        this.#work = undefined;
        return false;
      }
      cost += step.value;
    }
    return true;
  }

  /**
   * Adds the next part of a saved index, after all records. Then call `slice` until it returns false.
   *
   * @param stored only keys with these records; default: all
   */
  addSaved(part: Uint8Array, stored?: RevisionSet): void {
    assert(this.#work === undefined, 'the index builder has slices left');
    this.#saved.load(part);
    this.#work = this.#storeSaved(stored);
  }

  *#storeRecords(): Generator<number> {
    const sorted = this.#sorted ?? (yield* this.#sort());
    for (let at = this.#doneCount; at < sorted.length; at += STEP_ITEMS)
      yield this.#storeAll(sorted.subarray(at, at + STEP_ITEMS));
    if (this.#isAppending) this.#index.endAppending();
    this.#sorted = undefined;
    this.#items.usedBytes = 0;
    this.#count = 0;
  }

  #storeAll(items: Int32Array): number {
    for (const item of items) this.#store(this.#items, item);
    return items.length * STORE_COST;
  }

  *#storeSaved(stored: RevisionSet | undefined): Generator<number> {
    const sorted = this.#sorted ?? (yield* this.#sort());
    let item = this.#merge(0, sorted, stored);
    for (; item < this.#saved.usedBytes; item = this.#merge(item, sorted, stored)) yield STEP_ITEMS * STORE_COST;
  }

  /** Stores saved items from `first` on, and the sorted ones between them, for one step. Returns the next saved item. */
  #merge(first: number, sorted: Int32Array, stored: RevisionSet | undefined): number {
    const saved = this.#saved;
    const items = this.#items;
    let item = first;
    for (let count = 0; count < STEP_ITEMS && item < saved.usedBytes; count += 1) {
      const other = this.#doneCount < sorted.length ? (sorted[this.#doneCount] ?? 0) : -1;
      const order = other < 0 ? -1 : saved.compareKeys(item, items, other);
      if (order > 0) {
        this.#store(items, other);
        this.#doneCount += 1;
        continue;
      }
      const main = saved.mainOf(item);
      const sub = saved.subOf(item);
      // A sorted item can be the older one: a tombstone from before the save.
      const isNewest = order < 0 || (main - items.mainOf(other) || sub - items.subOf(other)) > 0;
      if (isNewest && (stored === undefined || stored.has(main, sub))) {
        this.#store(saved, item);
        if (order === 0) this.#doneCount += 1;
      }
      item = saved.after(item);
    }
    return item;
  }

  *#sort(): Generator<number, Int32Array> {
    const sorted = new Int32Array(this.#count);
    let keys = 0;
    const sort = new KeySort(this.#items.bytes.buffer, this.#count, (key) => {
      sorted[keys++] = key - KEY_AT;
    });
    for (let item = 0; item < this.#items.usedBytes; item = this.#addToSort(sort, item)) yield STEP_ITEMS;
    yield* sort.run();
    this.#isAppending = this.#index.keys === 0;
    this.#doneCount = 0;
    this.#sorted = sorted.subarray(0, keys);
    return this.#sorted;
  }

  /** One step from the item `first` on; returns the next item. */
  #addToSort(sort: KeySort, first: number): number {
    let item = first;
    for (let count = 0; count < STEP_ITEMS && item < this.#items.usedBytes; count += 1) {
      sort.add(item + KEY_AT);
      item = this.#items.after(item);
    }
    return item;
  }

  /** Writes an item to the index, unless that has a newer record of its key. */
  #store({ bytes, words, numbers }: IndexItems, item: number): void {
    const index = this.#index;
    const number = item >>> 3;
    const word = item >>> 2;
    const key = this.#key;
    key.keyBytes = bytes;
    key.keyStart = item + KEY_AT;
    key.keyEnd = key.keyStart + (words[word + 12] ?? 0);
    key.modRevision = numbers[number] ?? 0;
    key.leaseLow = words[word + 9] ?? 0;
    key.leaseHigh = words[word + 10] ?? 0;
    const isKnown = !this.#isAppending && index.locate(key.keyBytes, key.keyStart, key.keyEnd);
    const { state } = index;
    const sub = words[word + 8] ?? 0;
    if (!isKnown) state.clearLifetime();
    else if ((state.main - key.modRevision || state.sub - sub) > 0) return;
    state.main = key.modRevision;
    state.sub = sub;
    state.createRevision = numbers[number + 1] ?? 0;
    state.version = numbers[number + 2] ?? 0;
    state.isTombstone = state.version === 0;
    state.recordBytes = words[word + 11] ?? 0;
    this.#lifetimes.change(state, key, state.sub, numbers[number + 3] ?? 0);
    if (isKnown) index.update();
    else if (this.#isAppending) index.append(bytes, words, key.keyStart, key.keyEnd);
    else index.insert(key.keyBytes, key.keyStart, key.keyEnd);
  }
}
