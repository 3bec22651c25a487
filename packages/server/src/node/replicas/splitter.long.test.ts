import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlacedCluster } from './testing/placed-cluster.js';

test('a shard splits twice, and its children have all keys after a power failure', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const parent = await cluster.create('s', 3, { shards: 1 });
  await cluster.fill(parent, 2_500);
  const shards = await cluster.split('s', 4);
  for (const id of cluster.ids) cluster.machine(id).cut();
  await cluster.start();
  for (const shard of shards) await cluster.settle(shard, 3);
  assert.equal(
    shards.reduce((sum, shard) => sum + (cluster.keyCounts(shard)[0] ?? 0), 0),
    2_500,
  );
  assert.deepEqual(await cluster.storing(parent), []);
});
