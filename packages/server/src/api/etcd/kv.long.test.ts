/** What needs many keys or a certain moment. `test/oracles/etcd-api.long.test.mjs` compares the answers with etcd's. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ENTRY_COPY_BYTES_MAX } from '@kvorum/core/kv/execution.js';
import { type Init, requestBytesMax } from '@kvorum/protocol';
import { type RangeRequest, SortOrder, SortTarget } from '@kvorum/protocol/etcd/keys.js';
import { CompareResult, CompareTarget, kvMethods, type RequestOp } from '@kvorum/protocol/etcd/kv.js';
import { maintenanceMethods } from '@kvorum/protocol/etcd/maintenance.js';
import type { KeyValue } from '@kvorum/protocol/etcd/mvcc.js';
import { executeOf } from '../../node/server.js';
import { operations } from '../../service/operations/operations.js';
import { keyValuesOf } from './kv.js';
import { bytes, startWithClient, text } from './testing/stream-client.js';

const all = { key: bytes('k/'), rangeEnd: bytes('k0') };
const nameOf = (n: number): string => `k/${String(n).padStart(5, '0')}`;
const keysOf = (kvs: readonly KeyValue[] = []): string[] => kvs.map(({ key }) => text(key));
const putOf = (key: string, value = ''): Init<RequestOp> => ({ requestPut: { key: bytes(key), value: bytes(value) } });
const compacted = { code: 11, message: 'etcdserver: mvcc: required revision has been compacted' };

/** The keys are written in another order than theirs, and their values have a third one. */
async function startWithKeys(t: TestContext, count: number, valueBytes = 0) {
  const { node, client } = await startWithClient(t);
  const written = Array.from({ length: count }, (_, at) => (at * 7) % count);
  const valueOf = (n: number): string => nameOf((n * 11) % count).padEnd(valueBytes);
  for (let first = 0; first < count; first += 500) {
    const part = written.slice(first, first + 500);
    await node.kv.batch(part.map((n) => ({ kind: 'put', key: bytes(nameOf(n)), value: bytes(valueOf(n)) })));
  }
  const byValue = written.toSorted((a, b) => (valueOf(a) < valueOf(b) ? -1 : 1)).map(nameOf);
  return { node, client, byAge: written.map(nameOf), byKey: written.map(nameOf).sort(), byValue };
}

test('a range of several slices is filtered, sorted, limited and counted, also in transactions', async (t) => {
  const { client, byAge, byKey, byValue } = await startWithKeys(t, 2_500);
  const { DESCEND } = SortOrder;
  const cases: [Init<RangeRequest>, string[], boolean][] = [
    [{}, byKey, false],
    [{ limit: 2_500, keysOnly: true }, byKey, false],
    [{ limit: 1_001, sortOrder: DESCEND }, byKey.toReversed().slice(0, 1_001), true],
    [{ countOnly: true, limit: 1 }, [], false],
    [{ sortTarget: SortTarget.CREATE, limit: 1 }, byAge.slice(0, 1), true],
    [{ sortTarget: SortTarget.MOD, sortOrder: DESCEND, limit: 1_500 }, byAge.toReversed().slice(0, 1_500), true],
    [{ sortTarget: SortTarget.VALUE }, byValue, false],
    [{ sortTarget: SortTarget.VERSION, sortOrder: DESCEND }, byKey, false],
    [{ maxCreateRevision: 4, limit: 3, sortOrder: DESCEND }, byAge.slice(0, 3).reverse(), false],
  ];
  for (const [options, keys, more] of cases) {
    const requestRange = { ...all, ...options };
    const answers = [await client.call(kvMethods.range, requestRange)];
    for (const success of [[{ requestRange }], [{ requestRange }, putOf('other')]])
      answers.push((await client.call(kvMethods.txn, { success })).responses[0]?.responseRange ?? assert.fail());
    for (const found of answers) assert.deepEqual([keysOf(found.kvs), found.more, found.count], [keys, more, 2_500]);
  }
  const { deleted, prevKvs } = await client.call(kvMethods.deleteRange, { ...all, prevKv: true });
  assert.deepEqual([deleted, keysOf(prevKvs)], [2_500, byKey]);
});

