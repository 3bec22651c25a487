import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import type { Operation } from '@kvorum/core/kv/transaction.js';
import { encodeRangeRequest } from '@kvorum/protocol/etcd/keys.js';
import { encodeTxnRequest } from '@kvorum/protocol/etcd/kv.js';
import { encodeBatchRequest } from '@kvorum/protocol/kvorum/v1/batch.js';
import { encodeGetRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import { encodeSetRequest } from '@kvorum/protocol/kvorum/v1/write.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { addUser, enable, startWithRights, tokenOf } from '../rights/testing/closed-node.js';
import { checkMayWait, WRITTEN_MS_MAX } from '../service/answer-room.js';
import { ROOM_MS_MAX, TransferPool } from '../shard/transfer-pool.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { ForeignClient } from './grpc/testing/foreign-client.js';
import { callOn } from './http/testing/http2-call.js';
import { waitingWatch } from './paced-streams.js';
import { RUNNING_MS_MAX, Transfers } from './transfers.js';

const MIB = 1024 * 1024;
const [key, value] = [Buffer.from('a'), Buffer.alloc(MIB, 'x')];
const as = (user: string) => ({ authorization: `Bearer ${tokenOf(user)}` });
const ignore = () => undefined;

/** It has 8 MiB for uploads, as much for answers, and nothing to lend. */
async function smallNode(t: TestContext) {
  const { node, rights } = await startWithRights(t, {
    clientAddress: '127.0.0.1:0',
    memoryBytes: '64MiB',
    storage: 'disk',
    dataDir: await temporaryDirectory(),
    drainTimeoutMs: 0,
    requestQueueBytes: 3 * MIB,
  });
  await enable(rights);
  for (const user of ['shop', 'blog']) await addUser(rights, user, ['readwrite', '']);
  await node.put(key, value);
  const url = new URL(`http://${node.status().clientAddress}/kv/a`);
  const [grpc, session] = [
    new ForeignClient(Number(url.port)),
    connect(url.origin, { maxSessionMemory: 100 }).on('error', ignore),
  ];
  t.after(() => {
    grpc.close();
    session.destroy();
  });
  return {
    node,
    url,
    session,
    call: (method: string, user: string, message: object) =>
      grpc.call('kvorum.v1.KV', method, message, { metadata: as(user) }),
    status: async (method: 'GET' | 'PUT', user: string) => {
      const answer = await fetch(url, { method, headers: as(user), ...(method === 'PUT' ? { body: value } : {}) });
      await answer.arrayBuffer();
      return answer.status;
    },
    untilUsed: async (part: string, mebibytes: number) => {
      const pattern = new RegExp(`memory_used_bytes\\{part="${part}"\\} (\\d+)`);
      const isReached = (bytes: number) => (mebibytes === 0 ? bytes === 0 : Math.floor(bytes / MIB) === mebibytes);
      while (!isReached(Number(pattern.exec(await node.metricsText())?.[1])))
        await pause(25, undefined, { signal: t.signal });
    },
  };
}

test('slow uploads of one user wait for each other, and delay no reads and no other user', {
  timeout: 60_000,
}, async (t) => {
  const { url, call, status, untilUsed } = await smallNode(t);
  const uploads = Array.from({ length: 10 }, () =>
    request(url, { method: 'PUT', agent: false, headers: { ...as('shop'), 'content-length': MIB } }).on(
      'error',
      ignore,
    ),
  );
  for (const upload of uploads) upload.write(value.subarray(1));
  await untilUsed('uploads', 4);
  await call('Get', 'shop', { key });
  await call('Set', 'shop', { key, value });
  assert.equal(await status('PUT', 'blog'), 200);
  for (const upload of [uploads.shift(), uploads.pop()]) upload?.destroy();
  const answers = await Promise.all(uploads.map((upload) => once(upload.end('x'), 'response')));
  assert.deepEqual(new Set(answers.map(([answer]) => answer.resume().statusCode)), new Set([200]));
  await untilUsed('uploads', 0);
  await call('Set', 'shop', { key, value });
  await untilUsed('uploads', 0);
});

/** A request on a connection of HTTP/2. */
function open(session: ClientHttp2Session, [method, path]: Call): ClientHttp2Stream {
  const headers =
    method === 'gRPC'
      ? { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' }
      : { ':method': method };
  return session.request({ ...headers, ':path': path, ...as('shop') }, { endStream: false }).on('error', ignore);
}

function bodyOf([method, , message]: Call): Buffer {
  if (method !== 'gRPC') return Buffer.from(message);
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, Buffer.from(message)]);
}

