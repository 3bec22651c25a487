/**
 * Which keys belong to which lease: an ordered set of (lease id, key), so that the keys of a lease are found in order.
 */
import { byteAt, cloneBytes, copyBytes, EMPTY_BYTES } from '../base/bytes.js';
import { KeyIndex } from './key-index.js';

const ID_BYTES = 8;
/** About what a deleted key takes until it is flushed, besides copies of its bytes. */
export const DELETED_KEY_BYTES = 384;

/** Lease ids are unsigned 32-bit halves. */
export class LeaseKeys {
  readonly #set = new KeyIndex();

  /** Memory in use, in bytes. */
  get bytesReserved(): number {
    return this.#set.bytesReserved;
  }

  /** With room to delete the keys: a lease ends in one step, which nothing can refuse. */
  get bytesNeeded(): number {
    return 3 * this.#set.bytesInUse + this.#set.keys * DELETED_KEY_BYTES;
  }

  trim(): void {
    this.#set.trim();
  }

  /** Adds `bytes[start, end)` to the keys of a lease. */
  add(low: number, high: number, bytes: Uint8Array, start: number, end: number): void {
    const entry = entryOf(low, high, bytes, start, end);
    if (!this.#set.locate(entry)) this.#set.insert(entry);
  }

  /** Removes `bytes[start, end)` from the keys of a lease. */
  delete(low: number, high: number, bytes: Uint8Array, start: number, end: number): void {
    if (this.#set.locate(entryOf(low, high, bytes, start, end))) this.#set.remove();
  }

  /** At most `keysMax` keys of a lease in order, from `from` on (default: the first). */
  keys(low: number, high: number, keysMax: number, from: Uint8Array = EMPTY_BYTES): Uint8Array[] {
    const keys: Uint8Array[] = [];
    const prefix = entryOf(low, high, from, 0, 0);
    let isThere = this.#set.seek(entryOf(low, high, from, 0, from.length));
    while (isThere && keys.length < keysMax) {
      const entry = this.#set.copyKey();
      if (prefix.some((byte, at) => byteAt(entry, at) !== byte)) break;
      keys.push(cloneBytes(entry, ID_BYTES));
      isThere = this.#set.next();
    }
    return keys;
  }
}

function entryOf(low: number, high: number, bytes: Uint8Array, start: number, end: number): Uint8Array {
  const entry = new Uint8Array(ID_BYTES + end - start);
  // Big-endian, so that byte order is the order of ids.
  for (let at = 0; at < 4; at += 1) {
    entry[at] = high >>> (24 - 8 * at);
    entry[4 + at] = low >>> (24 - 8 * at);
  }
  copyBytes(entry, ID_BYTES, bytes, start, end);
  return entry;
}
