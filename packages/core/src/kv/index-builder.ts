/**
 * Fills the key index from records that arrive in revision order. Inserting each key by itself would search the tree at
 * a random place, which misses the CPU's caches. So the builder collects what the index needs of each record in one
 * buffer, sorts that by key, and appends the newest record of each key to the tree.
 *
 * The buffer has a limit. What comes after the first full one is sorted, too, and merged into the tree. So are the
 * records that come after a saved index.
 */
import { IndexItems, KEY_AT } from './index-items.js';
import type { KeyIndex } from './key-index.js';
import { KeySort } from './key-sort.js';
import { KeyValueReader } from './key-value.js';
import type { Lifetimes } from './lifetimes.js';
import type { RevisionSet } from './revision-set.js';

/** Enough for 3.7 million records with keys of 20 bytes. */
export const BUILDER_BYTES_MAX = 256 << 20;

const FIRST_BYTES = 1024;
/** Items in one step of handing them to the sort. */
const STEP_ITEMS = 4096;

/** Call `add` for each record. Whenever it `isFull`, and at the end, call `slice` until that returns false. */
export class IndexBuilder {
  readonly #index: KeyIndex;
  readonly #lifetimes: Lifetimes;
  readonly #bytesMax: number;
  readonly #items: IndexItems;
  #count = 0;
  /** The sort that is under way; it yields how much it has done. */
  #sorting: Iterator<number> | undefined;
  /** The index was empty when that sort or the saved index began, so each key is above all that it has. */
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
    return this.#items.usedBytes >= this.#bytesMax || this.#sorting !== undefined;
  }

  /** Adds a record that is newer than all others. `fields` are those of its KeyValue. */
  add(fields: KeyValueReader, sub: number, deadlineMs: number, recordBytes: number): void {
    this.#items.add(fields, sub, deadlineMs, recordBytes);
    this.#count += 1;
  }

  /** Moves collected records into the index, for about `costMax` (`key-sort.ts`). False when all are there. */
  slice(costMax: number): boolean {
    this.#sorting ??= this.#sort();
    for (let cost = 0; cost < costMax; ) {
      const step = this.#sorting.next();
      if (step.done === true) {
        this.#sorting = undefined;
        this.#items.usedBytes = 0;
        this.#count = 0;
        return false;
      }
      cost += step.value;
    }
    return true;
  }

  /**
   * Puts a part of a saved index into the tree. Not during a sort; `endAppending` follows the last part.
   *
   * @param stored only keys with these records; default: all
   */
  addSaved(part: Uint8Array, stored?: RevisionSet): void {
    this.#isAppending ||= this.#index.keys === 0;
    const items = IndexItems.of(part);
    for (let item = 0; item < items.usedBytes; item = items.after(item))
      if (stored === undefined || stored.has(items.mainOf(item), items.subOf(item))) this.#store(items, item);
  }

  endAppending(): void {
    if (this.#isAppending) this.#index.endAppending();
    this.#isAppending = false;
  }

  *#sort(): Generator<number> {
    this.#isAppending = this.#index.keys === 0;
    const sort = new KeySort(this.#items.bytes.buffer, this.#count, (key) => this.#store(this.#items, key - KEY_AT));
    for (let item = 0; item < this.#items.usedBytes; item = this.#addToSort(sort, item)) yield STEP_ITEMS;
    yield* sort.run();
    this.endAppending();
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
    else if (this.#isAppending) index.append(key.keyBytes, key.keyStart, key.keyEnd);
    else index.insert(key.keyBytes, key.keyStart, key.keyEnd);
  }
}
