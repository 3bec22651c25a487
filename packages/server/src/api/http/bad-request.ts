/** Responses to input that never became a request: unparseable bytes, headers that are too large, or a timeout. */
import { Buffer } from 'node:buffer';
import type { Duplex } from 'node:stream';
import { errorBody, errorTable, KvorumError } from '@kvorum/protocol';
import type { Clock } from '../../env/env.js';
import { nodeHttp } from '../../env/node-http.js';
import type { HttpResponse } from './exchange.js';
import { invalidWith } from './invalid.js';
import { HEADER_BYTES_MAX, LINGER_MS } from './limits.js';
import { refuseRedisClient } from './redis-client.js';

/** Answers once, then closes. `cause` is from Node's parser. */
export function answerBadRequest(cause: NodeJS.ErrnoException, socket: Duplex, clock: Clock): void {
  const { code } = cause;
  if (!socket.writable || code === 'ECONNRESET' || hasAnswerUnderWay(socket)) {
    socket.destroy();
    return;
  }
  if (refuseRedisClient(cause, socket, clock)) return;
  const error = describe(code);
  const { http } = errorTable[error.code];
  const body = `${JSON.stringify(errorBody(error))}\n`;
  socket.end(
    `HTTP/1.1 ${http} ${nodeHttp.STATUS_CODES[http] ?? ''}\r\nContent-Type: application/json\r\n` +
      `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`,
  );
  // Keeps reading for a moment: if the socket closed with unread input, the client could lose the response.
  const timer = clock.setTimer(LINGER_MS, () => socket.destroy());
  socket.on('close', () => timer.cancel());
}

/** Answers an HTTP/2 request that did not arrive completely in time. */
export function answerTooSlow(response: HttpResponse): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const error = describe('ERR_HTTP_REQUEST_TIMEOUT');
  response.writeHead(errorTable[error.code].http, ['Content-Type', 'application/json']);
  response.end(`${JSON.stringify(errorBody(error))}\n`);
}

function describe(code: string | undefined): KvorumError {
  switch (code) {
    case 'HPE_HEADER_OVERFLOW': {
      const allowed = `${HEADER_BYTES_MAX} bytes for the request line and all headers`;
      return new KvorumError('HEADERS_TOO_LARGE', `request headers too large; allowed: ${allowed}`, {
        field: 'header',
        allowed,
      });
    }
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return new KvorumError('REQUEST_TOO_SLOW', 'the request took too long to arrive', { mayHaveHappened: false });
    default:
      return invalidWith('request', `not an HTTP/1.1 request (${code ?? 'unknown'})`, 'HTTP/1.1');
  }
}

/**
 * True if an earlier request of this connection is still being answered, so that this response would end up inside the
 * other one. Node has the running response in an undocumented field; if that is missing, the worst case is a second
 * response before the connection closes.
 */
function hasAnswerUnderWay(socket: Duplex): boolean {
  const response: unknown = Reflect.get(socket, '_httpMessage');
  return response instanceof nodeHttp.ServerResponse && (response.headersSent || response.req.complete);
}
