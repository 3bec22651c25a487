/** The gate on every API of a real node. A test closes it by setting its limits to 0. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get as httpGet } from 'node:http';
import { connect as connectHttp2, constants } from 'node:http2';
import { type TestContext, test } from 'node:test';
import { Client } from '@kvorum/client/internal/client.js';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { encodePutRequest, encodeRangeRequest } from '@kvorum/protocol/etcd/keys.js';
import { encodeListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import { ADDRESS, ownClientDeps, ownClientOptions } from '../embedded/own-client.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { executeOf, gateOf } from '../node/server.js';
import { type StartOptions, startServer } from '../node/start.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { ForeignClient, failureOf } from './grpc/testing/foreign-client.js';
import { bodyOf } from './testing/small-node.js';

const KV = 'kvorum.v1.KV';
const bytes = (text: string) => Buffer.from(text);
const base64 = (text: string) => bytes(text).toString('base64');

async function start(t: TestContext, options: StartOptions = {}) {
  const gateLimits = { wide: 100, tight: 100 };
  const all = { storage: 'memory', clientAddress: '127.0.0.1:0', drainTimeoutMs: 0, ...options } as const;
  const env = createRealEnv({ log: silentLog });
  const node = await startServer(all, { env, gateLimits });
  await node.ready();
  const origin = `http://${node.clientAddress}`;
  const grpc = new ForeignClient(Number(new URL(origin).port));
  const session = connectHttp2(origin, { maxSessionMemory: 100 }).on('error', () => undefined);
  const ownDeps = ownClientDeps({ execute: executeOf(node), gate: gateOf(node), info: node, env });
  const own = new Client(ownDeps, [ADDRESS], ownClientOptions({}));
  const setLimits = (limit: number) => Object.assign(gateLimits, { wide: limit, tight: limit });
  t.after(async () => {
    setLimits(100);
    grpc.close();
    session.destroy();
    await own.close();
    await node.close();
  });
  const metric = async (name: string) => Number(new RegExp(`^${name} (\\d+)`, 'm').exec(await node.metricsText())?.[1]);
  return {
    node,
    origin,
    grpc,
    own,
    setLimits,
    metric,
    http: (method: string, path: string, body?: string, signal: AbortSignal | null = null) =>
      fetch(`${origin}${path}`, { method, signal, ...(body === undefined ? {} : { body }) }),
    stream: (path: string, message: Uint8Array, headers = {}) =>
      session
        .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc', ...headers })
        .on('error', () => undefined)
        .end(bodyOf(['gRPC', path, message])),
    untilWaiting: async (count: number) => {
      while ((await metric('kvorum_waiting_calls')) !== count) await new Promise(setImmediate);
    },
    keys: async () => (await own.list({ prefix: 'k/' }).toArray()).map(({ key }) => String(Buffer.from(key))),
  };
}

test('calls on keys wait on every API, and run when there is room', { timeout: 20_000 }, async (t) => {
  const { grpc, own, http, setLimits, untilWaiting, keys } = await start(t);
  await own.set('warm', '');
  setLimits(0);
  const calls = [
    grpc.call(KV, 'Set', { key: bytes('k/grpc') }),
    grpc.call(KV, 'Batch', { operations: [{ set: { key: bytes('k/batch') } }, { keepAliveLease: { lease: 1 } }] }),
    grpc.list(KV, {}),
    grpc.call('api.KV', 'Set', { key: 'k/api' }),
    grpc.call('etcdserverpb.KV', 'Put', { key: bytes('k/etcd') }),
    grpc.call('etcdserverpb.Lease', 'LeaseGrant', { TTL: 60 }),
    http('PUT', '/kv/k/http', ''),
    http('POST', '/queues/mail/jobs', '{}'),
    http('POST', '/queues/mail/take'),
    http('POST', '/locks/a'),
    http('POST', '/rate-limits/a?limit=1&per=1s'),
    http('POST', '/v3/kv/put', JSON.stringify({ key: base64('k/gateway') })),
    own.set('k/embedded', ''),
    own.list({ prefix: 'other/' }).toArray(),
  ];
  await untilWaiting(calls.length);
  setLimits(100);
  for (const answer of await Promise.all(calls)) if (answer instanceof Response) assert.ok(answer.ok, answer.url);
  assert.deepEqual(await keys(), ['k/api', 'k/batch', 'k/embedded', 'k/etcd', 'k/gateway', 'k/grpc', 'k/http']);
});

test('keep-alives, revokes, unlocks, endings of jobs, watches and probes pass the waiting calls', {
  timeout: 20_000,
}, async (t) => {
  const { node, grpc, own, http, setLimits, untilWaiting } = await start(t);
  for (const id of [1n, 2n, 3n, 4n]) await node.kv.grantLease(60_000, id);
  const { id: session } = await node.kv.openSession();
  const lock = await own.lock('embedded');
  const { key } = await grpc.call('v3lockpb.Lock', 'Lock', { name: bytes('lock'), lease: 4 });
  await own.queue('q').add(1, { group: 'g' });
  const { receipt } = JSON.parse(await (await http('POST', '/queues/q/take')).text());
  setLimits(0);
  const waiting = grpc.call(KV, 'Set', { key: bytes('k') });
  await untilWaiting(1);
  await grpc.call(KV, 'KeepAliveLease', { lease: 1 });
  await grpc.call(KV, 'Batch', { operations: [{ keepAliveLease: { lease: 1 } }] });
  await grpc.call(KV, 'KeepAliveSession', { session });
  await grpc.call(KV, 'RevokeLease', { lease: 1 });
  await grpc.call('etcdserverpb.Lease', 'LeaseRevoke', { ID: 2 });
  await grpc.call('v3lockpb.Lock', 'Unlock', { key });
  await lock.release();
  // The client sends these and its keep-alives through one queue.
  await Promise.all(Array.from({ length: 300 }, () => own.lease({ ttl: '1m' })));
  const watch = grpc.watch({ key: bytes('k') });
  await watch.begun();
  watch.cancel();
  const requests = [
    ['POST', '/leases/3/keep-alive'],
    ['POST', '/v3/lease/keepalive', '{"ID":3}'],
    ['DELETE', '/leases/3'],
    ['POST', `/queues/q/extend?receipt=${receipt}`, '50'],
    ['POST', `/queues/q/done?receipt=${receipt}`],
    ['GET', '/kv/k?watch'],
    ['GET', '/readyz'],
    ['GET', '/cluster/members'],
  ] as const;
  for (const [method, path, body] of requests) {
    const answer = await http(method, path, body);
    assert.equal(answer.status, 200, path);
    await answer.body?.cancel();
  }
  setLimits(100);
  await waiting;
});

test('a waiting call that is cancelled or times out never runs', { timeout: 20_000 }, async (t) => {
  const { http, stream, setLimits, untilWaiting, metric, keys } = await start(t);
  setLimits(0);
  const put = (key: string, headers = {}) =>
    stream('/etcdserverpb.KV/Put', encodePutRequest({ key: bytes(key) }), headers);
  const [{ 'grpc-status': status }] = await once(put('k/late', { 'grpc-timeout': '5m' }), 'response');
  assert.equal(status, '4');
  const late = await http('PUT', '/kv/k/late?timeout=5', '');
  assert.equal(late.status, 503);
  assert.match(await late.text(), /"code":"TIMEOUT".*waited behind other requests.*"mayHaveHappened":false/);
  const abort = new AbortController();
  const cancelled = put('k/cancelled');
  const gone = [
    http('PUT', '/kv/k/gone', '', abort.signal),
    http('POST', '/v3/kv/put', JSON.stringify({ key: base64('k/gone') }), abort.signal),
  ];
  await untilWaiting(3);
  cancelled.close(constants.NGHTTP2_CANCEL);
  abort.abort();
  await Promise.allSettled(gone);
  await untilWaiting(0);
  setLimits(100);
  assert.deepEqual([await keys(), await metric('kvorum_dropped_calls_total')], [[], 5]);
});

test('an embedded list that is cancelled while it waits is dropped', { timeout: 20_000 }, async (t) => {
  const { own, setLimits, untilWaiting } = await start(t);
  setLimits(0);
  const abort = new AbortController();
  const list = own.list({ signal: abort.signal }).toArray();
  await untilWaiting(1);
  abort.abort();
  await assert.rejects(list, { code: 'CANCELLED' });
  await untilWaiting(0);
});

test('the headers of waiting calls count for requestQueueBytes', { timeout: 20_000 }, async (t) => {
  const { http, stream, setLimits, untilWaiting, metric } = await start(t, { requestQueueBytes: 2 << 20 });
  const padding = 'x'.repeat(50_000);
  const senders = [
    () => once(stream('/etcdserverpb.KV/Range', encodeRangeRequest({ key: bytes('k') }), { padding }), 'response'),
    () => http('GET', `/kv/?prefix=${padding}`),
  ];
  for (const send of senders) {
    const before = await metric('kvorum_refused_calls_total');
    setLimits(0);
    const calls: Promise<unknown>[] = [];
    while (calls.length < 41) {
      calls.push(send());
      await untilWaiting(calls.length);
    }
    await send();
    setLimits(100);
    await Promise.all(calls);
    assert.equal(await metric('kvorum_refused_calls_total'), before + 1);
  }
});

test('a refused call has not happened, and each API says so in its own way', { timeout: 20_000 }, async (t) => {
  const { node, grpc, http, setLimits, untilWaiting, metric, keys } = await start(t, { requestQueueBytes: 2 << 20 });
  setLimits(0);
  const value = 'x'.repeat(1_100_000);
  const first = http('PUT', '/kv/k/first', value);
  await untilWaiting(1);
  const refused = await http('PUT', '/kv/k/http', value);
  const message = 'too many requests are waiting; try again in a moment';
  assert.deepEqual(
    [refused.status, refused.headers.get('retry-after'), await refused.json()],
    [429, '1', { error: { code: 'TOO_MANY_REQUESTS', message, mayHaveHappened: false } }],
  );
  const gateway = await http('POST', '/v3/kv/put', JSON.stringify({ key: base64('k/gateway'), value: base64(value) }));
  assert.deepEqual(
    [gateway.status, gateway.headers.get('retry-after'), await gateway.json()],
    [429, '1', { code: 8, message: 'etcdserver: too many requests' }],
  );
  setLimits(100);
  await first;
  setLimits(0);
  const small = Buffer.alloc(16_000);
  const sets = Array.from({ length: 140 }, (_, n) => grpc.call(KV, 'Set', { key: bytes(`small/${n}`), value: small }));
  const { code, error } = await failureOf(Promise.all(sets));
  assert.deepEqual([code, error.code, error.details.mayHaveHappened], [8, 'TOO_MANY_REQUESTS', false]);
  assert.ok(node.status().problems.some((problem) => problem.code === 'OVERLOADED'));
  setLimits(100);
  const done = (await Promise.allSettled(sets)).filter(({ status }) => status === 'fulfilled').length;
  assert.equal((await node.kv.count({ prefix: bytes('small/') })).count, done);
  assert.deepEqual([await keys(), await metric('kvorum_refused_calls_total')], [['k/first'], 2 + 140 - done]);
});

test('large requests wait within their own memory, and messages keep their limit', { timeout: 20_000 }, async (t) => {
  const { grpc, setLimits, untilWaiting } = await start(t, { requestQueueBytes: 4 << 20 });
  setLimits(0);
  const tooLarge = await grpc.failure(KV, 'Set', { key: bytes('k'), value: Buffer.alloc(5 << 20) });
  assert.equal(tooLarge.error.code, 'REQUEST_TOO_LARGE');
  const sets = Array.from({ length: 8 }, () => grpc.call(KV, 'Set', { key: bytes('k'), value: Buffer.alloc(1 << 20) }));
  await untilWaiting(3);
  setLimits(100);
  assert.equal((await Promise.all(sets)).length, 8);
});

test('a call stops counting while it waits for a reader, memory, a lock or a job', { timeout: 30_000 }, async (t) => {
  const small = { memoryBytes: '64MiB', storage: 'disk', dataDir: await temporaryDirectory() } as const;
  const { node, origin, grpc, own, http, stream, metric } = await start(t, small);
  for (let n = 0; n < 20; n += 1) await node.put(`large/${n}`, Buffer.alloc(400_000));
  await own.queue('mail').add({}, { id: 'job' });
  await grpc.call('v3lockpb.Lock', 'Lock', { name: bytes('lock') });
  const range = encodeRangeRequest({ key: bytes('large/'), rangeEnd: bytes('large0') });
  const ignore = () => undefined;
  const waits: Readonly<Record<string, () => unknown>> = {
    lock: () => grpc.call('v3lockpb.Lock', 'Lock', { name: bytes('lock') }).catch(ignore),
    job: () => http('GET', '/queues/mail/result?id=job').catch(ignore),
    'reader of gRPC': () => stream(`/${KV}/List`, encodeListRequest({})),
    'reader of HTTP': () => httpGet(`${origin}/kv/`, ignore).on('error', ignore),
    'embedded reader': () => own.list()[Symbol.asyncIterator]().next(),
    memory: () => Array.from({ length: 6 }, () => stream('/etcdserverpb.KV/Range', range)),
  };
  const gate = gateOf(node);
  const enter = t.mock.method(gate, 'enter');
  for (const [name, begin] of Object.entries(waits)) {
    const before = enter.mock.callCount();
    begin();
    const hasLeft = () => (enter.mock.callCount() > before && gate.runningOperations === 0) || undefined;
    await waitFor(hasLeft, `the call that waits for its ${name} to stop counting`);
  }
  assert.ok((await metric('kvorum_grpc_open_calls')) >= 4, 'the lock, the list and some ranges');
});
