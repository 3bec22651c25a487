/** `setMany` on real nodes, where its shared commands meet lifetimes, quotas, rights, watches and shards. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Kv } from '../kv-interface.js';
import { rightsOf } from '../testing/guarded-node.js';
import { keysOf, setUp } from '../testing/sharded-client.js';
import { memoryNode, shardedKeyspace } from '../testing/suite-node.js';

const filled = (keys: readonly string[], value = 'v') => keys.map((key) => [key, value] as const);
const revisionsOf = async (kv: Kv, prefix = ''): Promise<number> =>
  new Set((await kv.list({ prefix }).toArray()).map(({ modRevision }) => modRevision)).size;

test('1,000 keys take 8 commands, also below a prefix and with one tag in a sharded keyspace', async (t) => {
  const node = await memoryNode(t);
  for (const kv of [node.prefix('app/'), (await shardedKeyspace(node)).prefix('{t}/')]) {
    const { written, revision } = await kv.setMany([...filled(keysOf(1_000), 'old'), ...filled(keysOf(1_000))]);
    const rows = await kv.list().toArray();
    assert.deepEqual(
      rows.map((row) => [row.keyText(), row.text(), row.version]),
      keysOf(1_000).map((key) => [key, 'v', 1]),
    );
    assert.deepEqual([written, revision, await revisionsOf(kv)], [1_000, rows.at(-1)?.modRevision, 8]);
  }
});

test('the keys of a recipe get their own revisions, also if the prefix names the recipe', async (t) => {
  const kv = (await memoryNode(t)).prefix('queue').prefix('s/q/');
  await kv.setMany(filled(keysOf(3)));
  assert.equal(await revisionsOf(kv), 3);
});

test("each key gets the ttl or the lease, and keeps its own with 'keep'", async (t) => {
  const kv = await memoryNode(t);
  const hoursOf = async (keys: string[]) =>
    (await Promise.all(keys.map((key) => kv.get(key)))).map((row) => row && Math.round((row.ttlMs ?? 0) / 3_600_000));
  await kv.setMany({ a: '', b: '' }, { ttl: '2h' });
  await kv.setMany({ b: '', c: '' }, { ttl: 'keep' });
  assert.deepEqual(await hoursOf(['a', 'b', 'c']), [2, 2, 0]);
  const lease = await kv.lease({ ttl: '1h' });
  await kv.setMany({ c: '', d: '' }, { lease });
  await kv.setMany({ a: '', d: '' });
  await lease.revoke();
  assert.deepEqual(await hoursOf(['a', 'b', 'c', 'd']), [0, 2, undefined, 0]);
});

test('at a quota it writes the keys that fit, and leaves the reserve to locks', async (t) => {
  const node = await memoryNode(t);
  for (const name of ['plain', 'leased']) {
    await node.cluster.keyspaces.create(name, { maxBytes: '32KiB' });
    const kv = node.keyspace(name);
    const options = name === 'leased' ? { lease: await kv.lease({ ttl: '1h' }) } : {};
    const error = await kv.setMany(filled(keysOf(50), 'x'.repeat(1_000)), options).catch((cause) => cause);
    const count = await kv.count();
    assert.ok(count >= 25 && count <= 32, `${count} keys of 1 kB`);
    assert.deepEqual([error.code, error.mayHaveHappened], ['NO_SPACE', true]);
    assert.match(error.message, new RegExp(`^only some keys were written \\(at least ${count} of 50\\)`));
    assert.equal(await kv.withLock('l', () => 'held'), 'held');
  }
});

test('a cache that is smaller than a command takes it, and keeps the last keys', async (t) => {
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('cache', { maxBytes: '32KiB', whenFull: 'evict-oldest' });
  const kv = node.keyspace('cache');
  assert.equal((await kv.setMany(filled(keysOf(50), 'x'.repeat(1_000)), { ttl: '1h' })).written, 50);
  const kept = (await kv.list().toArray()).map((row) => row.keyText());
  assert.ok(kept.length >= 25 && kept.length <= 32, `${kept.length} keys of 1 kB`);
  assert.deepEqual(kept, keysOf(50).slice(-kept.length));
});

test('a user needs the right to write each key, and none to read', async (t) => {
  const node = await memoryNode(t);
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  const kv = await rights.connect(await rights.addUser('ann', [{ access: 'write', prefix: 'a/' }]));
  assert.equal((await kv.setMany({ 'a/1': '', 'a/2': '' })).written, 2);
  await assert.rejects(kv.setMany({ 'a/3': '', b: '', 'a/4': '' }), {
    code: 'PERMISSION_DENIED',
    message: /^only some keys were written \(at least 2 of 3\)/,
  });
  const keys = (await node.list().toArray()).map((row) => row.keyText());
  assert.deepEqual([keys, await revisionsOf(node)], [['a/1', 'a/2', 'a/3', 'a/4'], 3]);
});

test('a watch reports each key once and in order, also if it is opened again after each batch', async (t) => {
  const kv = await memoryNode(t);
  let fromRevision = (await kv.set('before', '')).revision + 1;
  const keys = keysOf(3_000).toReversed();
  const { revision } = await kv.setMany(filled(keys, 'x'.repeat(1_000)));
  const seen: string[] = [];
  let watches = 0;
  for (; fromRevision <= revision; watches += 1) {
    for await (const batch of kv.watch({ fromRevision })) {
      seen.push(...batch.events.map((event) => event.keyText()));
      fromRevision = batch.revision + 1;
      break;
    }
  }
  assert.deepEqual([seen, watches > 1], [keys, true]);
});

test('it begins after earlier writes of its keys', async (t) => {
  const node = await memoryNode(t);
  const kv = await rightsOf(t, node.clientAddress).connect({});
  const keys = keysOf(600);
  const calls = [...keys.map((key) => kv.set(key, 'first')), kv.setMany(filled(keys, 'second'))];
  await Promise.all([...calls, kv.setMany(filled(keys.toReversed(), 'third'))]);
  const rows = await kv.list().toArray();
  assert.deepEqual(new Set(rows.map((row) => `${row.text()} ${row.version}`)), new Set(['third 3']));
});

test('while a shard splits and answers get lost, each key is written once', async (t) => {
  const { nodeOf, tap, connect } = await setUp(t, 1, { shards: 1, replicas: 1 });
  const kv = connect().keyspace('app');
  const keys = keysOf(400).map((key, at) => (at % 10 === 0 ? key : `{${at % 7}}${key}`));
  let [rounds, messages, isSplit] = [0, 0, false];
  tap.isLost = (method) => method.endsWith('Batch') && (messages += 1) % 3 === 0;
  const round = () => kv.setMany(filled(keys, String((rounds += 1))));
  await round();
  const split = nodeOf(1)
    .cluster.keyspaces.alter('app', { shards: 4 })
    .finally(() => (isSplit = true));
  // oxlint-disable-next-line no-unmodified-loop-condition -- the end of the split sets it
  while (!isSplit) await round();
  await split;
  await round();
  tap.isLost = () => false;
  const rows = await kv.getMany(keys);
  assert.deepEqual(new Set(rows.map((row) => `${row?.text()} ${row?.version}`)), new Set([`${rounds} ${rounds}`]));
  assert.ok(messages >= 3, 'an answer was lost');
});
