import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:https';
import { connect } from 'node:net';
import { test, type TestContext } from 'node:test';
import { TestAuthority, writePair } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { ForeignClient } from '../grpc/testing/foreign-client.js';
import { registerTracing, type TestSpan } from './testing/test-tracing.js';
import type { Server } from '../../node/server.js';
import { startServer } from '../../node/start.js';
import { temporaryDirectory } from '../../testing/temporary-directory.js';
import { version } from '../../node/version.js';

const KV = 'kvorum.v1.KV';
const TRACE_ID = '4bf92f3577b34da6a3ce929d0e0e4736';
const TRACEPARENT = `00-${TRACE_ID}-00f067aa0ba902b7-01`;
const bytes = (text: string) => Buffer.from(text);

interface Rig {
  readonly node: Server;
  readonly client: ForeignClient;
  readonly http: (method: string, path: string, headers?: Record<string, string>) => Promise<Response>;
}

async function start(t: TestContext, tracing: boolean): Promise<Rig> {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', tracing });
  await node.ready();
  const client = new ForeignClient(Number(node.clientAddress?.split(':').at(-1)));
  t.after(async () => {
    client.close();
    await node.close();
  });
  const http: Rig['http'] = async (method, path, headers = {}) => {
    const response = await fetch(`http://${node.clientAddress ?? ''}${path}`, {
      method,
      headers,
      ...(method === 'PUT' ? { body: 'v' } : {}),
    });
    await response.arrayBuffer();
    return response;
  };
  return { node, client, http };
}

function shown(span: TestSpan, node: Server): unknown {
  const { 'network.peer.port': clientPort, 'server.port': serverPort, ...attributes } = span.attributes;
  assert.ok(Number.isInteger(clientPort) && clientPort !== serverPort);
  assert.equal(`127.0.0.1:${String(serverPort)}`, node.clientAddress);
  assert.equal(span.ended, 1);
  return { name: span.name, kind: span.kind, attributes, status: span.status, parent: span.parent?.spanId };
}

test('each HTTP request has a span, below the caller in its traceparent', async (t) => {
  const tracing = registerTracing(t);
  const { node, http } = await start(t, true);
  assert.deepEqual(tracing.tracers, [`@kvorum/server@${version}`]);
  await http('PUT', '/kv/a?timeout=1000', { traceparent: TRACEPARENT, tracestate: 'vendor=1', 'user-agent': 'me/1' });
  const [commit, put] = await tracing.until(2);
  assert.ok(put && commit);
  assert.deepEqual(shown(put, node), {
    name: 'PUT /kv/{key}',
    kind: SpanKind.SERVER,
    attributes: {
      'http.request.method': 'PUT',
      'url.scheme': 'http',
      'url.path': '/kv/a',
      'url.query': 'timeout=1000',
      'user_agent.original': 'me/1',
      'network.protocol.version': '1.1',
      'client.address': '127.0.0.1',
      'network.peer.address': '127.0.0.1',
      'server.address': '127.0.0.1',
      'http.route': '/kv/{key}',
      'http.response.status_code': 200,
    },
    status: { code: SpanStatusCode.UNSET },
    parent: '00f067aa0ba902b7',
  });
  assert.equal(put.parent?.traceId, TRACE_ID);
  assert.equal(put.parent?.isRemote, true);
  assert.equal(put.parent?.traceState?.serialize(), 'vendor=1');
  assert.deepEqual([commit.name, commit.kind], ['kvorum.put', SpanKind.INTERNAL]);
  assert.deepEqual(commit.parent, put.spanContext(), 'the commit lies within the request');
});

test('names, routes and status of HTTP spans; invalid parents are ignored', async (t) => {
  const tracing = registerTracing(t);
  const { http } = await start(t, true);
  const key = 'k'.repeat(300);
  for (const [method, path, parent] of [
    ['GET', `/kv/${key}?serializable`, 'nonsense'],
    ['GET', '/kv/?prefix=a', `${TRACEPARENT}, ${TRACEPARENT}`],
    ['GET', '/nowhere', `ff${TRACEPARENT.slice(2)}`],
    ['GET', '/livez', `00-${'0'.repeat(32)}-00f067aa0ba902b7-01`],
    ['POST', '/compact', TRACEPARENT.toUpperCase()],
  ] as const) {
    await http(method, path, { traceparent: parent });
    await tracing.until(tracing.started);
  }
  assert.deepEqual(
    tracing.ended.map(({ name, attributes, parent }) => [
      name,
      attributes['url.path'],
      attributes['http.response.status_code'],
      parent,
    ]),
    [
      ['GET /kv/{key}', `/kv/${key}`.slice(0, 256), 404, undefined],
      ['GET /kv/', '/kv/', 200, undefined],
      ['GET', '/nowhere', 404, undefined],
      ['GET /livez', '/livez', 200, undefined],
      ['POST /compact', '/compact', 400, undefined],
    ],
  );
});