type Call = readonly [method: string, path: string, message: Uint8Array | string];

const puts: readonly Call[] = [
  ['gRPC', '/kvorum.v1.KV/Set', encodeSetRequest({ key, value })],
  ['PUT', '/kv/a', value],
];
for (const upload of puts) {
  test(`${upload[0]} ${upload[1]}: uploads wait, and their connection serves other calls`, {
    timeout: 60_000,
  }, async (t) => {
    const { node, session, status, untilUsed } = await smallNode(t);
    await callOn(session, 'GET', '/kv/b', { headers: as('shop') });
    const body = bodyOf(upload);
    const streams = Array.from({ length: 16 }, () => open(session, upload));
    for (const stream of streams) stream.write(body.subarray(0, -1));
    await untilUsed('uploads', 4);
    await buffer(open(session, ['PUT', '/kv/b', '']).end('small'));
    assert.equal(await status('PUT', 'blog'), 200);
    await untilUsed('uploads', 4);
    await Promise.all(streams.map((stream) => buffer(stream.end(body.subarray(-1)))));
    assert.equal((await node.kv.get(key)).kv?.version, 18);
    await untilUsed('uploads', 0);
  });
}

const [other, rangeEnd] = [Buffer.from('other'), Buffer.from('b')];
const requestRange = { key, rangeEnd };
const reads: Readonly<Record<string, Call>> = {
  'HTTP get': ['GET', '/kv/a', ''],
  'HTTP transaction': ['POST', '/txn', '{"then":[{"set":"other","value":"1"},{"get":"a"}]}'],
  gateway: ['POST', '/v3/kv/range', '{"key":"YQ=="}'],
  Get: ['gRPC', '/kvorum.v1.KV/Get', encodeGetRequest({ key })],
  StreamBatch: [
    'gRPC',
    '/kvorum.v1.KV/StreamBatch',
    encodeBatchRequest({ operations: [{ set: { key: other } }, { get: { key } }, { get: { key } }] }),
  ],
  Range: ['gRPC', '/etcdserverpb.KV/Range', encodeRangeRequest(requestRange)],
  RangeStream: ['gRPC', '/etcdserverpb.KV/RangeStream', encodeRangeRequest(requestRange)],
  'Txn that reads': ['gRPC', '/etcdserverpb.KV/Txn', encodeTxnRequest({ success: [{ requestRange }] })],
  'Txn that writes': [
    'gRPC',
    '/etcdserverpb.KV/Txn',
    encodeTxnRequest({ success: [{ requestPut: { key: other } }, { requestRange }] }),
  ],
};
for (const [name, read] of Object.entries(reads)) {
  test(`${name}: large answers wait for the unread ones of their user, at their revision`, {
    timeout: 60_000,
  }, async (t) => {
    const { node, session, call, status, untilUsed } = await smallNode(t);
    const streams = Array.from({ length: 8 }, () => open(session, read).end(bodyOf(read)));
    await untilUsed('answers', 4);
    await buffer(open(session, ['PUT', '/kv/b', '']).end('small'));
    await call('Get', 'shop', { key: rangeEnd });
    assert.equal(await status('GET', 'blog'), 200);
    await node.kv.compact((await node.kv.delete(key)).revision);
    await untilUsed('answers', 4);
    for (const stream of [streams.shift(), streams.pop()]) stream?.destroy();
    for (const answer of await Promise.all(streams.map((stream) => buffer(stream))))
      assert.ok(answer.length >= MIB, answer.subarray(0, 200).toString());
    await untilUsed('answers', 0);
  });
}

test('a burst of answers above the whole part succeeds, and one above three parts is refused', {
  timeout: 60_000,
}, async (t) => {
  const { session, untilUsed } = await smallNode(t);
  const read = (count: number) => {
    const success = Array.from({ length: count }, () => ({ requestRange }));
    const txn: Call = ['gRPC', '/etcdserverpb.KV/Txn', encodeTxnRequest({ success })];
    return open(session, txn).end(bodyOf(txn));
  };
  const [refusal] = await once(read(25).resume(), 'response');
  assert.match(decodeURIComponent(refusal['grpc-message']), /needs more than 25165824 bytes of memory: set a lower/);
  for (const answer of await Promise.all([9, 9, 9].map((count) => buffer(read(count)))))
    assert.equal(Math.floor(answer.length / MIB), 9);
  await untilUsed('answers', 0);
});

