/** The codecs of a served method: a malformed request gets the error of its service, and a reply may come encoded. */
import { Buffer } from 'node:buffer';
import type { Codec } from '@kvorum/grpc';
import { type Init, KvorumError, ProtoError } from '@kvorum/protocol';
import type { MethodRow, ServedInfo } from './method-row.js';

/** The codecs of requests and responses. */
export function codecsOf(
  { kind, request, response, mapError }: MethodRow,
  info: ServedInfo,
): [Codec<unknown>, Codec<unknown>] {
  const decode = (bytes: Uint8Array, isOwned?: boolean): unknown => {
    try {
      // Streams use their requests later, when the connection has reused the bytes.
      return request.decode(kind === 'unary' || isOwned === true ? bytes : new Uint8Array(bytes));
    } catch (cause) {
      if (!(cause instanceof ProtoError)) throw cause;
      const message = `malformed request: ${cause.message}`;
      throw mapError(new KvorumError('INVALID_ARGUMENT', message, { mayHaveHappened: false }, cause), info);
    }
  };
  const encode = (reply: Init<unknown> | Uint8Array[]): Uint8Array => {
    if (Array.isArray(reply)) return Buffer.concat(reply.splice(0));
    return reply instanceof Uint8Array ? reply : response.encode(reply);
  };
  return [
    { ...request, decode },
    { ...response, encode },
  ];
}
