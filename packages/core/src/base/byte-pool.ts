/**
 * Short-lived byte arrays, cut from larger blocks: a small view costs a tenth of a small array (measured on Node 20). A
 * block is freed only when nothing uses any part of it, so use this only for bytes that are needed for a few loop
 * turns.
 */

const BLOCK_BYTES = 1 << 18;
const POOLED_BYTES_MAX = BLOCK_BYTES >>> 3;

/** Not shared between threads. */
export class BytePool {
  /** Not an array, whose `subarray` takes twice as long as a new view. */
  #block = new ArrayBuffer(BLOCK_BYTES);
  #used = 0;

  /** `length` zero bytes. */
  allocate(length: number): Uint8Array {
    if (length > POOLED_BYTES_MAX) return new Uint8Array(length);
    if (this.#used + length > BLOCK_BYTES) {
      this.#block = new ArrayBuffer(BLOCK_BYTES);
      this.#used = 0;
    }
    const start = this.#used;
    this.#used += (length + 7) & ~7;
    return new Uint8Array(this.#block, start, length);
  }
}
