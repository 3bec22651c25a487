/**
 * Sorts millions of keys that are in one buffer, in small steps: a stable radix sort from the first byte on. Its time is
 * linear in the bytes that tell the keys apart, whatever the keys are.
 *
 * A key is named by its offset in the buffer, a multiple of 4. The u32 before it is its length.
 */
import { byteAt } from '../base/bytes.js';

/** So few keys are sorted by insertion. */
const FEW_KEYS = 24;
/** Keys in one step of a pass. */
const STEP_KEYS = 4096;
/** Most bytes of a common prefix that one pass skips: a longer search could be in vain at each byte. */
const SKIP_BYTES_MAX = 32;
/** Cost of visiting a key; looking at it in a pass costs 1. */
const VISIT_COST = 16;
/** A key's digit at a position is its byte plus 1, or 0 if it has ended. */
const DIGITS = 257;

/** Keys [from, to), which have the same first `depth` bytes. */
interface Part {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
}

/** Used once. */
export class KeySort {
  readonly #bytes: Uint8Array;
  readonly #words: Uint32Array;
  readonly #keys: Uint32Array;
  readonly #visit: (key: number) => void;
  /** The keys of a part before it is split, and their digits. */
  readonly #unsplit: Uint32Array;
  readonly #digits: Uint16Array;
  /** By digit: first the number of keys, then where the next one goes. */
  readonly #places = new Uint32Array(DIGITS);
  /** Unsorted parts, the lowest last. */
  readonly #parts: Part[];

  /**
   * @param bytes a whole buffer
   * @param keys is changed
   * @param visit gets the keys in ascending order; of equal ones only the last in `keys`
   */
  constructor(bytes: Uint8Array, keys: Uint32Array, visit: (key: number) => void) {
    this.#bytes = bytes;
    this.#words = new Uint32Array(bytes.buffer);
    this.#keys = keys;
    this.#visit = visit;
    this.#unsplit = new Uint32Array(keys.length);
    this.#digits = new Uint16Array(keys.length);
    this.#parts = [{ from: 0, to: keys.length, depth: 0 }];
  }

  /** Yields the cost of each step. */
  *run(): Generator<number> {
    for (let part = this.#parts.pop(); part !== undefined; part = this.#parts.pop()) {
      const { from, to } = part;
      if (to - from <= FEW_KEYS) {
        this.#visitFew(part);
        yield (to - from) * VISIT_COST;
        continue;
      }
      let shared = SKIP_BYTES_MAX;
      for (let at = from; at < to && shared > 0; at += STEP_KEYS) {
        shared = this.#sharedBytes(part, at, Math.min(to, at + STEP_KEYS), shared);
        yield Math.min(to - at, STEP_KEYS);
      }
      const depth = part.depth + shared;
      this.#places.fill(0);
      for (let at = from; at < to; at += STEP_KEYS) {
        this.#count(at, Math.min(to, at + STEP_KEYS), depth);
        yield Math.min(to - at, STEP_KEYS);
      }
      this.#split(to, depth);
      for (let at = from; at < to; at += STEP_KEYS) {
        this.#move(at, Math.min(to, at + STEP_KEYS));
        yield Math.min(to - at, STEP_KEYS);
      }
    }
  }

  /** How many bytes after the part's depth the keys [from, to) share with its first one; at most `bytesMax`. */
  #sharedBytes({ from: firstAt, depth }: Part, from: number, to: number, bytesMax: number): number {
    const bytes = this.#bytes;
    const first = (this.#keys[firstAt] ?? 0) + depth;
    let shared = bytesMax;
    for (let at = from; at < to && shared > 0; at += 1) {
      const key = this.#keys[at] ?? 0;
      const end = Math.min(shared, this.#length(key) - depth);
      for (shared = 0; shared < end && bytes[key + depth + shared] === bytes[first + shared]; ) shared += 1;
    }
    return shared;
  }

  #count(from: number, to: number, depth: number): void {
    const places = this.#places;
    for (let at = from; at < to; at += 1) {
      const key = this.#keys[at] ?? 0;
      const digit = depth < this.#length(key) ? byteAt(this.#bytes, key + depth) + 1 : 0;
      this.#unsplit[at] = key;
      this.#digits[at] = digit;
      places[digit] = (places[digit] ?? 0) + 1;
    }
  }

  /** Makes a part for each digit of the counted keys, which end at `end`. */
  #split(end: number, depth: number): void {
    let to = end;
    for (let digit = DIGITS - 1; digit >= 0; digit -= 1) {
      const from = to - (this.#places[digit] ?? 0);
      if (from === to) continue;
      this.#places[digit] = from;
      // Keys that have ended are equal, so only the last one counts.
      this.#parts.push(digit === 0 ? { from: to - 1, to, depth } : { from, to, depth: depth + 1 });
      to = from;
    }
  }

  #move(from: number, to: number): void {
    const places = this.#places;
    for (let at = from; at < to; at += 1) {
      const digit = this.#digits[at] ?? 0;
      const place = places[digit] ?? 0;
      this.#keys[place] = this.#unsplit[at] ?? 0;
      places[digit] = place + 1;
    }
  }

  #visitFew({ from, to, depth }: Part): void {
    const keys = this.#keys;
    for (let next = from + 1; next < to; next += 1) {
      const key = keys[next] ?? 0;
      let at = next;
      for (; at > from && this.#compare(keys[at - 1] ?? 0, key, depth) > 0; at -= 1) keys[at] = keys[at - 1] ?? 0;
      keys[at] = key;
    }
    for (let at = from; at < to; at += 1) {
      const key = keys[at] ?? 0;
      if (at + 1 === to || this.#compare(key, keys[at + 1] ?? 0, depth) !== 0) this.#visit(key);
    }
  }

  #compare(a: number, b: number, depth: number): number {
    const bytes = this.#bytes;
    const end = Math.min(this.#length(a), this.#length(b));
    for (let at = depth; at < end; at += 1) {
      const difference = byteAt(bytes, a + at) - byteAt(bytes, b + at);
      if (difference !== 0) return difference;
    }
    return this.#length(a) - this.#length(b);
  }

  #length(key: number): number {
    return (this.#words[(key >>> 2) - 1] ?? 0) | 0;
  }
}
