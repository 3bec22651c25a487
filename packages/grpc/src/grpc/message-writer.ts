/**
 * Writes the prefix of a message: one flag octet and four octets of length (gRPC over HTTP/2,
 * "Length-Prefixed-Message").
 */
import { COPY_BYTES_MAX } from '../http2/output.js';
import { MESSAGE_PREFIX_BYTES } from './message-reader.js';

/** Prefix and payload in one array, for messages that are so small that copying is cheaper than a second chunk. */
export function frameMessage(payload: Uint8Array, isCompressed: boolean): Uint8Array {
  const framed = Buffer.allocUnsafe(MESSAGE_PREFIX_BYTES + payload.length);
  writePrefix(framed, payload.length, isCompressed);
  framed.set(payload, MESSAGE_PREFIX_BYTES);
  return framed;
}

const scratch = new Uint8Array(COPY_BYTES_MAX);
/** Views of its start by their length. For a short message, a new view costs more than the copy. */
const views = Array.from<Uint8Array | undefined>({ length: 1024 });

/** Like {@link frameMessage}, for `sendData` only: a message that it copies is overwritten by the next call. */
export function frameForSending(payload: Uint8Array, isCompressed: boolean): Uint8Array {
  const byteCount = MESSAGE_PREFIX_BYTES + payload.length;
  if (byteCount > scratch.length) return frameMessage(payload, isCompressed);
  writePrefix(scratch, payload.length, isCompressed);
  scratch.set(payload, MESSAGE_PREFIX_BYTES);
  if (byteCount >= views.length) return scratch.subarray(0, byteCount);
  views[byteCount] ??= scratch.subarray(0, byteCount);
  return views[byteCount];
}

/** Only the prefix, for large payloads, which are not copied. */
export function messagePrefix(byteCount: number, isCompressed: boolean): Uint8Array {
  const prefix = new Uint8Array(MESSAGE_PREFIX_BYTES);
  writePrefix(prefix, byteCount, isCompressed);
  return prefix;
}

function writePrefix(out: Uint8Array, byteCount: number, isCompressed: boolean): void {
  out[0] = isCompressed ? 1 : 0;
  out[1] = byteCount >>> 24;
  out[2] = byteCount >>> 16;
  out[3] = byteCount >>> 8;
  out[4] = byteCount;
}
