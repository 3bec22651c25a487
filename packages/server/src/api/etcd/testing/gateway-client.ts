/** Calls of etcd's API through the JSON gateway. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { type StartOptions, startServer } from '../../../node/start.js';

export interface Answer {
  readonly status: number;
  /** The JSON, without a `header` at its top. */
  readonly body: Record<string, unknown>;
}

export interface Reachable {
  readonly clientAddress: string | undefined;
}

/** A node in memory that stops with the test. */
export async function startEtcdNode(t: TestContext, options: StartOptions = {}) {
  const addresses = { clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' };
  const node = await startServer({ storage: 'memory', ...addresses, ...options });
  t.after(() => node.close());
  await node.ready();
  return node;
}

/** @param body text is sent as it is */
export function send({ clientAddress }: Reachable, path: string, body: unknown = '', init: RequestInit = {}) {
  const url = `http://${clientAddress}${path.startsWith('/') ? path : `/v3/${path}`}`;
  return fetch(url, { method: 'POST', body: typeof body === 'string' ? body : JSON.stringify(body), ...init });
}

export async function post(node: Reachable, path: string, body?: unknown, token?: string): Promise<Answer> {
  const response = await send(node, path, body, { headers: token === undefined ? {} : { authorization: token } });
  const { header: _, ...rest } = JSON.parse(await response.text());
  return { status: response.status, body: rest };
}

/** The lines of a stream, as they arrive. */
export async function* linesOf(response: Response): AsyncGenerator<string> {
  let rest = '';
  for await (const text of (response.body ?? assert.fail()).pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
}

export function refusal(status: number, code: number, text: string): Answer {
  return { status, body: { code, message: `etcdserver: ${text}` } };
}