test('a connection lost before the response counts as an error', async (t) => {
  const tracing = registerTracing(t);
  const { node } = await start(t, true);
  const socket = connect(Number(node.clientAddress?.split(':').at(-1)), '127.0.0.1');
  socket.write('PUT /kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhalf');
  while (tracing.started === 0) await new Promise(setImmediate);
  socket.destroy();
  const [span] = await tracing.until(1);
  assert.equal(span?.attributes['error.type'], 'connection_closed');
  assert.equal(span?.attributes['http.response.status_code'], undefined);
  assert.equal(span?.status.code, SpanStatusCode.ERROR);
});

test('each gRPC call has a span, below the caller in its traceparent', async (t) => {
  const tracing = registerTracing(t);
  const { node, client } = await start(t, true);
  await client.call(
    KV,
    'Set',
    { key: bytes('k'), value: bytes('v') },
    { metadata: { traceparent: TRACEPARENT, tracestate: 'vendor=1' } },
  );
  const [commit, set] = await tracing.until(2);
  assert.ok(set && commit);
  assert.deepEqual(shown(set, node), {
    name: 'kvorum.v1.KV/Set',
    kind: SpanKind.SERVER,
    attributes: {
      'rpc.system.name': 'grpc',
      'rpc.method': 'kvorum.v1.KV/Set',
      'network.protocol.name': 'http',
      'network.protocol.version': '2',
      'client.address': '127.0.0.1',
      'network.peer.address': '127.0.0.1',
      'server.address': '127.0.0.1',
      'rpc.response.status_code': 'OK',
    },
    status: { code: SpanStatusCode.UNSET },
    parent: '00f067aa0ba902b7',
  });
  assert.equal(set.parent?.traceId, TRACE_ID);
  assert.equal(set.parent?.traceState?.serialize(), 'vendor=1');
  assert.deepEqual([commit.name, commit.parent?.spanId], ['kvorum.put', set.spanContext().spanId]);
});

test('status of gRPC spans: client errors are not server errors; streams end their span', async (t) => {
  const tracing = registerTracing(t);
  const { node, client } = await start(t, true);
  await client.failure(KV, 'Get', { key: bytes('missing') }, { metadata: { traceparent: 'nonsense' } });
  await client.failure(KV, 'Get', {});
  await client.list(KV, {});
  await client.call('api.KV', 'Set', { key: 'k', value: bytes('v') });
  const watch = client.watch({});
  await watch.begun();
  watch.cancel();
  await tracing.until(6);
  const stopped = client.watch({});
  await stopped.begun();
  const ended = assert.rejects(stopped.ended);
  await node.close();
  await ended;
  await tracing.until(7);
  assert.deepEqual(
    tracing.ended.map(({ name, attributes, status, parent }) => [
      name,
      attributes['rpc.response.status_code'],
      attributes['error.type'],
      status.code,
      parent?.isRemote,
    ]),
    [
      ['kvorum.v1.KV/Get', 'NOT_FOUND', undefined, SpanStatusCode.UNSET, undefined],
      ['kvorum.v1.KV/Get', 'INVALID_ARGUMENT', undefined, SpanStatusCode.UNSET, undefined],
      ['kvorum.v1.KV/List', 'OK', undefined, SpanStatusCode.UNSET, undefined],
      ['kvorum.put', undefined, undefined, SpanStatusCode.UNSET, undefined],
      ['api.KV/Set', 'OK', undefined, SpanStatusCode.UNSET, undefined],
      ['kvorum.v1.KV/Watch', 'CANCELLED', undefined, SpanStatusCode.UNSET, undefined],
      ['kvorum.v1.KV/Watch', 'UNAVAILABLE', 'UNAVAILABLE', SpanStatusCode.ERROR, undefined],
    ],
  );
});

test('a span never contains values of demo routes, but names the reason of a refused commit', async (t) => {
  const tracing = registerTracing(t);
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', tracing: true, demoRoutes: true });
  t.after(() => node.close());
  await node.ready();
  await fetch(`http://${node.clientAddress ?? ''}/Set/name/secret`);
  const [, demo] = await tracing.until(2);
  assert.deepEqual([demo?.name, demo?.attributes['url.path']], ['GET /Set/{key}/{value}', '/Set/{key}/{value}']);
  await fetch(`http://${node.clientAddress ?? ''}/kv/name`, { method: 'PUT', headers: { 'If-Match': '9' }, body: 'x' });
  const [commit, put] = (await tracing.until(4)).slice(2);
  assert.deepEqual([commit?.name, commit?.status.code], ['kvorum.put', SpanStatusCode.UNSET]);
  assert.equal(commit?.attributes['error.type'], 'CONDITION_FAILED');
  assert.deepEqual([put?.attributes['http.response.status_code'], put?.status.code], [412, SpanStatusCode.UNSET]);
});

test('a write whose body arrives later has its span below its own request', async (t) => {
  const tracing = registerTracing(t);
  const { node } = await start(t, true);
  const value = 'x'.repeat(200_000);
  for (const [method, path, body, name] of [
    ['PUT', '/kv/a', value, 'kvorum.put'],
    ['POST', '/txn', `{"then":[{"set":"a","value":"${value}"}]}`, 'kvorum.txn'],
  ] as const) {
    const before = tracing.ended.length;
    await (await fetch(`http://${node.clientAddress ?? ''}${path}`, { method, body })).text();
    const [commit, request] = (await tracing.until(tracing.started)).slice(before);
    assert.deepEqual([commit?.name, commit?.parent], [name, request?.spanContext()]);
  }
});

