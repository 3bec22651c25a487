/** Buffers for output, which connections use during one loop turn. So idle connections need none. */

/** Size of each buffer. */
export const POOLED_BUFFER_BYTES = 16 * 1024;
/** The maximum number of buffers that are kept. Others are left to the garbage collector. */
const POOLED_BUFFERS_MAX = 256;

/** Shared by the connections of one process. Buffers still have their old content. */
export class BufferPool {
  readonly #free: Uint8Array[] = [];

  take(): Uint8Array {
    return this.#free.pop() ?? new Uint8Array(POOLED_BUFFER_BYTES);
  }

  /** Returns a buffer that is no longer used. Buffers of another size are dropped. */
  give(bytes: Uint8Array): void {
    if (bytes.length === POOLED_BUFFER_BYTES && this.#free.length < POOLED_BUFFERS_MAX) this.#free.push(bytes);
  }
}
