import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlacedCluster } from './replicas/testing/placed-cluster.js';

test('a shard without a majority does not keep a node from being ready', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 2);
  const [lost = 0, back = 0] = cluster.running(shard);
  for (const id of [lost, back]) cluster.machine(id).cut();
  await cluster.restart(back);
  await cluster.until(() => cluster.node(back).status().isReady, 'the node');
  assert.deepEqual([cluster.running(shard), cluster.replica(back, shard)?.leader], [[back], undefined]);
});
