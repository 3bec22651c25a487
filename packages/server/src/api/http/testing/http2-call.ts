/** Requests over HTTP/2 without TLS, by Node's client. */
import { Buffer } from 'node:buffer';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import type { CallOptions } from './test-api.js';

export interface Http2Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A connection to this machine; the caller closes it. */
export function openSession(port: number): ClientHttp2Session {
  const session = connect(`http://127.0.0.1:${port}`, { maxSendHeaderBlockLength: 1_048_576 });
  session.on('error', () => undefined);
  return session;
}

/** Rejects if the stream is reset before the end of the response. */
export function callOn(
  session: ClientHttp2Session,
  method: string,
  path: string,
  { headers = {}, body }: CallOptions = {},
): Promise<Http2Answer> {
  return new Promise((resolve, reject) => {
    const stream = session.request(
      { ...headers, ':method': method, ':path': path },
      { endStream: body === undefined && method !== 'PUT' && method !== 'POST' },
    );
    const chunks: Buffer[] = [];
    let head: IncomingHttpHeaders = {};
    stream.on('response', (received) => {
      head = received;
    });
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('error', reject);
    stream.on('end', () => {
      // An aborted response ends, too; its error comes later.
      stream.on('close', () =>
        resolve({ status: Number(head[':status']), headers: head, body: Buffer.concat(chunks) }),
      );
    });
    if (!stream.writableEnded) stream.end(body);
  });
}
