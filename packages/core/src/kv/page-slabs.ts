/**
 * Memory for the pages of the key index: pages of a fixed size in a few large arrays, each identified by a number. For
 * the garbage collector, millions of keys are a handful of objects. `key-pages.ts` defines what a page contains.
 */
import { assert } from '../base/assert.js';
import { EMPTY_BYTES } from '../base/bytes.js';

export const PAGE_BYTES = 4096;

const PAGE_WORDS = PAGE_BYTES / 4;
const SLAB_SHIFT = 6;
const SLAB_MASK = (1 << SLAB_SHIFT) - 1;
const PAGES_MAX = 2 ** 31;
const NO_WORDS: Uint32Array = new Uint32Array(0);

/** Slabs have 256 KiB, so that small shards need little memory. Freed pages are reused. */
export class PageSlabs {
  readonly #bytes: Uint8Array[] = [];
  readonly #words: Uint32Array[] = [];
  readonly #free: number[] = [];
  /** Pages in use, by slab. */
  readonly #used: number[] = [];
  #pageCount = 0;

  get pagesInUse(): number {
    return this.#pageCount - this.#free.length;
  }

  /** Bytes of all slabs. */
  get bytesReserved(): number {
    return this.#bytes.reduce((sum, slab) => sum + slab.length, 0);
  }

  /** A page, which may still have its old content. */
  allocate(): number {
    const page = this.#free.pop() ?? this.#pageCount++;
    assert(page < PAGES_MAX, 'too many pages');
    const slab = page >>> SLAB_SHIFT;
    if (slab === this.#used.length || this.#bytes[slab] === EMPTY_BYTES) {
      const memory = new ArrayBuffer(PAGE_BYTES << SLAB_SHIFT);
      this.#bytes[slab] = new Uint8Array(memory);
      this.#words[slab] = new Uint32Array(memory);
    }
    this.#used[slab] = (this.#used[slab] ?? 0) + 1;
    return page;
  }

  free(page: number): void {
    this.#free.push(page);
    this.#used[page >>> SLAB_SHIFT] = (this.#used[page >>> SLAB_SHIFT] ?? 0) - 1;
  }

  /** Gives up the memory of unused slabs. */
  trim(): void {
    for (const [slab, used] of this.#used.entries()) {
      if (used > 0) continue;
      this.#bytes[slab] = EMPTY_BYTES;
      this.#words[slab] = NO_WORDS;
    }
  }

  /** The slab that contains the page, as bytes; the page starts at {@link base}. */
  bytes(page: number): Uint8Array {
    return this.#bytes[page >>> SLAB_SHIFT] ?? EMPTY_BYTES;
  }

  /** The slab that contains the page, as u32 words; the page starts at a quarter of {@link base}. */
  words(page: number): Uint32Array {
    return this.#words[page >>> SLAB_SHIFT] ?? NO_WORDS;
  }

  /** Byte offset of a page in its slab. */
  base(page: number): number {
    return (page & SLAB_MASK) * PAGE_BYTES;
  }

  /** The u32 at a byte offset (a multiple of 4) of the page. */
  wordAt(page: number, offset: number): number {
    return this.words(page)[(page & SLAB_MASK) * PAGE_WORDS + (offset >>> 2)] ?? 0;
  }

  /** Writes the u32 at a byte offset of the page. */
  setWord(page: number, offset: number, value: number): void {
    this.words(page)[(page & SLAB_MASK) * PAGE_WORDS + (offset >>> 2)] = value;
  }
}
