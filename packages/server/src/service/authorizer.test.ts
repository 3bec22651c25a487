/** The authorizer's step of `execute`, on one node. Several tests are for a kind of bug that etcd once had. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { actingAs, addUser, bytes, enable, give, prefixed, startWithRights } from '../rights/testing/closed-node.js';
import type { Txn, TxnOperation } from './kv-service.js';
import { operations } from './operations/operations.js';
import { unpackRows } from './list-pages.js';

const denied = { code: 'PERMISSION_DENIED', details: { mayHaveHappened: false } };
const unauthenticated = { code: 'UNAUTHENTICATED' };
const value = bytes('1');
const put = (key: string, lease = 0n): TxnOperation => ({
  kind: 'put',
  key: bytes(key),
  value,
  lease,
  ttlMs: undefined,
});
const txnOf = (parts: Partial<Txn>): Txn => ({ compares: [], success: [], failure: [], ...parts });
const nested = (parts: Partial<Txn>): TxnOperation => ({ kind: 'transaction', transaction: txnOf(parts) });

/** Ann may read `r/`, write `w/`, and do both in `a/`. */
async function start(t: TestContext) {
  const { node, rights } = await startWithRights(t);
  const caller = await addUser(rights, 'ann', ['readwrite', 'a/'], ['read', 'r/'], ['write', 'w/']);
  await enable(rights);
  const ann = actingAs(node, caller);
  const annTxn = (parts: Partial<Txn>) => ann(operations.txn, { txn: txnOf(parts), options: {} });
  return { node, rights, caller, ann, annTxn };
}

test('each operation has the rule that was reviewed', () => {
  const needs = (wanted: string): string =>
    Object.values(operations)
      .flatMap(({ name, needs }) => (needs === wanted ? name : []))
      .sort()
      .join(' ');
  assert.deepEqual(['keys', 'user', 'writer', 'operate', 'backup'].map(needs), [
    'count delete expire get getPage increment list position put range txn waitUnclaimed watch wholeTxn',
    'closeSession findKeyspace keepLease keepSession listLeaseKeys listLeases openSession revokeLease',
    'grantLease',
    'compact',
    'backup hashRecords',
  ]);
});

test('a nested request is checked, in both branches and in its comparisons', async (t) => {
  const { node, annTxn } = await start(t);
  const compare = { key: bytes('x'), rangeEnd: undefined, result: 'equal', target: 'version', operand: 0 } as const;
  const get = { kind: 'get', key: bytes('w/'), rangeEnd: undefined, limit: 0, keysOnly: true } as const;
  const remove = { kind: 'delete', key: bytes('a/'), rangeEnd: bytes('\0') } as const;
  for (const inner of [{ compares: [compare] }, { success: [put('r/1')] }, { failure: [get] }, { failure: [remove] }])
    await assert.rejects(annTxn({ success: [put('a/1')], failure: [nested({ failure: [nested(inner)] })] }), denied);
  assert.equal((await node.get('a/1')).kv, undefined);
  assert.equal((await annTxn({ success: [nested({ success: [{ ...get, key: bytes('r/1') }] })] })).succeeded, true);
});

test('an option that reads or attaches is checked on every path', async (t) => {
  const { node, rights, ann, annTxn } = await start(t);
  const key = bytes('w/1');
  for (const options of [{ ifAbsent: true }, { ifModRevision: 1 }]) {
    await assert.rejects(ann(operations.put, { key, value, options }), denied);
    await assert.rejects(ann(operations.delete, { key, options }), denied);
  }
  await assert.rejects(ann(operations.increment, { key, options: {} }), denied);
  await assert.rejects(
    annTxn({ success: [{ kind: 'increment', key, by: 1, min: 0, max: 9, ttlMs: undefined }] }),
    denied,
  );
  await assert.rejects(ann(operations.expire, { key, ttlMs: 1000, options: {} }), denied);
  await assert.rejects(ann(operations.watch, { key, prevKv: true }), denied);
  for (const write of [
    { kind: 'put', key, value, lease: 0n, ttlMs: undefined },
    { kind: 'delete', key, rangeEnd: undefined },
  ] as const)
    await assert.rejects(
      ann(operations.wholeTxn, { txn: { compares: [], success: [{ ...write, prevKv: true }], failure: [] } }),
      denied,
    );
  const bob = actingAs(node, await addUser(rights, 'bob', ['readwrite', 'b/']));
  const { id: lease } = await bob(operations.grantLease, { ttlMs: 60_000, id: 0n });
  await assert.rejects(ann(operations.put, { key, value, options: { lease } }), denied);
  await assert.rejects(annTxn({ success: [nested({ success: [put('w/1', lease)] })] }), denied);
});