function smallTransfers() {
  const clock = new ManualClock({ isStepped: true });
  const pool = new TransferPool(4 * MIB);
  const budget = { uploads: pool, answers: pool };
  const deps = { budget, requestQueueBytes: 4 * MIB, clock, userOf: () => 1, disconnect: () => assert.fail() };
  return { clock, pool, transfers: new Transfers(deps) };
}

test('answers above the whole part take turns, however the earlier one ends', async () => {
  const { clock, pool, transfers } = smallTransfers();
  const request = () => ({ bytes: 0, isWritten: false });
  const grown = () => {
    const room = transfers.openRoom({ connection: {} });
    assert.equal(room.take(1, request()), undefined);
    assert.equal(room.growTo(4 * MIB, request), undefined);
    return { room, wait: room.growTo(5 * MIB, request) };
  };
  const refusal = { code: 'TOO_MANY_REQUESTS' };
  const first = grown();
  const onSent = first.room.handOver(5 * MIB);
  first.room.close();
  const late = grown();
  clock.advance(ROOM_MS_MAX);
  await assert.rejects(late.wait ?? assert.fail(), refusal);
  const [gone, cancelled, last] = [grown(), grown(), grown()];
  gone.room.close();
  await assert.rejects(gone.wait ?? assert.fail(), refusal);
  onSent?.();
  await (cancelled.wait ?? assert.fail());
  cancelled.room.close();
  await assert.rejects(cancelled.room.growTo(1, request) ?? assert.fail('a cancelled read goes on'), refusal);
  await (last.wait ?? assert.fail());
  for (const { room } of [late, last]) room.close();
  assert.deepEqual([pool.usedBytes, grown().wait], [0, undefined]);
});

test('whole uploads run when earlier ones have ended or take long, and never after their own end', () => {
  const { clock, transfers } = smallTransfers();
  const ran: number[] = [];
  const ends = Array.from({ length: 8 }, (_, at) => transfers.admit({ connection: {} }, MIB, () => ran.push(at)));
  for (const at of [2, 0, 3]) ends[at]?.();
  clock.runDeferred();
  assert.deepEqual(ran, [0, 1, 4]);
  clock.advance(RUNNING_MS_MAX);
  clock.runDeferred();
  assert.deepEqual(ran, [0, 1, 4, 5, 6]);
});

test('an upload is refused if too many of its user wait, or after a minute', () => {
  const { clock, pool, transfers } = smallTransfers();
  const refused: number[] = [];
  for (let at = 0; at < 5; at += 1)
    transfers.takeUpload({ connection: {} }, 'grpc', MIB, {
      pause: () => MIB,
      resume: ignore,
      refuse: () => refused.push(at),
    });
  clock.advance(ROOM_MS_MAX - 1);
  assert.deepEqual([refused, pool.mayWait(2)], [[4], true]);
  clock.advance(1);
  assert.deepEqual([refused, pool.hasWaiters], [[4, 2, 3], false]);
});

test('when too many answers wait, a write is refused before it happens, but not afterwards', async () => {
  const { clock, pool, transfers } = smallTransfers();
  const openRoom = () => transfers.openRoom({ connection: {} });
  const take = async (isWritten: boolean) =>
    openRoom()
      .take(MIB, { bytes: MIB, isWritten })
      ?.then(
        () => 'room',
        () => 'refused',
      );
  const unread = pool.take(1, MIB);
  const ends = [false, false, false, false, true, true].map(take);
  const check = (operation: Operation) =>
    checkMayWait({ transfers, room: openRoom() }, { compares: [], success: [operation], failure: [] });
  check({ kind: 'delete', key, rangeEnd });
  assert.throws(() => check({ kind: 'get', key, rangeEnd }), { details: { mayHaveHappened: false } });
  assert.equal(transfers.openItemRoom({ connection: {} }).take(1, waitingWatch), undefined, 'a watch goes on');
  clock.advance(WRITTEN_MS_MAX - 1);
  unread();
  clock.advance(1);
  assert.deepEqual(await Promise.all(ends), [undefined, 'refused', 'refused', 'refused', 'room', 'refused']);
  assert.equal(pool.hasWaiters, false);
});

test('a small node allows fewer watches, and one with a long key counts as several', async (t) => {
  const { node } = await startWithRights(t, { memoryBytes: '64MiB' });
  await node.kv.watch({ key: Buffer.alloc(3 * 4_096) });
  for (let count = 7; count < 546; count += 1) await node.kv.watch({ key });
  await assert.rejects(node.kv.watch({ key }), /too many watches on this node; allowed: 546/);
});