test('names hold no text of the caller, and no span holds a value', async (t) => {
  const tracing = registerTracing(t);
  const { node } = await start(t, true);
  await fetch(`http://${node.clientAddress ?? ''}/kv/n`, { method: 'PUT', body: '73915' });
  const port = Number(node.clientAddress?.split(':').at(-1));
  for (const [request, name, path, query] of [
    ['GET /leases/7/mine', 'GET', '/leases/7/mine', undefined],
    ['GET /leases/mine', 'GET /leases/{id}', '/leases/mine', undefined],
    ['GET /kv/a/kv/', 'GET /kv/{key}', '/kv/a/kv/', undefined],
    ['GET http://me:73915@mine/livez', 'GET /livez', '/livez', undefined],
    ['GET http://mine/Set/a/73915?73915', 'GET', '/Set/{key}/{value}', undefined],
    ['PUT /kv/a?ttl=1s&value=73915', 'PUT /kv/{key}', '/kv/a', 'ttl=1s&value=REDACTED'],
    ['POST /kv/n?increment&max=73915', 'POST /kv/{key}', '/kv/n', 'increment&max=REDACTED'],
  ] as const) {
    const socket = connect(port, '127.0.0.1').resume();
    socket.write(`${request} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`);
    await once(socket, 'close');
    const span = (await tracing.until(tracing.started)).at(-1);
    assert.deepEqual([span?.name, span?.attributes['url.path'], span?.attributes['url.query']], [name, path, query]);
  }
  for (const { status, attributes } of tracing.ended) {
    assert.deepEqual(status, { code: SpanStatusCode.UNSET });
    assert.doesNotMatch(JSON.stringify(attributes), /73915/);
  }
});

test('a stream is an error if the node ends it with one, not if the client leaves', async (t) => {
  const tracing = registerTracing(t);
  const { node } = await start(t, true);
  const open = (path: string) => fetch(`http://${node.clientAddress ?? ''}${path}`);
  for (const path of ['/cluster/live', '/kv/a?watch']) await (await open(path)).body?.cancel();
  await tracing.until(2);
  const ended = (await open('/kv/a?watch')).text();
  await node.close();
  await ended;
  assert.deepEqual(
    (await tracing.until(3)).map(({ status, attributes }) => [status.code, attributes['error.type']]),
    [
      [SpanStatusCode.UNSET, undefined],
      [SpanStatusCode.UNSET, undefined],
      [SpanStatusCode.ERROR, 'STOPPED'],
    ],
  );
});

test('a gossip key passed instead of its fingerprint is in no span', async (t) => {
  const tracing = registerTracing(t);
  const { http } = await start(t, true);
  for (const step of ['use', 'remove']) await http('PUT', `/cluster/gossip-keys/${step}?key=secret`);
  for (const { name, attributes } of await tracing.until(2)) {
    assert.match(name, /^PUT \/cluster\/gossip-keys/);
    assert.doesNotMatch(JSON.stringify(attributes), /secret/);
  }
});

test('over TLS the scheme is https, whatever the protocol', async (t) => {
  const tracing = registerTracing(t);
  const folder = await temporaryDirectory();
  const authority = await TestAuthority.create();
  const { cert, key } = await writePair(folder, 'node', await authority.issueForNode());
  const tls = { tlsCert: cert, tlsKey: key };
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', tracing: true, ...tls });
  t.after(() => node.close());
  await node.ready();
  const port = Number(node.clientAddress?.split(':').at(-1));
  await new Promise<void>((resolve, reject) => {
    const options = { host: '127.0.0.1', port, path: '/livez', ca: authority.cert, agent: false };
    get(options, (response) => response.resume().on('end', resolve)).on('error', reject);
  });
  const [span] = await tracing.until(1);
  assert.deepEqual([span?.name, span?.attributes['url.scheme']], ['GET /livez', 'https']);
});

test('off: no tracer is requested', async (t) => {
  const tracing = registerTracing(t);
  const { client, http } = await start(t, false);
  await http('PUT', '/kv/a', { traceparent: TRACEPARENT });
  await client.call(KV, 'Set', { key: bytes('k'), value: bytes('v') }, { metadata: { traceparent: TRACEPARENT } });
  await client.list(KV, {});
  assert.deepEqual([tracing.tracers, tracing.started], [[], 0]);
});

test('on without an SDK: calls work', async (t) => {
  const { client, http } = await start(t, true);
  assert.equal((await http('PUT', '/kv/a', { traceparent: TRACEPARENT })).status, 200);
  await client.call(KV, 'Set', { key: bytes('k'), value: bytes('v') }, { metadata: { traceparent: TRACEPARENT } });
  assert.equal(trace.getSpan(ROOT_CONTEXT), undefined);
});
