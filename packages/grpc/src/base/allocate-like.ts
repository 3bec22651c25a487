/**
 * New memory of the same class as `bytes`. Sockets give Buffers, and copies are rare until an overload begins. If the
 * copies were plain arrays, V8 would compile all decoders again just then.
 */
export function allocateLike(bytes: Uint8Array, length: number): Uint8Array {
  return Buffer.isBuffer(bytes) ? Buffer.alloc(length) : new Uint8Array(length);
}
