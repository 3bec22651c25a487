/**
 * The frames of a call, since version 3 of the peer protocol. A connection that starts with `call` carries exactly one
 * request and one answer:
 *
 * ```
 * call         u32 magic, u16 length, name        ─┐ from the caller
 * callBody     the request                        ─┘
 * callAnswer   the answer                         ─┐ one of them
 * callFailure  u8 retryable, u16 length, code, u16 length, message ─┘
 * ```
 * Little-endian; texts are UTF-8. Later versions may only append to `call` and `callFailure`. The transport does not
 * interpret bodies.
 */
import { writeU32 } from '@kvorum/core/base/bytes.js';
import { encodeFrame, FRAME_HEADER_BYTES, FrameType } from '../frame.js';
import { MAGIC } from '../handshake-codec.js';
import { ByteReader, encodeText, encodeTextUpTo, printable, ProtocolError, writeText } from '../wire.js';
import { PeerCallError } from './peer-call-error.js';

/** Largest request, and largest answer. */
export const CALL_BODY_BYTES_MAX = 1024 * 1024;

/** Largest frame of a call, header included. */
export const CALL_FRAME_BYTES_MAX = FRAME_HEADER_BYTES + CALL_BODY_BYTES_MAX;

/** Longest name of a call, in UTF-8 bytes. */
export const CALL_NAME_BYTES_MAX = 64;

const MESSAGE_BYTES_MAX = 2048;
const CODE = /^[A-Z][A-Z0-9_]{0,63}$/;

/** The first frame of a call's connection. */
export function encodeCall(name: string): Uint8Array {
  const text = encodeText(name);
  const body = new Uint8Array(4 + 2 + text.length);
  writeU32(body, 0, MAGIC);
  writeText(body, 4, text);
  return encodeFrame(FrameType.call, body);
}

/** Returns the name of the call. */
export function decodeCall(body: Uint8Array): string {
  const reader = new ByteReader(body);
  if (reader.u32() !== MAGIC) throw new ProtocolError('wrong magic number');
  const nameBytes = reader.u16();
  if (nameBytes === 0 || nameBytes > CALL_NAME_BYTES_MAX)
    throw new ProtocolError('the request name must be 1 to 64 bytes long');
  return printable(reader.text(nameBytes));
}

/** An invalid error code is a bug of the callee; the caller gets an error that says so. */
export function encodeCallFailure({ code, message, retryable }: PeerCallError): Uint8Array {
  const codeText = encodeText(CODE.test(code) ? code : 'INTERNAL');
  const messageText = encodeTextUpTo(message, MESSAGE_BYTES_MAX);
  const body = new Uint8Array(1 + 2 + codeText.length + 2 + messageText.length);
  body[0] = retryable ? 1 : 0;
  writeText(body, writeText(body, 1, codeText), messageText);
  return encodeFrame(FrameType.callFailure, body);
}

export function decodeCallFailure(body: Uint8Array): PeerCallError {
  const reader = new ByteReader(body);
  const retryable = reader.u8() === 1;
  const code = reader.text(reader.u16());
  if (!CODE.test(code)) throw new ProtocolError('a failure without a code');
  const messageBytes = reader.u16();
  if (messageBytes > MESSAGE_BYTES_MAX) throw new ProtocolError('the error message is too long');
  return new PeerCallError(code, printable(reader.text(messageBytes)), retryable);
}