test('a side answer names no key that the caller may not read, nor its history', async (t) => {
  const { node, ann, annTxn } = await start(t);
  for (const key of ['w/1', 'a/1']) await node.put(key, 'old');
  const { id } = await ann(operations.grantLease, { ttlMs: 60_000, id: 0n });
  const written = await ann(operations.put, { key: bytes('w/1'), value, options: { lease: id } });
  assert.deepEqual([written.version, written.createRevision], [0, 0]);
  const keys = async () => (await ann(operations.listLeaseKeys, { id })).pages[Symbol.asyncIterator]().next();
  await assert.rejects(keys(), { code: denied.code });
  const { results } = await annTxn({ success: [put('a/1'), nested({ success: [put('w/1')] })] });
  assert.deepEqual(JSON.stringify(results).match(/"version":\d/g), ['"version":2', '"version":0']);
});

test('the checked range is the one that is read', async (t) => {
  const { node, ann } = await start(t);
  for (const key of ['a', 'a/1', 'a/2', 'a0', 'b']) await node.put(key, '');
  const listed = async (prefix: string, from: string, end: string, reverse: boolean): Promise<string[]> => {
    const { pages } = await ann(operations.list, {
      prefix: bytes(prefix),
      from: bytes(from),
      end: bytes(end),
      reverse,
    });
    const keys: string[] = [];
    for await (const page of pages) keys.push(...unpackRows(page).map(({ key }) => new TextDecoder().decode(key)));
    return keys.sort();
  };
  for (const reverse of [false, true]) {
    assert.deepEqual(await listed('a/', '', 'z', reverse), ['a/1', 'a/2']);
    assert.deepEqual(await listed('', 'a/2', 'a0', reverse), ['a/2']);
    assert.deepEqual(await listed('', 'a/2', 'a', reverse), []);
    await assert.rejects(listed('a', 'a/', '', reverse), denied);
    await assert.rejects(listed('', 'a/', 'a0\0', reverse), denied);
    await assert.rejects(listed('', 'a', 'a0', reverse), denied);
  }
  await assert.rejects(ann(operations.count, { prefix: bytes('a'), shallow: true }), denied);
  await assert.rejects(ann(operations.watch, { range: { start: bytes('a/') } }), denied);
});

test('a watch ends with its grant, its token or its user, and delivers nothing after that', async (t) => {
  const { node, rights } = await startWithRights(t);
  await enable(rights);
  const ends = [
    [{ kind: 'revoke', role: 'u0', keyspace: 'default', ...prefixed('a/') }, denied],
    [{ kind: 'deleteToken', user: 'u1', token: 'test' }, unauthenticated],
    [{ kind: 'deleteUser', user: 'u2' }, unauthenticated],
    [{ kind: 'revokeRole', user: 'u3', role: 'u3' }, denied],
  ] as const;
  for (const [at, [change, error]] of ends.entries()) {
    const user = actingAs(node, await addUser(rights, `u${at}`, ['read', 'a/']));
    const open = async () => (await user(operations.watch, { prefix: bytes('a/') })).batches[Symbol.asyncIterator]();
    const [idle, slow] = [await open(), await open()];
    await give(rights, `u${at}`, ['read', 'other/']);
    await node.put('a/1', 'before');
    assert.equal((await idle.next()).value?.events.length, 1);
    const ended = assert.rejects(idle.next(), error);
    await rights.change(change);
    await ended;
    await node.put('a/1', 'after');
    await assert.rejects(slow.next(), error);
  }
});

test('streams from before rights were on end, unless anonymous may go on', async (t) => {
  const { node, rights } = await startWithRights(t);
  await Promise.all(Array.from({ length: 1_001 }, (_, at) => node.put(`b/${at}`, '')));
  const anybody = actingAs(node, 'anonymous');
  const watch = async (prefix: string) =>
    (await anybody(operations.watch, { prefix: bytes(prefix) })).batches[Symbol.asyncIterator]().next();
  const pages = (await anybody(operations.list, {})).pages[Symbol.asyncIterator]();
  const backup = await anybody(operations.backup, {});
  await pages.next();
  const [kept, ended] = [watch('a/'), assert.rejects(watch('b/'), unauthenticated)];
  await give(rights, 'anonymous', ['read', 'a/']);
  await enable(rights);
  await ended;
  await assert.rejects(pages.next(), unauthenticated);
  await assert.rejects(backup.chunks[Symbol.asyncIterator]().next(), unauthenticated);
  backup.close();
  await node.put('a/1', '');
  assert.equal((await kept).value?.events.length, 1);
});

