/** How an HTTP request enters the node's gate, and what a refused one is told. */
import { KvorumError } from '@kvorum/protocol';
import type { Admission } from '../../service/gate/admission.js';
import type { Ticket } from '../../service/gate/ticket.js';
import type { HeaderList, HttpRequest } from './exchange.js';

/** The memory of a request over HTTP/2, beyond that of a gRPC call. With HTTP/1, that counts for its connection. */
const STREAM_BYTES = 2 * 1024;

export function enterGate(
  gate: Admission,
  request: HttpRequest,
  bodyBytes: number,
  timeoutMs: number | undefined,
): Ticket {
  const { httpVersion, url = '', headers, socket } = request;
  let bytes = bodyBytes + url.length;
  for (const name in headers) bytes += name.length + (headers[name]?.length ?? 0);
  if (httpVersion === '2') return gate.enter(socket, 1, bytes + STREAM_BYTES, timeoutMs);
  return gate.enter(socket.remoteAddress ?? '', 1, bytes, timeoutMs, socket);
}

/** The header that tells a refused client when to try again, or none. */
export function retryAfter(error: unknown): HeaderList {
  return error instanceof KvorumError && error.code === 'TOO_MANY_REQUESTS' ? ['Retry-After', '1'] : [];
}
