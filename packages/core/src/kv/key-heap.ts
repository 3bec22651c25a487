/** Stores keys that are too long for a page of the index, in blocks of fixed size classes. Freed blocks are reused. */
import { assert } from '../base/assert.js';
import { EMPTY_BYTES } from '../base/bytes.js';

const CHUNK_BYTES = 1 << 20;
const SLOT_BITS = 12;
const SLOT_MASK = (1 << SLOT_BITS) - 1;

/**
 * Two classes per power of two, so at most a third of a block is unused. The last one fits a key of 64 KiB and a
 * separator that is one byte longer.
 */
const CLASS_BYTES: readonly number[] = [
  384, 512, 768, 1024, 1536, 2048, 3072, 4096, 6144, 8192, 12_288, 16_384, 24_576, 32_768, 49_152, 65_552,
];

/** Allocates long keys, each identified by a 32-bit handle. */
export class KeyHeap {
  readonly #chunks: Uint8Array[] = [];
  readonly #chunkClass: number[] = [];
  /** Blocks in use, by chunk. */
  readonly #used: number[] = [];
  /** Handles of free blocks, by class. */
  readonly #free: number[][] = CLASS_BYTES.map(() => []);
  #bytesInUse = 0;

  /** Bytes of all used blocks, rounded up to the block size. */
  get bytesInUse(): number {
    return this.#bytesInUse;
  }

  /** Bytes allocated from the system. */
  get bytesReserved(): number {
    return this.#chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  }

  /** Stores a copy of `key[start, end)` and returns its handle. */
  store(key: Uint8Array, start: number, end: number): number {
    const sizeClass = CLASS_BYTES.findIndex((bytes) => bytes >= end - start);
    assert(sizeClass >= 0, 'key too long for the heap');
    const handle = this.#free[sizeClass]?.pop() ?? this.#grow(sizeClass);
    const chunk = handle >>> SLOT_BITS;
    if (this.#chunks[chunk] === EMPTY_BYTES) this.#chunks[chunk] = new Uint8Array(CHUNK_BYTES);
    this.#used[chunk] = (this.#used[chunk] ?? 0) + 1;
    this.bytes(handle).set(key.subarray(start, end), this.offset(handle));
    this.#bytesInUse += CLASS_BYTES[sizeClass] ?? 0;
    return handle;
  }

  free(handle: number): void {
    const sizeClass = this.#chunkClass[handle >>> SLOT_BITS] ?? 0;
    this.#free[sizeClass]?.push(handle);
    this.#used[handle >>> SLOT_BITS] = (this.#used[handle >>> SLOT_BITS] ?? 0) - 1;
    this.#bytesInUse -= CLASS_BYTES[sizeClass] ?? 0;
  }

  /** Gives up the memory of unused chunks, because keys of other sizes cannot use it. */
  trim(): void {
    for (const [chunk, used] of this.#used.entries()) if (used === 0) this.#chunks[chunk] = EMPTY_BYTES;
  }

  /** The chunk that holds `handle`'s key, at {@link offset}. */
  bytes(handle: number): Uint8Array {
    return this.#chunks[handle >>> SLOT_BITS] ?? EMPTY_BYTES;
  }

  /** Where in {@link bytes} the key starts. */
  offset(handle: number): number {
    const sizeClass = this.#chunkClass[handle >>> SLOT_BITS] ?? 0;
    return (handle & SLOT_MASK) * (CLASS_BYTES[sizeClass] ?? 0);
  }

  /** Adds a chunk and returns its first block; the others are free. */
  #grow(sizeClass: number): number {
    const blockBytes = CLASS_BYTES[sizeClass] ?? CHUNK_BYTES;
    const chunk = this.#chunks.length;
    assert(chunk < 1 << (32 - SLOT_BITS), 'key heap is full');
    this.#chunks.push(EMPTY_BYTES);
    this.#chunkClass.push(sizeClass);
    const first = (chunk << SLOT_BITS) >>> 0;
    const blocks = Math.floor(CHUNK_BYTES / blockBytes);
    for (let slot = blocks - 1; slot > 0; slot -= 1) this.#free[sizeClass]?.push(first + slot);
    return first;
  }
}
