import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PlacedCluster, type PlacedClusterOptions } from './testing/placed-cluster.js';

async function started(t: TestContext, options?: PlacedClusterOptions): Promise<PlacedCluster> {
  const cluster = new PlacedCluster(options);
  t.after(() => {
    cluster.end();
    cluster.assertNoFailures();
  });
  return cluster.start();
}

test('a new shard begins at level 4, and its first founder leads long before an election timeout', async (t) => {
  const cluster = await started(t, { node: { electionTimeoutMs: 1_000 } });
  const created = cluster.node(1).cluster.keyspaces.create('a');
  await cluster.until(() => cluster.running(2).length > 0, 'a founder');
  const foundedMs = cluster.clock.nowMs();
  const leader = await cluster.leader(2);
  assert.ok(cluster.clock.nowMs() - foundedMs < 100);
  await cluster.drive(created);
  await cluster.settle(2, 3);
  const { keyspaces, shards } = cluster.registry(1).local().placement;
  assert.equal(leader, shards.get(2)?.founders[0]);
  const { featureLevel, historyId } = cluster.replica(1, 2)?.machine ?? {};
  assert.deepEqual([featureLevel, historyId], [4, keyspaces.get('a')?.id]);
  assert.deepEqual(
    cluster.lines.filter((line) => line.includes('snapshot')),
    [],
  );
});

test('replicas leave and return with all keys, also across restarts; a dropped keyspace leaves no files', async (t) => {
  const cluster = await started(t);
  const shard = await cluster.create('a', 3);
  for (const round of [1, 2]) {
    await cluster.fill(shard, 100);
    await cluster.alter('a', 1);
    await cluster.settle(shard, 1);
    assert.deepEqual(await cluster.storing(shard), cluster.running(shard));
    await cluster.fill(shard, 100);
    if (round === 2) {
      for (const machine of cluster.machines) machine.cut();
      await cluster.start();
      await cluster.settle(shard, 1);
    }
    await cluster.alter('a', 3);
    await cluster.settle(shard, 3);
    assert.deepEqual(cluster.keyCounts(shard), Array(3).fill(200 * round));
  }
  await cluster.drive(cluster.node(1).cluster.keyspaces.drop('a'));
  await cluster.settle(shard, 0);
  assert.deepEqual(await cluster.storing(shard), []);
});
