/**
 * Memory shared by the main thread and the log writer's thread: a few words, and the bytes to write. A message to the
 * worker would have to go through its event loop; waiting for a word of memory costs one futex.
 */

/** Words of the Int32Array. The request is written first, then `request` is increased by one and notified. */
export const WORD = { request: 0, fd: 1, memory: 2, offset: 3, length: 4 } as const;

/** The position follows the words as a float64. */
export const POSITION_BYTE = 24;
export const CONTROL_BYTES = 32;

/** Sent to the worker before a request refers to it. */
export interface MemoryMessage {
  readonly memory: number;
  readonly buffer: SharedArrayBuffer;
}

/** Sent by the worker after each append, and once (`ready`) when it can start. */
export type WorkerMessage = { readonly kind: 'ready' } | { readonly kind: 'done' } | WorkerFailure;

export interface WorkerFailure {
  readonly kind: 'failed';
  readonly operation: string;
  readonly code: string;
  readonly message: string;
}
