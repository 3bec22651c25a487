/**
 * Fills the key index from records that arrive in revision order. Inserting each key by itself would search the tree at
 * a random place, which misses the CPU's caches. So the builder collects what the index needs of each record in one
 * buffer, sorts that by key, and appends the newest record of each key to the tree.
 *
 * The buffer has a limit. What comes after the first full one is sorted, too, and merged into the tree.
 *
 * An item of the buffer is 8-aligned, and is named by its byte offset:
 *
 * | offset | field |
 * |---|---|
 * | 0 | f64 each: main, createRevision, version (0 for a tombstone), deadline |
 * | 32 | u32 each: sub, both halves of the lease, size of the record, length of the key |
 * | 52 | key |
 */
import { copyBytes, EMPTY_BYTES } from '../base/bytes.js';
import type { KeyIndex } from './key-index.js';
import { KeySort } from './key-sort.js';
import { KeyValueReader } from './key-value.js';
import type { Lifetimes } from './lifetimes.js';

/** Enough for 3.7 million records with keys of 20 bytes. */
export const BUILDER_BYTES_MAX = 256 << 20;

const KEY_AT = 52;
const FIRST_BYTES = 1024;
/** The sort reads so far beyond a key. */
const SLACK_BYTES = 8;
/** Items in one step of handing them to the sort. */
const STEP_ITEMS = 4096;

/** Call `add` for each record. Whenever it `isFull`, and at the end, call `slice` until that returns false. */
export class IndexBuilder {
  readonly #index: KeyIndex;
  readonly #lifetimes: Lifetimes;
  readonly #bytesMax: number;
  #bytes = EMPTY_BYTES;
  #words: Uint32Array = new Uint32Array(0);
  #numbers: Float64Array = new Float64Array(0);
  #usedBytes = 0;
  #count = 0;
  /** The sort that is under way; it yields how much it has done. */
  #sorting: Iterator<number> | undefined;
  /** The index was empty when that sort began, so each key is above all that it has. */
  #isAppending = false;
  readonly #key = new KeyValueReader();

  /** @param expectedBytes size of all records, or more: memory that is never written costs nothing, growing does */
  constructor(index: KeyIndex, lifetimes: Lifetimes, expectedBytes = 0, bytesMax = BUILDER_BYTES_MAX) {
    this.#index = index;
    this.#lifetimes = lifetimes;
    this.#bytesMax = bytesMax;
    // The last item may end above the limit.
    this.#resize(Math.max(FIRST_BYTES, Math.min(expectedBytes, bytesMax + bytesMax / 64)));
  }

  /** No record may be added before `slice` has returned false. */
  get isFull(): boolean {
    return this.#usedBytes >= this.#bytesMax || this.#sorting !== undefined;
  }

  /** Adds a record that is newer than all others. `fields` are those of its KeyValue. */
  add(fields: KeyValueReader, sub: number, deadlineMs: number, recordBytes: number): void {
    const keyBytes = fields.keyEnd - fields.keyStart;
    const item = this.#usedBytes;
    const end = item + itemBytes(keyBytes);
    if (end + SLACK_BYTES > this.#bytes.length) this.#resize(2 * end);
    const numbers = this.#numbers;
    const number = item >>> 3;
    numbers[number] = fields.modRevision;
    numbers[number + 1] = fields.createRevision;
    numbers[number + 2] = fields.version;
    numbers[number + 3] = deadlineMs;
    const words = this.#words;
    const word = item >>> 2;
    words[word + 8] = sub;
    words[word + 9] = fields.leaseLow;
    words[word + 10] = fields.leaseHigh;
    words[word + 11] = recordBytes;
    words[word + 12] = keyBytes;
    copyBytes(this.#bytes, item + KEY_AT, fields.keyBytes, fields.keyStart, fields.keyEnd);
    this.#usedBytes = end;
    this.#count += 1;
  }

  /** Moves collected records into the index, for about `costMax` (`key-sort.ts`). False when all are there. */
  slice(costMax: number): boolean {
    this.#sorting ??= this.#sort();
    for (let cost = 0; cost < costMax; ) {
      const step = this.#sorting.next();
      if (step.done === true) {
        this.#sorting = undefined;
        this.#usedBytes = 0;
        this.#count = 0;
        return false;
      }
      cost += step.value;
    }
    return true;
  }

  *#sort(): Generator<number> {
    this.#isAppending = this.#index.keys === 0;
    const sort = new KeySort(this.#bytes.buffer, this.#count, (key) => this.#store(key - KEY_AT));
    for (let item = 0; item < this.#usedBytes; item = this.#addToSort(sort, item)) yield STEP_ITEMS;
    yield* sort.run();
    if (this.#isAppending) this.#index.endAppending();
  }

  /** One step from the item `first` on; returns the next item. */
  #addToSort(sort: KeySort, first: number): number {
    let item = first;
    for (let count = 0; count < STEP_ITEMS && item < this.#usedBytes; count += 1) {
      sort.add(item + KEY_AT);
      item += itemBytes(this.#words[(item >>> 2) + 12] ?? 0);
    }
    return item;
  }

  /** Writes an item to the index, where it replaces an older record of its key. */
  #store(item: number): void {
    const index = this.#index;
    const numbers = this.#numbers;
    const number = item >>> 3;
    const words = this.#words;
    const word = item >>> 2;
    const key = this.#key;
    key.keyBytes = this.#bytes;
    key.keyStart = item + KEY_AT;
    key.keyEnd = key.keyStart + (words[word + 12] ?? 0);
    key.modRevision = numbers[number] ?? 0;
    key.leaseLow = words[word + 9] ?? 0;
    key.leaseHigh = words[word + 10] ?? 0;
    const isKnown = !this.#isAppending && index.locate(key.keyBytes, key.keyStart, key.keyEnd);
    const { state } = index;
    if (!isKnown) state.clearLifetime();
    state.main = key.modRevision;
    state.sub = words[word + 8] ?? 0;
    state.createRevision = numbers[number + 1] ?? 0;
    state.version = numbers[number + 2] ?? 0;
    state.isTombstone = state.version === 0;
    state.recordBytes = words[word + 11] ?? 0;
    this.#lifetimes.change(state, key, state.sub, numbers[number + 3] ?? 0);
    if (isKnown) index.update();
    else if (this.#isAppending) index.append(key.keyBytes, key.keyStart, key.keyEnd);
    else index.insert(key.keyBytes, key.keyStart, key.keyEnd);
  }

  #resize(bytes: number): void {
    const buffer = new ArrayBuffer(8 * Math.ceil(bytes / 8));
    const before = this.#bytes.subarray(0, this.#usedBytes);
    this.#bytes = new Uint8Array(buffer);
    this.#bytes.set(before);
    this.#words = new Uint32Array(buffer);
    this.#numbers = new Float64Array(buffer);
  }
}

function itemBytes(keyBytes: number): number {
  return (KEY_AT + keyBytes + 7) & ~7;
}
