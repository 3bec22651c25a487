/** Further cases of `mirror.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { entries, MIRROR_WAIT, setUp } from '../testing/mirror-rig.js';

for (const keyspace of ['default', 'sharded']) {
  test(`${keyspace}: a transaction that comes in several messages is shown at once`, async (t) => {
    const { kv, reader, link } = await setUp(t, keyspace);
    await kv.setMany(entries('{a}', 12_000));
    const mirror = await reader.mirror('');
    const sizes: number[] = [];
    link.onMessage = () => sizes.push(mirror.size);
    await kv.txn().deletePrefix('{a}').commit();
    await waitFor(() => mirror.size === 0, 'an empty mirror', MIRROR_WAIT);
    assert.ok(sizes.length > 1);
    assert.deepEqual(
      sizes.filter((size) => size % 12_000 !== 0),
      [],
    );
  });

  test(`${keyspace}: on three nodes, writers see their writes, and without a quorum the mirror is cut off`, async (t) => {
    const { cluster, kv, reader, link } = await setUp(t, keyspace, 3);
    const mirror = await reader.mirror('a');
    const { lists } = link;
    const write = async (key: string): Promise<void> => {
      for (let round = 0; round <= 30; round += 1) {
        const value = round % 2 === 0 ? String(round) : undefined;
        await Promise.all([value === undefined ? kv.delete(key) : kv.set(key, value), kv.set(`b${round}`, '')]);
        await mirror.sync();
        assert.equal(mirror.get(key)?.text(), value);
      }
    };
    await Promise.all(['a1', 'a2', 'a3'].map(write));
    assert.equal(link.lists, lists);
    await Promise.all([cluster.stop(2), cluster.stop(3)]);
    await waitFor(() => mirror.isCutOff, 'the mirror to be cut off', MIRROR_WAIT);
    await assert.rejects(mirror.sync({ timeoutMs: 100 }), { code: 'TIMEOUT', message: /did not catch up/ });
    assert.equal(mirror.get('a1')?.text(), '30');
  });
}

test('a mirror waits at the limit of watches without a new list', async (t) => {
  const { kv, reader, link } = await setUp(t, 'default');
  const mirror = await reader.mirror('');
  link.refusals = 9;
  await mirror.sync({ timeoutMs: 30_000 });
  await kv.set('a', '1');
  await waitFor(() => mirror.size === 1, 'one key', MIRROR_WAIT);
  assert.deepEqual([link.lists, link.refusals], [1, -1]);
});

test('a mirror follows splits without a new list', async (t) => {
  const { node, kv, reader, link } = await setUp(t, 'sharded');
  const [idle, mirror] = [await reader.mirror(''), await reader.mirror('')];
  await node.cluster.keyspaces.alter('sharded', { shards: 8 });
  for (let shards = 0, count = 1; shards < 8; count += 1) {
    shards = (await node.cluster.keyspaces.describe('sharded')).shards.length;
    await kv.set(`k${count}`, 'x');
    await mirror.sync();
    assert.equal(mirror.size, count);
  }
  await waitFor(() => idle.size === mirror.size, 'mirrors of equal size', MIRROR_WAIT);
  assert.equal(link.lists, 2);
});