test('grants are for one keyspace and end with it; a denial does not tell whether it exists', async (t) => {
  const { node, rights, caller } = await start(t);
  const inOrders = actingAs(node, caller, 'orders');
  const get = () => inOrders(operations.get, { key: bytes('a/1'), options: {} });
  const answers = () =>
    Promise.allSettled([
      get(),
      inOrders(operations.get, { key: bytes(''), options: {} }),
      inOrders(operations.findKeyspace, {}),
      inOrders(operations.openSession, {}),
      inOrders(operations.txn, { txn: txnOf({}), options: {} }),
    ]).then((all) => all.map((each) => (each.status === 'rejected' ? String(each.reason) : assert.fail('allowed'))));
  const before = await answers();
  await node.cluster.keyspaces.create('orders', { replicas: 1 });
  assert.deepEqual(await answers(), before);
  await give(rights, 'ann', ['read', 'a/', 'orders']);
  assert.equal((await get()).kv, undefined);
  await node.cluster.keyspaces.drop('orders');
  await node.cluster.keyspaces.create('orders', { replicas: 1 });
  assert.deepEqual(await answers(), before);
});

test('abilities give no keys, and keys no abilities', async (t) => {
  const { node, rights } = await start(t);
  const operator = actingAs(node, await addUser(rights, 'op', 'observe', 'operate', 'backup'));
  const writer = actingAs(node, await addUser(rights, 'all', ['readwrite', '']));
  const { revision } = await writer(operations.put, { key: value, value, options: {} });
  await assert.rejects(operator(operations.get, { key: value, options: {} }), denied);
  await assert.rejects(writer(operations.compact, { revision }), denied);
  await assert.rejects(writer(operations.backup, {}), denied);
  assert.equal((await operator(operations.compact, { revision })).compactRevision, revision);
});

test('only a caller who may write some key of the keyspace can create a lease', async (t) => {
  const { node, rights, ann } = await start(t);
  await node.cluster.keyspaces.create('orders', { replicas: 1 });
  await give(rights, 'anonymous', 'observe', ['read', '']);
  const reader = await addUser(rights, 'reader', ['read', ''], ['write', 'a/', 'orders'], 'operate');
  const request = { ttlMs: 60_000, id: 0n };
  await assert.rejects(actingAs(node, 'anonymous')(operations.grantLease, request), unauthenticated);
  await assert.rejects(actingAs(node, await addUser(rights, 'new'))(operations.grantLease, request), denied);
  await assert.rejects(actingAs(node, reader)(operations.grantLease, request), {
    message:
      'user "reader" may not create a lease without the right to write some key; to allow it: kvorum role grant reader readwrite --prefix PREFIX',
  });
  for (const writer of [ann, actingAs(node, reader, 'orders')])
    assert.equal((await writer(operations.grantLease, request)).ttlMs, 60_000);
});

test("a list of a lease's keys ends with the grant on them", async (t) => {
  const { rights, ann } = await start(t);
  const { id } = await ann(operations.grantLease, { ttlMs: 60_000, id: 0n });
  await ann(operations.put, { key: bytes('a/1'), value, options: { lease: id } });
  const { pages } = await ann(operations.listLeaseKeys, { id });
  await rights.change({ kind: 'revoke', role: 'ann', keyspace: 'default', ...prefixed('a/') });
  await assert.rejects(pages[Symbol.asyncIterator]().next(), { code: denied.code });
});

test('old rights are enough only for requests that accept old data', () => {
  const { get, list, count, range, wholeTxn } = operations;
  const [key, compares, failure] = [value, [], []];
  const answers = (consistency: 'linearizable' | 'serializable' | 'maxStaleness') => [
    get.acceptsOldData?.({ key, options: { consistency } }),
    list.acceptsOldData?.({ consistency }),
    count.acceptsOldData?.({ consistency }),
    range.acceptsOldData?.({ key, rangeEnd: undefined, consistency }),
    wholeTxn.acceptsOldData?.({ txn: { compares, success: [], failure }, consistency }),
  ];
  assert.deepEqual(new Set(answers('linearizable')), new Set([false]));
  assert.deepEqual(new Set([...answers('serializable'), ...answers('maxStaleness')]), new Set([true]));
  const success = [{ kind: 'delete', key, rangeEnd: undefined }] as const;
  assert.equal(wholeTxn.acceptsOldData?.({ txn: { compares, success, failure }, consistency: 'serializable' }), false);
  const names = Object.values(operations).flatMap((row) => (row.acceptsOldData === undefined ? [] : row.name));
  assert.equal(names.sort().join(' '), 'backup count findKeyspace get getPage hashRecords list range wholeTxn');
});
