/**
 * Term and size of every entry in a shard's log, in memory or on disk. It takes four bytes per entry and one item per
 * term, so that it can cover a log that is too large for memory.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { COMPACTED, UNAVAILABLE } from '@kvorum/core/raft/log-storage.js';
import type { LogPosition } from '../../storage/wal/wal.js';

/** Entries from `from` on, up to the next run, have this term. */
interface TermRun {
  readonly from: number;
  readonly term: number;
}

const CAPACITY_MIN = 64;

export class LogOutline {
  #logStart: LogPosition;
  /** The first run may begin before the log does. */
  #runs: TermRun[] = [];
  /** `sizes[head + i]` is the size of the entry at `logStart.index + 1 + i`. */
  #sizes = new Uint32Array(CAPACITY_MIN);
  #head = 0;
  #count = 0;
  #totalBytes = 0;

  constructor(logStart: LogPosition) {
    this.#logStart = logStart;
  }

  /** Entries start after this position. */
  get start(): LogPosition {
    return this.#logStart;
  }

  get lastIndex(): number {
    return this.#logStart.index + this.#count;
  }

  /** Bytes of all entries. */
  get bytes(): number {
    return this.#totalBytes;
  }

  term(index: number): number | typeof COMPACTED | typeof UNAVAILABLE {
    if (index < this.#logStart.index) return COMPACTED;
    if (index === this.#logStart.index) return this.#logStart.term;
    if (index > this.lastIndex) return UNAVAILABLE;
    return this.#runs[this.#runOf(index)]?.term ?? UNAVAILABLE;
  }

  /** Size of the entry at `index`, 0 if there is none. */
  bytesAt(index: number): number {
    if (index <= this.#logStart.index || index > this.lastIndex) return 0;
    return this.#sizes[this.#place(index)] ?? 0;
  }

  /** Adds the next entry. */
  push(term: number, bytes: number): void {
    const index = this.lastIndex + 1;
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ from: index, term });
    if (this.#head + this.#count === this.#sizes.length) this.#makeRoom();
    this.#sizes[this.#head + this.#count] = bytes;
    this.#count += 1;
    this.#totalBytes += bytes;
  }

  /** Removes `index` and everything after it. */
  truncateFrom(index: number): void {
    for (let at = this.lastIndex; at >= index && at > this.#logStart.index; at -= 1) {
      this.#totalBytes -= this.bytesAt(at);
      this.#count -= 1;
    }
    while ((this.#runs.at(-1)?.from ?? 0) > this.lastIndex) this.#runs.pop();
  }

  /** Removes everything up to `index`, which is at most the last one. */
  compactTo(index: number): void {
    if (index <= this.#logStart.index) return;
    const term = this.term(index);
    assert(typeof term === 'number', 'compaction beyond the log');
    for (let at = this.#logStart.index + 1; at <= index; at += 1) this.#totalBytes -= this.bytesAt(at);
    const dropped = index - this.#logStart.index;
    this.#head += dropped;
    this.#count -= dropped;
    this.#logStart = { index, term };
    if (this.#count === 0) this.#runs = [];
    else this.#runs.splice(0, this.#runOf(index + 1));
  }

  /** Removes everything and starts after `position`. */
  restart(position: LogPosition): void {
    this.#logStart = position;
    this.#runs = [];
    this.#head = 0;
    this.#count = 0;
    this.#totalBytes = 0;
  }

  /** Position of the run that has `index`: the last one that begins at or before it. */
  #runOf(index: number): number {
    let low = 0;
    let high = this.#runs.length - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if ((this.#runs[middle]?.from ?? 0) <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #place(index: number): number {
    return this.#head + index - this.#logStart.index - 1;
  }

  /** Moves the sizes to the front of an array with twice the space. */
  #makeRoom(): void {
    const sizes = new Uint32Array(Math.max(CAPACITY_MIN, this.#count * 2));
    sizes.set(this.#sizes.subarray(this.#head, this.#head + this.#count));
    this.#sizes = sizes;
    this.#head = 0;
  }
}
