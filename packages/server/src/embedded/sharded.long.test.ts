/** What the calls of a `Kv` mean in a sharded keyspace, on the test node and on an embedded node. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startNode } from './node.js';
import { testNode } from './test-node.js';

const letters = Object.fromEntries('abcdefgh'.split('').map((key) => [key, '1']));

async function start(t: TestContext) {
  const node = await testNode();
  t.after(() => node.close());
  await node.cluster.keyspaces.create('app', { shards: 4 });
  return { node, kv: node.keyspace('app') };
}

test('a list has a cursor from which a watch misses nothing, on both kinds of nodes', async (t) => {
  const embedded = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => embedded.close());
  await embedded.cluster.keyspaces.create('app', { shards: 4 });
  for (const kv of [(await start(t)).kv, embedded.keyspace('app')]) {
    assert.deepEqual(await kv.setMany(letters), { written: 8, revision: 0 });
    assert.equal(await kv.count(), 8);
    const list = kv.json.list();
    const cursor = await list.cursor();
    await kv.json.update('c', (old) => old + 1);
    assert.equal((await list.toArray()).map((row) => `${row.keyText()}${row.value}`).join(''), 'a1b1c1d1e1f1g1h1');
    assert.deepEqual((await kv.list({ start: 'c', limit: 2, cursor }).toArray()).map(String), ['c=1', 'd=1']);
    const { value: batch } = await kv.json.watch({ cursor }).next();
    assert.deepEqual([batch?.revision, batch?.events.map(({ kv }) => kv?.value)], [0, [2]]);
    await kv.delete('a');
    const { value: event } = await kv.watch({ cursor: batch?.cursor }).events().next();
    assert.equal(String(event), 'delete a');
    assert.deepEqual(await kv.deletePrefix(''), { deleted: 7, revision: 0 });
  }
});

test('what needs one slot is refused across slots, and changes nothing', async (t) => {
  const { kv } = await start(t);
  const lease = await kv.lease({ ttl: '10s', key: '{a}' });
  const refused: readonly (readonly [() => Promise<unknown>, RegExp])[] = [
    [() => kv.txn().set('a', '1').set('b', '1').commit(), /"a".*"b".*same tag/],
    [() => kv.txn().deletePrefix('a').commit(), /complete tag/],
    [() => kv.set('b', '1', { lease }), /lease.*tag/],
    [() => kv.setMany(letters, { lease }), /^nothing was written: the key "b" is not in the slot of the lease/],
    [() => kv.getMany(['a', '{a}1', 'b'], { revision: 1 }), /^the keys "a" and "b" are in different slots/],
    [() => kv.list().revision(), /list\.cursor\(\)/],
    [() => kv.list({ revision: 1 }).toArray(), /revision/],
    [() => kv.count({ revision: 1 }), /revision/],
    [() => kv.watch({ fromRevision: 1 }).next(), /cursor/],
    [async () => kv.watch({ fromRevision: await kv.watch().started() }).next(), /cursor/],
  ];
  for (const [call, message] of refused) await assert.rejects(call, { code: 'CROSS_SLOT', message });
  await assert.rejects(kv.lease({ ttl: '10s' }), {
    code: 'INVALID_ARGUMENT',
    field: 'key',
    message: /key: '\{node1\}'/,
  });
  assert.equal(await kv.count(), 0);
});

test('a cursor that does not fit ends the watch', async (t) => {
  const { node, kv } = await start(t);
  await node.cluster.keyspaces.create('other', { shards: 4 });
  await node.cluster.keyspaces.create('plain');
  const cursor = await kv.list().cursor();
  const invalid = { code: 'INVALID_ARGUMENT', field: 'cursor' };
  await assert.rejects(node.keyspace('other').watch({ cursor }).next(), { code: 'HISTORY_CHANGED', field: 'cursor' });
  await assert.rejects(node.keyspace('other').list({ cursor }).next(), { code: 'HISTORY_CHANGED', field: 'cursor' });
  await assert.rejects(node.list({ cursor }).next(), invalid);
  await assert.rejects(node.keyspace('plain').watch({ cursor }).next(), invalid);
  await assert.rejects(kv.watch({ cursor: 'nonsense' }).next(), invalid);
  await assert.rejects(node.list().cursor(), invalid);
  assert.throws(() => node.watch({ cursor }), invalid);
  assert.throws(() => kv.watch({ cursor: '' }), invalid);
  assert.throws(() => kv.watch({ cursor, fromRevision: 1 }), invalid);
});

test('below a prefix with a tag, everything works as in a plain keyspace', async (t) => {
  const kv = (await start(t)).kv.prefix('{shop}/');
  const lease = await kv.lease({ ttl: '10s' });
  const { revision } = await kv.setMany(letters, { lease });
  assert.equal(await kv.list().revision(), revision);
  const { results } = await kv.txn().list().set('a', '2').set('b', '2').commit();
  assert.equal(results[0]?.rows.length, 8);
  assert.deepEqual((await kv.getMany(['a', 'b'], { revision })).map(String), ['a=1', 'b=1']);
  const { value: batch } = await kv.watch({ fromRevision: revision + 1 }).next();
  assert.deepEqual([batch?.revision, batch?.cursor, batch?.events.length], [revision + 1, undefined, 2]);
  await lease.revoke();
  assert.deepEqual(await kv.deletePrefix(''), { deleted: 2, revision: revision + 4 });
  assert.equal((await kv.txn().commit()).succeeded, true);
});

test('advance moves the time of every shard: keys and abandoned leases expire, and kept leases stay', async (t) => {
  const { node, kv } = await start(t);
  const crashed = node.keyspace('app');
  await kv.setMany(letters, { ttl: '3h' });
  await kv.set('{x}kept', '1', { lease: await kv.lease({ ttl: '1h', key: '{x}' }) });
  await kv.set('lost', '1', { lease: await crashed.lease({ ttl: '2h', key: 'lost' }) });
  await crashed.close();
  assert.equal((await kv.leases()).length, 2);
  await node.advance('119m');
  assert.equal(await kv.count(), 10);
  await node.advance('61m');
  assert.deepEqual((await kv.list().toArray()).map(String), ['{x}kept=1']);
  assert.equal((await kv.setMany(letters)).written, 8, 'writes work after the sessions have expired');
});

test('a name that is used again may have other shards, or none', async (t) => {
  const { node, kv } = await start(t);
  for (const settings of [{ shards: 2 }, {}, { shards: 8 }]) {
    await kv.setMany(letters);
    await node.cluster.keyspaces.drop('app');
    await node.cluster.keyspaces.create('app', settings);
    assert.equal((await kv.setMany({ a: '1', b: '1' })).revision, 'shards' in settings ? 0 : 2);
    assert.equal(await kv.count(), 2);
  }
});
