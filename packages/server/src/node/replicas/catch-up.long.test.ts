import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlacedCluster } from './testing/placed-cluster.js';

test('after a restart, a node is ready only when its replicas have caught up', async (t) => {
  const cluster = await PlacedCluster.of(t, { node: { snapshotBytesPerSecond: 1 << 20 } });
  const shard = await cluster.create('a', 3);
  cluster.machine(3).cut();
  await cluster.pass(1_000);
  for (let round = 0; round < 4; round += 1) await cluster.fill(shard, 50, 10_000);
  await cluster.pass(1_000);
  await cluster.restart(3);
  assert.ok(
    cluster
      .node(3)
      .status()
      .warnings.includes(
        "1 replica of a keyspace is still catching up after this node's start; wait before you stop another node",
      ),
  );
  await cluster.until(() => cluster.node(3).status().isReady, 'node 3');
  assert.equal(cluster.replica(3, shard)?.machine?.keyCount, 200);
});

test('a shard without a majority does not keep a node from being ready', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 2);
  const [lost = 0, back = 0] = cluster.running(shard);
  for (const id of [lost, back]) cluster.machine(id).cut();
  await cluster.restart(back);
  await cluster.until(() => cluster.node(back).status().isReady, 'the node');
  assert.deepEqual([cluster.running(shard), cluster.replica(back, shard)?.leader], [[back], undefined]);
});
