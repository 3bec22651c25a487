/**
 * The memory ring: the newest records of a shard, in arenas. Records that are not flushed exist only here. Flushed ones
 * stay as a cache and for watches, until their memory is needed.
 *
 * Whole arenas are dropped, oldest first, and only after all their records are flushed. So a record that is being
 * flushed doesn't change until `markFlushed` covers it. Any other view is valid until the next `reserve`.
 *
 * The index of the records is a circular set of typed arrays in revision order, without an object per record.
 */
import { assert } from '../base/assert.js';
import { EMPTY_BYTES } from '../base/bytes.js';
import type { RecordVisitor } from './ports.js';
import { writeRevisionKey } from './revision.js';

/** Size of an arena; a larger record gets its own. */
const ARENA_BYTES = 1 << 20;
/** After this many guesses, a lookup bisects. */
const GUESSES_MAX = 5;
const FIRST_CAPACITY = 1 << 8;
/**
 * Flushed records may use at most this part of the ring. The rest is reserved for records that wait for a slow disk.
 */
export const HISTORY_SHARE = 1 / 4;
/** Above this part, the ring grows only for records that are not flushed. The system caches the store anyway. */
const CACHE_SHARE = 1 / 16;

interface Arena {
  readonly bytes: Uint8Array;
  /** Number of the first record after this arena; -1 while the arena is being filled. */
  endNumber: number;
}

/** Records are numbered 0, 1, 2, … in order; a number never changes. */
export class RecordRing {
  /** Location of the last reserved or found record. */
  bytes: Uint8Array = EMPTY_BYTES;
  start = 0;
  end = 0;
  readonly #bytesMax: number;
  /** Set by {@link RecordRing.limitTo}. */
  #unflushedBytesMax = Number.POSITIVE_INFINITY;
  /** Above this size flushed arenas are dropped. */
  readonly #historyBytesMax: number;
  readonly #arenas: Arena[] = [];
  #spare: Uint8Array | undefined;
  #arenaBytes = 0;
  #firstArena = 0;
  #used = ARENA_BYTES;
  /** Records [first, next) are in the ring; those below `flushed` are also in the store. */
  #first = 0;
  #next = 0;
  #flushed = 0;
  #unflushedBytes = 0;
  #mask = FIRST_CAPACITY - 1;
  #mains = new Float64Array(FIRST_CAPACITY);
  #subs = new Uint32Array(FIRST_CAPACITY);
  #arenaNumbers = new Float64Array(FIRST_CAPACITY);
  #starts = new Uint32Array(FIRST_CAPACITY);
  #lengths = new Uint32Array(FIRST_CAPACITY);

  /** `bytesMax` limits the total size of all arenas. */
  constructor(bytesMax: number) {
    assert(bytesMax >= 2 * ARENA_BYTES, 'the ring needs two arenas');
    this.#bytesMax = bytesMax;
    this.#historyBytesMax = Math.max(2 * ARENA_BYTES, bytesMax * HISTORY_SHARE);
  }

  /** Whether unflushed records alone fill the ring: apply must wait for a flush. */
  get isFull(): boolean {
    return this.#unflushedBytes >= this.#bytesMax - ARENA_BYTES || this.#unflushedBytes > this.#unflushedBytesMax;
  }

  /** Size of the records that are not in the store. */
  get unflushedBytes(): number {
    return this.#unflushedBytes;
  }

  /** Number of records that are not in the store. */
  get unflushedCount(): number {
    return this.#next - this.#flushed;
  }

  get nextNumber(): number {
    return this.#next;
  }

  /** Number of the first record that is not in the store. */
  get flushedNumber(): number {
    return this.#flushed;
  }

  /** Size of all arenas. */
  get bytesReserved(): number {
    return this.#arenaBytes;
  }

