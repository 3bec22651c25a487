/**
 * The routes over HTTP/2, as used by clients that support both versions: Go, browsers, proxies. They answer as over
 * HTTP/1.1.
 */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { constants } from 'node:http2';
import { connect as connectTls } from 'node:tls';
import { test } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { KvorumError, requestBytesMax } from '@kvorum/protocol';
import { TestAuthority } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { startServer } from '../../node/start.js';
import { temporaryDirectory } from '../../testing/temporary-directory.js';
import { writePair } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { callOn, openSession } from './testing/http2-call.js';
import { type CallOptions, startTestApi } from './testing/test-api.js';

const long = 'k'.repeat(65_536);
const requests: readonly [string, string, CallOptions?][] = [
  ['PUT', '/kv/a%2F1', { body: 'one' }],
  ['PUT', '/kv/a%2F1', { body: 'two', headers: { 'If-Match': '"2"' } }],
  ['PUT', '/kv/a%2F1', { body: 'three', headers: { 'If-Match': '"2"' } }],
  ['PUT', '/kv/empty'],
  ['PUT', '/kv/large', { body: Buffer.alloc(1_000_000, 'large') }],
  ['PUT', '/kv/too-large', { body: Buffer.alloc(requestBytesMax + 1) }],
  ['PUT', `/kv/${long}`, { body: 'v' }],
  ['PUT', `/kv/${long}k`, { body: 'v' }],
  ['GET', '/kv/a%2F1'],
  ['HEAD', '/kv/a%2F1'],
  ['GET', '/kv/a%2F1?revision=2'],
  ['GET', '/kv/large'],
  ['GET', '/kv/none'],
  ['GET', '/kv/?prefix=a&limit=1'],
  ['GET', '/kv/?keys'],
  ['GET', '/kv/a?nonsense=1'],
  ['DELETE', '/kv/a%2F1'],
  ['PATCH', '/kv/a'],
  ['POST', '/compact?revision=2'],
  ['GET', '/backup'],
  ['GET', '/cluster/members'],
  ['GET', '/cluster/health'],
  ['GET', '/livez'],
  ['GET', '/readyz'],
  ['GET', '/health'],
  ['GET', '/version'],
  ['GET', '/nothing'],
];
/** Headers that depend on the connection or the time. */
const apart = new Set([':status', 'connection', 'date', 'keep-alive', 'transfer-encoding']);

test('every route returns the same over HTTP/2 as over HTTP/1.1', async (t) => {
  const [one, two] = [await startTestApi(t), await startTestApi(t)];
  for (const { node } of [one, two]) node.backupChunks = [Buffer.alloc(300_000, 1), Buffer.alloc(300_000, 2)];
  const session = openSession(two.port);
  t.after(() => session.destroy());
  for (const [method, path, options] of requests) {
    const [first, second] = [await one.call(method, path, options), await callOn(session, method, path, options)];
    const what = `${method} ${path.slice(0, 40)}`;
    const [expected, found] = [first, second].map(({ status, headers }) => [
      status,
      Object.fromEntries(Object.entries(headers).filter(([name]) => !apart.has(name))),
    ]);
    assert.deepEqual(found, expected, what);
    assert.ok(first.body.equals(second.body), what);
    assert.ok(second.headers.date !== undefined, what);
  }
  assert.equal(two.metrics.http.openRequests, 0);
});

test('many requests share a connection without waiting for each other', async (t) => {
  const api = await startTestApi(t);
  const session = openSession(api.port);
  t.after(() => session.destroy());
  const watch = session.request({ ':path': '/kv/w?watch' });
  let events = '';
  watch.on('data', (chunk: Buffer) => (events += chunk.toString()));
  const [head] = (await once(watch, 'response')) as [Record<string, string>];
  assert.deepEqual([head[':status'], head['content-type']], [200, 'text/event-stream']);
  const puts = Array.from({ length: 100 }, (_, at) => callOn(session, 'PUT', `/kv/w${at % 2}`, { body: `${at}` }));
  assert.ok((await Promise.all(puts)).every(({ status }) => status === 200));
  await callOn(session, 'PUT', '/kv/w', { body: 'seen' });
  while (!events.includes('"value":"seen"')) await once(watch, 'data');
  assert.equal(api.node.openWatches, 1);
  watch.close(constants.NGHTTP2_CANCEL);
  while (api.node.openWatches > 0) await new Promise((resolve) => setImmediate(resolve));
  assert.equal((await callOn(session, 'GET', '/kv/w')).body.toString(), 'seen');
});

test('an aborted response does not look complete, and an endless request is ended', async (t) => {
  ignorePauses(t);
  const api = await startTestApi(t, { headersTimeoutMs: 100, receiveTimeoutMs: 200 });
  const session = openSession(api.port);
  t.after(() => session.destroy());
  api.node.backupChunks = [1, 2, 3].map((byte) => new Uint8Array(100_000).fill(byte));
  let passed = 0;
  api.node.gate = (operation) => {
    if (operation === 'chunk' && (passed += 1) === 3) throw new KvorumError('UNAVAILABLE', 'gone');
    return undefined;
  };
  await assert.rejects(callOn(session, 'GET', '/backup'), { code: 'ERR_HTTP2_STREAM_ERROR' });
  const slow = session.request({ ':method': 'PUT', ':path': '/kv/a' }, { endStream: false });
  slow.on('error', () => undefined);
  slow.write('not all');
  const [head] = (await once(slow, 'response')) as [Record<string, string>];
  assert.equal(head[':status'], 408);
  assert.equal((await callOn(session, 'GET', '/kv/a')).status, 404);
});

test('with TLS, a client that supports both versions gets HTTP/2, and others HTTP/1.1', async (t) => {
  const authority = await TestAuthority.create();
  const files = await writePair(await temporaryDirectory(), 'node', await authority.issueForNode());
  const tls = { tlsCert: files.cert, tlsKey: files.key };
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', ...tls });
  t.after(() => node.close());
  const port = Number(node.clientAddress?.split(':').at(-1));
  for (const [ALPNProtocols, chosen] of [
    [['h2', 'http/1.1'], 'h2'],
    [['http/1.1', 'h2'], 'h2'],
    [['http/1.1'], 'http/1.1'],
    [['h2'], 'h2'],
  ] as const) {
    const socket = connectTls({ port, host: '127.0.0.1', ca: authority.cert, ALPNProtocols: [...ALPNProtocols] });
    await once(socket, 'secureConnect');
    assert.equal(socket.alpnProtocol, chosen);
    socket.destroy();
  }
});