test('`more` comes from a key of the revision that is read, not from a later one', async (t) => {
  const { client } = await startWithKeys(t, 3);
  await client.call(kvMethods.put, { key: bytes('k/later') });
  const { more, count, header } = await client.call(kvMethods.range, { ...all, limit: 3, revision: 4 });
  assert.deepEqual([more, count, header?.revision], [false, 3, 5]);
});

test('a stream of a range shows one revision, and only its last message has header, more and count', async (t) => {
  const { client, byKey } = await startWithKeys(t, 1_200, 2_000);
  for (const limit of [0, 1_100]) {
    const stream = client.open(kvMethods.rangeStream);
    stream.send({ ...all, limit });
    stream.endRequests();
    const parts = [];
    do parts.push((await stream.next()).rangeResponse);
    while (parts.at(-1)?.header === undefined);
    assert.deepEqual(
      parts.flatMap((part) => keysOf(part?.kvs)),
      byKey.slice(0, limit || undefined),
    );
    const ends = parts.map((part) => [part?.more, part?.count]);
    assert.deepEqual(ends, [
      [false, 0],
      [false, 0],
      [limit > 0, 1_200],
    ]);
  }
});

test('the reads of a transaction keep their rows when a compaction in the same entry passes them', async (t) => {
  const { node, byKey } = await startWithKeys(t, 2_500);
  const call = { keyspace: '', caller: 'local', timeoutMs: undefined } as const;
  const success = [
    { kind: 'get', ...all, revision: 3 },
    { kind: 'get', ...all },
    { kind: 'delete', ...all },
  ] as const;
  const execute = executeOf(node);
  const [{ results }] = await Promise.all([
    execute(operations.wholeTxn, { txn: { compares: [], success, failure: [] } }, call),
    execute(operations.put, { key: bytes('later'), value: bytes(''), options: {} }, call),
    execute(operations.compact, { revision: 2_503, isExact: true }, call),
  ]);
  const found = results.map((result) => (result.kind === 'get' ? keysOf(keyValuesOf(result.found.pages)) : []));
  assert.deepEqual(found, [[nameOf(0), nameOf(7)], byKey, []]);
});

test("Compact is exact after a page of a list, for which kvorum's own compaction waits", async (t) => {
  const { node, client } = await startWithKeys(t, 3);
  await client.call(kvMethods.range, { ...all, limit: 1 });
  const { header } = await client.call(kvMethods.put, { key: bytes('later') });
  assert.deepEqual([header?.revision, (await node.kv.compact(5)).compactRevision], [5, 4]);
  const running = await node.kv.list({ revision: 4 });
  await client.call(kvMethods.compact, { revision: 5 });
  await assert.rejects(client.call(kvMethods.range, { ...all, revision: 4 }), compacted);
  await assert.rejects(client.call(kvMethods.txn, { success: [{ requestRange: { ...all, revision: 4 } }] }), compacted);
  for await (const page of running.pages) assert.equal(page.length, 3);
});