  /** The same without the part of the newest arena that was never written, which takes no memory. */
  get bytesUsed(): number {
    const unused = (this.#arenas.at(-1)?.bytes.length ?? 0) - this.#used;
    return this.#arenaBytes - Math.max(0, unused) + (this.#spare?.length ?? 0);
  }

  /** `main` of the oldest record in the ring: history from there on is in memory. Infinity when the ring is empty. */
  get oldestMain(): number {
    return this.#first === this.#next ? Number.POSITIVE_INFINITY : this.#main(this.#first);
  }

  /** `sub` of the oldest record. */
  get oldestSub(): number {
    return this.#sub(this.#first);
  }

  /**
   * Reserves space for the record {main, sub}, which must be newer than all others. `bytes`, `start` and `end` say
   * where to write it.
   */
  reserve(main: number, sub: number, length: number): void {
    if (this.#used + length > (this.#arenas[this.#arenas.length - 1]?.bytes.length ?? 0)) this.#openArena(length);
    if (this.#next - this.#first > this.#mask) this.#resizeIndex(2 * (this.#mask + 1));
    const at = this.#next & this.#mask;
    this.#mains[at] = main;
    this.#subs[at] = sub;
    this.#arenaNumbers[at] = this.#firstArena + this.#arenas.length - 1;
    this.#starts[at] = this.#used;
    this.#lengths[at] = length;
    this.bytes = this.#arenas[this.#arenas.length - 1]?.bytes ?? EMPTY_BYTES;
    this.start = this.#used;
    this.end = this.#used + length;
    this.#used += (length + 7) & ~7;
    this.#next += 1;
    this.#unflushedBytes += length;
  }

  /** Finds {main, sub}. `bytes`, `start` and `end` are its location. */
  find(main: number, sub: number): boolean {
    const number = this.#lowerBound(main, sub);
    if (number === this.#next || this.#main(number) !== main || this.#sub(number) !== sub) return false;
    this.#show(number);
    return true;
  }

  /** A view of the record {main, sub}, or undefined when it is not in the ring. */
  get(main: number, sub: number): Uint8Array | undefined {
    return this.find(main, sub) ? this.bytes.subarray(this.start, this.end) : undefined;
  }

  /**
   * Visits the records from {main, sub} on, in order, until `visit` returns false. Returns whether it reached the end.
   */
  scan(main: number, sub: number, visit: RecordVisitor): boolean {
    for (let number = this.#lowerBound(main, sub); number < this.#next; number += 1) {
      this.#show(number);
      if (!visit(this.#main(number), this.#sub(number), this.bytes.subarray(this.start, this.end))) return false;
    }
    return true;
  }

  /**
   * Sets `bytes`, `start` and `end` to the record with this number, which must still be in the ring, and writes its
   * store key to `key` at `at`.
   */
  showNumber(number: number, key: Uint8Array, at: number): void {
    assert(number >= this.#first && number < this.#next, 'record is no longer in the ring');
    this.#show(number);
    writeRevisionKey(key, at, this.#main(number), this.#sub(number));
  }

  /** Reports that records with numbers below `number` are in the store and synced. */
  markFlushed(number: number): void {
    assert(number >= this.#flushed && number <= this.#next, 'flushed number out of range');
    for (let at = this.#flushed; at < number; at += 1) this.#unflushedBytes -= this.#lengths[at & this.#mask] ?? 0;
    this.#flushed = number;
    this.#dropArenas(this.#historyBytesMax);
  }

  /** For a node with many rings: lowers the limit for unflushed records, and drops flushed ones above `usedBytesMax`. */
  limitTo(unflushedBytesMax: number, usedBytesMax: number): void {
    this.#unflushedBytesMax = unflushedBytesMax;
    if (this.bytesUsed <= usedBytesMax) return;
    this.#dropArenas(usedBytesMax);
    this.#spare = undefined;
    const newest = this.#arenas.at(-1);
    if (newest === undefined || this.bytesUsed <= usedBytesMax || this.#flushed < this.#next) return;
    newest.endNumber = this.#next;
    this.#dropArenas(0);
    this.#spare = undefined;
    this.bytes = EMPTY_BYTES;
    this.#resizeIndex(FIRST_CAPACITY);
  }

  /** Number of the first record in the ring that is ≥ {main, sub}. */
  #lowerBound(main: number, sub: number): number {
    let low = this.#first;
    let high = this.#next;
    if (low === high || main > this.#main(high - 1)) return high;
    if (main < this.#main(low)) return low;
    // Most commands write one record, so counting back from the newest revision is often right.
    let guess = high - 1 - (this.#main(high - 1) - main);
    // Otherwise the mean size of a revision leads to the right one in a few steps, and there the subs have no gaps.
    for (let left = GUESSES_MAX; left > 0; left -= 1) {
      guess = Math.max(low, Math.min(guess, high - 1));
      const mains = main - this.#main(guess);
      if (mains === 0 && this.#sub(guess) === sub) return guess;
      if (mains === 0) guess += sub - this.#sub(guess);
      else guess += Math.round((mains * (high - low)) / (this.#main(high - 1) - this.#main(low) + 1));
    }
    while (low < high) {
      const middle = low + Math.floor((high - low) / 2);
      const middleMain = this.#main(middle);
      if (middleMain < main || (middleMain === main && this.#sub(middle) < sub)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #main(number: number): number {
    return this.#mains[number & this.#mask] ?? 0;
  }

  #sub(number: number): number {
    return this.#subs[number & this.#mask] ?? 0;
  }

  #show(number: number): void {
    const at = number & this.#mask;
    this.bytes = this.#arenas[(this.#arenaNumbers[at] ?? 0) - this.#firstArena]?.bytes ?? EMPTY_BYTES;
    this.start = this.#starts[at] ?? 0;
    this.end = this.start + (this.#lengths[at] ?? 0);
  }

  #openArena(length: number): void {
    const size = Math.max(ARENA_BYTES, length);
    const newest = this.#arenas[this.#arenas.length - 1];
    if (newest !== undefined) newest.endNumber = this.#next;
    const wantedBytes = Math.max(2 * ARENA_BYTES, this.#bytesMax * CACHE_SHARE, this.#arenaBytes);
    this.#dropArenas(Math.min(wantedBytes, this.#historyBytesMax) - size);
    const spare = size === ARENA_BYTES ? this.#spare : undefined;
    if (spare !== undefined) this.#spare = undefined;
    this.#arenas.push({ bytes: spare ?? new Uint8Array(size), endNumber: -1 });
    this.#arenaBytes += size;
    this.#used = 0;
  }

  /** Drops the oldest fully flushed arenas until the rest fits in `bytesMax`. Keeps the arena that is being filled. */
  #dropArenas(bytesMax: number): void {
    while (this.#arenaBytes > bytesMax) {
      const oldest = this.#arenas[0];
      if (oldest === undefined || oldest.endNumber < 0 || oldest.endNumber > this.#flushed) return;
      this.#arenas.shift();
      this.#firstArena += 1;
      this.#first = oldest.endNumber;
      this.#arenaBytes -= oldest.bytes.length;
      if (oldest.bytes.length === ARENA_BYTES) this.#spare = oldest.bytes;
    }
  }

  #resizeIndex(capacity: number): void {
    const old = { mask: this.#mask, mains: this.#mains, subs: this.#subs, arenas: this.#arenaNumbers };
    const oldStarts = this.#starts;
    const oldLengths = this.#lengths;
    this.#mains = new Float64Array(capacity);
    this.#subs = new Uint32Array(capacity);
    this.#arenaNumbers = new Float64Array(capacity);
    this.#starts = new Uint32Array(capacity);
    this.#lengths = new Uint32Array(capacity);
    this.#mask = capacity - 1;
    for (let number = this.#first; number < this.#next; number += 1) {
      const from = number & old.mask;
      const to = number & this.#mask;
      this.#mains[to] = old.mains[from] ?? 0;
      this.#subs[to] = old.subs[from] ?? 0;
      this.#arenaNumbers[to] = old.arenas[from] ?? 0;
      this.#starts[to] = oldStarts[from] ?? 0;
      this.#lengths[to] = oldLengths[from] ?? 0;
    }
  }
}
