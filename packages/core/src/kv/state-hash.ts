/**
 * The two hashes by which replicas find out that their states differ. 64-bit values are pairs of unsigned 32-bit
 * halves, since BigInt is slow.
 *
 * - {@link ChainHash} covers all applied entries: equal logs give equal hashes.
 * - {@link ContentHash} is the sum mod 2^64 of one hash per record, so records can be removed in any order.
 *
 * The hash function multiplies and rotates the even and odd 32-bit words separately and mixes both at the end. It
 * detects damage and bugs, but not deliberate manipulation.
 */
import { byteAt, TWO_POW_32 } from '../base/bytes.js';
import type { Hash64 } from './meta.js';
import { RECORD_HEADER_BYTES, recordDeadline } from './record.js';

const PRIME_A = 0x9e3779b1 | 0;
const PRIME_B = 0x85ebca77 | 0;
const PRIME_C = 0xc2b2ae3d | 0;

/** From this length on, reading whole words through a view is faster. The hash is the same. */
const VIEW_BYTES_MIN = 32;

/** Bytes are copied here to be read: that costs less than a new view, and V8 knows the address of this one. */
const scratch = new Uint8Array(16_384);
const scratchView = new DataView(scratch.buffer);
/** A longer array is not copied as a whole. */
const WHOLE_BYTES_MAX = 4096;

/** A hash as 16 hex digits. */
export function hashText({ high, low }: Hash64): string {
  return high.toString(16).padStart(8, '0') + low.toString(16).padStart(8, '0');
}

/** Mixes bytes and numbers into 64 bits. */
export class Mixer {
  /** Signed, so that V8 keeps them as integers. */
  #low = 0;
  #high = 0;

  get low(): number {
    return this.#low >>> 0;
  }

  get high(): number {
    return this.#high >>> 0;
  }

  start(low: number, high: number): void {
    this.#low = low | 0;
    this.#high = high | 0;
  }

  number(value: number): void {
    this.#low = round(this.#low, value | 0, PRIME_A);
    this.#high = round(this.#high, (value / TWO_POW_32) | 0, PRIME_B);
  }

  bytes(bytes: Uint8Array, start: number, end: number): void {
    const wordsEnd = end - ((end - start) & 7);
    if (end - start < VIEW_BYTES_MIN) this.#words(bytes, start, wordsEnd);
    else if (bytes.length <= WHOLE_BYTES_MAX) {
      scratch.set(bytes);
      this.#scratchWords(start, wordsEnd);
    } else {
      for (let at = start; at < wordsEnd; at += scratch.length) {
        const piece = bytes.subarray(at, Math.min(wordsEnd, at + scratch.length));
        scratch.set(piece);
        this.#scratchWords(0, piece.length);
      }
    }
    for (let at = wordsEnd; at < end; at += 1) this.#low = round(this.#low, byteAt(bytes, at), PRIME_C);
    this.#high = round(this.#high, end - start, PRIME_B);
  }

  /** Becomes the hash of the record at `bytes[start, end)`. */
  record(main: number, sub: number, bytes: Uint8Array, start: number, end: number): void {
    this.start(PRIME_B, PRIME_A);
    this.number(main);
    this.number(sub * 0x100 + byteAt(bytes, start + 1));
    const deadlineMs = recordDeadline(bytes, start);
    if (deadlineMs !== 0) this.number(deadlineMs);
    this.bytes(bytes, start + RECORD_HEADER_BYTES, end);
    this.finish();
  }

  finish(): void {
    const low = finalize(this.#low ^ Math.imul(this.#high, PRIME_C));
    this.#high = finalize(this.#high ^ Math.imul(low, PRIME_A));
    this.#low = low ^ this.#high;
  }

  #words(bytes: Uint8Array, start: number, end: number): void {
    let low = this.#low;
    let high = this.#high;
    for (let at = start; at < end; at += 8) {
      low = round(low, wordAt(bytes, at), PRIME_A);
      high = round(high, wordAt(bytes, at + 4), PRIME_B);
    }
    this.#low = low;
    this.#high = high;
  }

  #scratchWords(start: number, end: number): void {
    let low = this.#low;
    let high = this.#high;
    // `round` is written out, because V8 stops inlining in a large caller.
    for (let at = start; at < end; at += 8) {
      low = Math.imul(low ^ scratchView.getInt32(at, true), PRIME_A);
      low = (low << 13) | (low >>> 19);
      high = Math.imul(high ^ scratchView.getInt32(at + 4, true), PRIME_B);
      high = (high << 13) | (high >>> 19);
    }
    this.#low = low;
    this.#high = high;
  }
}

/** Hash chain over all applied entries. */
export class ChainHash {
  readonly #mixer = new Mixer();

  constructor(from: Hash64) {
    this.#mixer.start(from.low, from.high);
  }

  /** The current hash. */
  get value(): Hash64 {
    return { low: this.#mixer.low, high: this.#mixer.high };
  }

  /** Adds one applied entry. */
  add(index: number, term: number, entry: Uint8Array): void {
    this.#mixer.number(index);
    this.#mixer.number(term);
    this.#mixer.bytes(entry, 0, entry.length);
    this.#mixer.finish();
  }
}

/** Sum of the hashes of all records in the shard. */
export class ContentHash {
  #low: number;
  #high: number;
  readonly #mixer = new Mixer();

  constructor(from: Hash64) {
    this.#low = from.low;
    this.#high = from.high;
  }

  /** The current hash. */
  get value(): Hash64 {
    return { low: this.#low, high: this.#high };
  }

  /** Adds the record at `bytes[start, end)`. Returns its hash, which is valid until the next call. */
  add(main: number, sub: number, bytes: Uint8Array, start: number, end: number): Hash64 {
    this.#mixer.record(main, sub, bytes, start, end);
    this.addHash(this.#mixer);
    return this.#mixer;
  }

  addHash(hash: Hash64): void {
    const low = this.#low + hash.low;
    this.#low = low >>> 0;
    this.#high = (this.#high + hash.high + (low >= TWO_POW_32 ? 1 : 0)) >>> 0;
  }

  remove(main: number, sub: number, record: Uint8Array): void {
    this.#mixer.record(main, sub, record, 0, record.length);
    this.removeHash(this.#mixer);
  }

  removeHash(hash: Hash64): void {
    const low = this.#low - hash.low;
    this.#low = low >>> 0;
    this.#high = (this.#high - hash.high - (low < 0 ? 1 : 0)) >>> 0;
  }

  /**
   * Replaces a record by `record`. `replaced` is the old record's hash, undefined for none. Returns the new record's
   * hash.
   */
  replace(main: number, sub: number, replaced: Hash64 | undefined, record: Uint8Array | undefined): Hash64 | undefined {
    if (replaced !== undefined) this.removeHash(replaced);
    if (record === undefined) return undefined;
    const { low, high } = this.add(main, sub, record, 0, record.length);
    return { low, high };
  }
}

function wordAt(bytes: Uint8Array, at: number): number {
  return (
    byteAt(bytes, at) | (byteAt(bytes, at + 1) << 8) | (byteAt(bytes, at + 2) << 16) | (byteAt(bytes, at + 3) << 24)
  );
}

function round(lane: number, word: number, prime: number): number {
  const mixed = Math.imul(lane ^ word, prime);
  return (mixed << 13) | (mixed >>> 19);
}

function finalize(lane: number): number {
  const first = Math.imul(lane ^ (lane >>> 16), PRIME_B);
  return first ^ (first >>> 13);
}
