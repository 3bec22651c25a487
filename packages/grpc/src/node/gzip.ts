/** gzip for messages, with node:zlib. Small messages are compressed at once, large ones in the thread pool. */
import { gunzip, gunzipSync, gzip as gzipAsync, gzipSync as zlibGzipSync } from 'node:zlib';
import type { Compression } from '../grpc/encoding.js';
import { GrpcError, Status } from '../grpc/status.js';

/** Up to this size of input and output the event loop does the work itself, in well below a millisecond. */
const SYNCHRONOUS_BYTES_MAX = 64 * 1024;
/** zlib does not accept a limit of 0. */
const OUTPUT_LIMIT_MIN = 1;

/** gzip: synchronous up to 64 KiB, above that in the thread pool. */
export const gzip: Compression = {
  name: 'gzip',
  compress: (bytes) => (bytes.length <= SYNCHRONOUS_BYTES_MAX ? zlibGzipSync(bytes) : compressLater(bytes)),
  decompress(bytes, bytesMax) {
    if (bytes.length > SYNCHRONOUS_BYTES_MAX) return decompressLater(bytes, bytesMax);
    if (bytesMax <= SYNCHRONOUS_BYTES_MAX) return decompressNow(bytes, bytesMax);
    try {
      return gunzipSync(bytes, { maxOutputLength: SYNCHRONOUS_BYTES_MAX });
    } catch (error) {
      if (isTooLarge(error)) return decompressLater(bytes, bytesMax);
      throw decompressError(error, bytesMax);
    }
  },
};

/** gzip that is always synchronous, for simulations: a thread pool would make them non-deterministic. */
export const gzipSync: Compression = {
  name: 'gzip',
  compress: (bytes) => zlibGzipSync(bytes),
  decompress: decompressNow,
};

function decompressNow(bytes: Uint8Array, bytesMax: number): Uint8Array {
  let result: Uint8Array;
  try {
    result = gunzipSync(bytes, { maxOutputLength: Math.max(OUTPUT_LIMIT_MIN, bytesMax) });
  } catch (error) {
    throw decompressError(error, bytesMax);
  }
  return withinLimit(result, bytesMax);
}

async function decompressLater(bytes: Uint8Array, bytesMax: number): Promise<Uint8Array> {
  // The thread pool reads this later, when the caller's view may have changed.
  const input = Uint8Array.from(bytes);
  const result = await new Promise<Uint8Array>((resolve, reject) => {
    gunzip(input, { maxOutputLength: Math.max(OUTPUT_LIMIT_MIN, bytesMax) }, (error, output) => {
      if (error === null) resolve(output);
      else reject(decompressError(error, bytesMax));
    });
  });
  return withinLimit(result, bytesMax);
}

function compressLater(bytes: Uint8Array): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    gzipAsync(bytes, (error, output) => {
      if (error === null) resolve(output);
      else reject(new GrpcError(Status.INTERNAL, 'compressing a message failed', { cause: error }));
    });
  });
}

function withinLimit(result: Uint8Array, bytesMax: number): Uint8Array {
  if (result.length > bytesMax) throw tooLarge(bytesMax);
  return result;
}

function decompressError(cause: unknown, bytesMax: number): GrpcError {
  if (isTooLarge(cause)) return tooLarge(bytesMax);
  return new GrpcError(Status.INTERNAL, 'message is not valid gzip', { cause });
}

function isTooLarge(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ERR_BUFFER_TOO_LARGE';
}

function tooLarge(bytesMax: number): GrpcError {
  return new GrpcError(Status.RESOURCE_EXHAUSTED, `decompressed message is over the limit of ${bytesMax} bytes`);
}
