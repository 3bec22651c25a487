import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Status } from '@kvorum/grpc';
import { type Init, keyBytesMax } from '@kvorum/protocol';
import { leaseMethods } from '@kvorum/protocol/etcd/lease.js';
import { FilterType, type WatchCreateRequest, watchMethods, type WatchResponse } from '@kvorum/protocol/etcd/watch.js';
import { bytes, startWithClient, text } from './testing/stream-client.js';

async function start(t: TestContext) {
  const { node, client } = await startWithClient(t);
  const stream = client.open(watchMethods.watch);
  const next = async (): Promise<string> => show(await stream.next());
  const create = (createRequest: Init<WatchCreateRequest>): Promise<string> => {
    stream.send({ createRequest });
    return next();
  };
  return { node, client, stream, next, create };
}

function show(response: WatchResponse): string {
  const { watchId, header, compactRevision, cancelReason, events } = response;
  const flags = (['created', 'canceled', 'fragment'] as const).filter((flag) => response[flag]);
  const changes = events.map(({ type, kv }) => `${type === 0 ? '+' : '-'}${text(kv?.key)}`);
  return [`${watchId}@${header?.revision}`, ...flags, compactRevision, cancelReason, ...changes]
    .filter(Boolean)
    .join(' ');
}

test('creates and cancels are answered in order, with free ids or the reason of a refusal', async (t) => {
  const { node, stream, next } = await start(t);
  for (const value of ['2', '3', '4']) await node.put('other', value);
  await node.kv.compact(3);
  const key = bytes('k');
  const rows: [Init<WatchCreateRequest>, ...string[]][] = [
    [{ key }, '0@4 created'],
    [{ key, watchId: 1n }, '1@4 created'],
    [{}, '2@4 created'],
    [{ key, watchId: -(2n ** 63n), startRevision: Number.MAX_SAFE_INTEGER }, '-9223372036854775808@4 created'],
    [{ key, watchId: 2n }, '-1@4 created canceled mvcc: duplicate watch ID provided on the WatchStream'],
    [{ key, rangeEnd: key }, '-1@4 created canceled mvcc: watcher range is empty'],
    [{ key, startRevision: -1 }, '-1@4 created canceled etcdserver: mvcc: required revision has been compacted'],
    [{ key, startRevision: 2 }, '3@4 created', '3@4 canceled 3'],
    [{ key: new Uint8Array(2 * keyBytesMax) }, '4@4 created'],
  ];
  for (const [createRequest] of rows) stream.send({ createRequest });
  for (const watchId of [77n, 0n]) stream.send({ cancelRequest: { watchId } });
  stream.send({});
  stream.endRequests();
  for (const expected of [...rows.flatMap(([, ...answers]) => answers), '0@4 canceled'])
    assert.equal(await next(), expected);
  await node.put('k', 'after the last request');
  assert.equal(await next(), '1@5 +k');
  await node.close();
  await assert.rejects(next(), { code: Status.UNAVAILABLE, message: 'etcdserver: server stopped' });
});

test('ranges and filters choose the events', async (t) => {
  const { node, stream, next, create } = await start(t);
  for (const key of ['a', 'ab', 'b', 'c']) await node.put(key, '');
  await node.delete('ab');
  const { NOPUT, NODELETE } = FilterType;
  const rows: [string, string, number[], string][] = [
    ['a', '', [], '+a'],
    ['a', 'b', [], '+a +ab -ab'],
    ['ab', 'c', [], '+ab +b -ab'],
    ['b', '\0', [], '+b +c'],
    ['', '\0', [NOPUT], '-ab'],
    ['ab', '', [NODELETE, 9], '+ab'],
    ['a', 'z', [NOPUT, NODELETE], ''],
  ];
  for (const [id, [key, end, filters, events]] of rows.entries()) {
    assert.equal(await create({ key: bytes(key), rangeEnd: bytes(end), filters, startRevision: 1 }), `${id}@6 created`);
    if (events !== '') assert.equal(await next(), `${id}@6 ${events}`);
    stream.send({ progressRequest: {} });
    assert.equal(await next(), '-1@6');
  }
});

test('events have signed lease ids, and previous values if asked', async (t) => {
  const { node, client, stream, create } = await start(t);
  await client.call(leaseMethods.leaseGrant, { ID: -2n, TTL: 600 });
  const [key, value] = [bytes('k'), bytes('v')];
  await node.kv.put(key, value, { lease: 2n ** 64n - 2n });
  await client.call(leaseMethods.leaseRevoke, { ID: -2n });
  const kv = { key, value, createRevision: 2, modRevision: 2, version: 1, lease: -2n };
  const gone = { key, value: bytes(''), createRevision: 0, modRevision: 3, version: 0, lease: 0n };
  for (const prevKv of [true, false]) {
    await create({ key, prevKv, startRevision: 2 });
    assert.deepEqual((await stream.next()).events, [
      { type: 0, kv, prevKv: undefined },
      { type: 1, kv: gone, prevKv: prevKv ? kv : undefined },
    ]);
  }
});

test('large answers are split between revisions, and within one only for `fragment`', async (t) => {
  const { node, client, stream, next, create } = await start(t);
  const { ID } = await client.call(leaseMethods.leaseGrant, { TTL: 600 });
  for (const key of 'abc') await node.kv.put(bytes(key), new Uint8Array(900_000), { lease: ID });
  await node.put('d', 'x'.repeat(900_000));
  await client.call(leaseMethods.leaseRevoke, { ID });
  await node.delete('d');
  const all = { rangeEnd: bytes('\0'), prevKv: true, startRevision: 6 };
  await create(all);
  assert.deepEqual([await next(), await next()], ['0@6 -a -b -c', '0@7 -d']);
  await create({ ...all, fragment: true });
  assert.deepEqual([await next(), await next(), await next()], ['1@6 fragment -a -b', '1@6 -c', '1@7 -d']);
  await stream.close();
});

test('before a compaction by kvorum, each watch that has begun is told its revision', async (t) => {
  const { node, stream, next, create } = await start(t);
  await create({ key: bytes('k') });
  await create({ key: bytes('k'), progressNotify: true });
  await create({ key: bytes('k'), progressNotify: true, startRevision: 100 });
  for (const value of ['2', '3']) await node.put('other', value);
  assert.equal((await node.kv.compact(3)).compactRevision, 3);
  stream.send({ progressRequest: {} });
  stream.send({ cancelRequest: { watchId: 2n } });
  stream.send({ progressRequest: {} });
  assert.deepEqual([await next(), await next(), await next(), await next()], ['0@3', '1@3', '2@3 canceled', '-1@3']);
});
