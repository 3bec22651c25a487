/** A node in memory, and requests to it. */
import assert from 'node:assert/strict';
import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import type { TestContext } from 'node:test';
import { startServer } from '../../../node/start.js';

export interface NodeAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly error: Readonly<Record<string, unknown>>;
}

/**
 * Sends `METHOD /path`, percent-encoded, with a body.
 * @param enough ends the call once the response has this, for endless responses
 */
export type Call = (request: string, body?: string | Uint8Array, enough?: string) => Promise<NodeAnswer>;

/** Starts a node that stops with the test; its first write has revision 2. */
export async function startHttpNode(t: TestContext): Promise<Call> {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.ready();
  const [host, port] = (node.clientAddress ?? assert.fail()).split(':');
  return (request, body, enough) =>
    new Promise((resolve, reject) => {
      const [method, path] = request.split(' ');
      const sent = httpRequest({ host, port, method, path, agent: false }, (answer) => {
        read(answer, enough).then(resolve, reject);
      });
      sent.on('error', reject);
      sent.end(body);
    });
}

async function read(answer: IncomingMessage, enough: string | undefined): Promise<NodeAnswer> {
  let text = '';
  for await (const chunk of answer) {
    text += String(chunk);
    if (enough !== undefined && text.includes(enough)) break;
  }
  const { statusCode: status = 0, headers } = answer;
  return { status, headers, text, error: status >= 400 ? JSON.parse(text).error : {} };
}
