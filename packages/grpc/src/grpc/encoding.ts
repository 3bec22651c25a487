/** Compression of messages, and the headers that negotiate it (gRPC over HTTP/2, "Message-Encoding"). */

/** Means "not compressed". */
export const IDENTITY_ENCODING = 'identity';

/**
 * A compression algorithm. It may return a promise and compress large messages in another thread, so that they don't
 * block the event loop.
 */
export interface Compression {
  /** The name in `grpc-encoding`. */
  readonly name: string;
  compress(bytes: Uint8Array): Uint8Array | Promise<Uint8Array>;
  /**
   * Throws or rejects with GrpcError RESOURCE_EXHAUSTED if the result would be larger than `bytesMax`, without
   * allocating more than that, and with INTERNAL if the bytes are damaged.
   */
  decompress(bytes: Uint8Array, bytesMax: number): Uint8Array | Promise<Uint8Array>;
}

/** The `grpc-accept-encoding` header for the given compressions and identity. */
export function acceptedEncodings(compressions: Iterable<Compression>): string {
  return [IDENTITY_ENCODING, ...Array.from(compressions, (each) => each.name)].join(',');
}

/** The names in a `grpc-accept-encoding` header, in order. */
export function parseAcceptEncoding(text: string): readonly string[] {
  return text
    .split(',')
    .map((name) => name.trim().toLowerCase())
    .filter((name) => name !== '');
}