test('a transaction without writes is not logged; one that is refused writes nothing', async (t) => {
  const { node, client } = await startWithKeys(t, 3);
  const lastIndex = (): number | undefined => node.status().shards[1]?.lastIndex;
  const before = lastIndex();
  const compare = [{ ...all, target: CompareTarget.MOD, result: CompareResult.GREATER, modRevision: -1 }];
  assert.equal((await client.call(kvMethods.txn, { compare, success: [{ requestRange: all }] })).succeeded, true);
  assert.equal(lastIndex(), before);
  const refused: [Init<RequestOp>, string][] = [
    [{ requestPut: { key: bytes('missing'), ignoreLease: true } }, 'key not found'],
    [{ requestPut: { key: bytes('missing'), ignoreValue: true } }, 'key not found'],
    [{ requestPut: { key: bytes('b'), lease: -1n } }, 'requested lease not found'],
    [{ requestRange: { ...all, revision: 5 } }, 'mvcc: required revision is a future revision'],
    [{ requestRange: { ...all, revision: -2 } }, 'mvcc: required revision has been compacted'],
    [putOf('a'), 'duplicate key given in txn request'],
    [putOf('b', 'x'.repeat(requestBytesMax)), 'request is too large'],
  ];
  for (const [operation, problem] of refused)
    await assert.rejects(client.call(kvMethods.txn, { success: [putOf('a'), operation] }), {
      message: `etcdserver: ${problem}`,
    });
  assert.equal((await client.call(kvMethods.range, { key: bytes('a') })).header?.revision, 4);
});

test('ignore_value keeps large values up to the limit of an entry, and ignore_lease keeps a time to live', async (t) => {
  const { node, client } = await startWithClient(t);
  const value = new Uint8Array(ENTRY_COPY_BYTES_MAX / 12.5).fill(7);
  const keys = Array.from({ length: 13 }, (_, n) => bytes(nameOf(n)));
  for (const key of keys) await node.kv.put(key, value, { ttlMs: 600_000 });
  const success = keys.map((key) => ({ requestPut: { key, ignoreValue: true, ignoreLease: true } }));
  await assert.rejects(client.call(kvMethods.txn, { success }), { message: 'etcdserver: too many requests' });
  await client.call(kvMethods.txn, { success: success.slice(1) });
  const { kv, ttlMs = 0 } = await node.kv.get(bytes(nameOf(12)));
  assert.deepEqual([kv?.version, Buffer.compare(kv?.value ?? bytes(''), value), ttlMs > 0], [2, 0, true]);
  const { kvs } = await client.call(kvMethods.range, all);
  assert.deepEqual(
    kvs.map((each) => Buffer.compare(each.value, value)),
    new Array(13).fill(0),
  );
});

test('nested transactions share the limit of 128 by level, up to 1,024 operations in all', async (t) => {
  const { client } = await startWithClient(t);
  const nested = (outer: number, inner: number): Init<RequestOp>[] =>
    Array.from({ length: outer }, (_, a) => ({
      requestTxn: { success: Array.from({ length: inner }, (_, b) => putOf(`${a}.${b}`)) },
    }));
  const tooMany = { code: 3, message: 'etcdserver: too many operations in txn request' };
  for (const success of [nested(1, 127), nested(32, 31)]) await client.call(kvMethods.txn, { success });
  for (const success of [nested(1, 128), nested(25, 40)])
    await assert.rejects(client.call(kvMethods.txn, { success }), tooMany);
});

test('rows of `node.kv` have their lease, and can still be turned into JSON', async (t) => {
  const { node } = await startWithClient(t);
  await node.kv.grantLease(60_000, 7n);
  await node.kv.put(bytes('a'), bytes(''), { lease: 7n });
  const { kv } = await node.kv.get(bytes('a'));
  const json = '{"key":{"0":97},"value":{},"createRevision":2,"modRevision":2,"version":1}';
  assert.deepEqual([kv?.lease, JSON.stringify(kv)], [7n, json]);
});

test('HashKV has the values that etcd 3.7.5 has for the same writes', async (t) => {
  const { client } = await startWithClient(t);
  const hash = async () => {
    const answer = await client.call(maintenanceMethods.hashKV, {});
    return [answer.hash, answer.compactRevision, answer.hashRevision];
  };
  await client.call(kvMethods.txn, { success: [putOf('a', '1'), putOf('b', '2')] });
  await client.call(kvMethods.deleteRange, { key: bytes('a') });
  assert.deepEqual(await hash(), [2_979_079_126, -1, 3]);
  await client.call(kvMethods.compact, { revision: 3 });
  assert.deepEqual(await hash(), [3_786_234_968, 3, 3]);
});
