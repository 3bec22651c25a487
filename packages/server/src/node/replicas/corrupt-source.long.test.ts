import assert from 'node:assert/strict';
import { test } from 'node:test';
import { misreadPut } from '../../testing/misread.js';
import { PlacedCluster } from './testing/placed-cluster.js';

test('the copy of a corrupt leader gets no vote, and the right replicas win', async (t) => {
  let wrong = { nodeId: 0, shard: 0 };
  const deps = (nodeId: number) => ({
    misread: (shard: number, entry: Uint8Array) =>
      (nodeId === wrong.nodeId && shard === wrong.shard ? misreadPut(entry, 1) : undefined) ?? entry,
  });
  const cluster = await PlacedCluster.of(t, { nodes: 4, deps });
  const shard = await cluster.create('orders', 3);
  const leader = await cluster.leader(shard);
  const [away = 0, right = 0] = cluster.running(shard).filter((id) => id !== leader);
  wrong = { nodeId: leader, shard };
  await cluster.fill(shard, 1);
  await cluster.pass(100);
  wrong = { nodeId: 0, shard: 0 };
  const rightHash = cluster.replica(right, shard)?.machine?.contentHash;

  cluster.machine(away).kill();
  await cluster.alter('orders', 4, leader);
  await cluster.until(() => cluster.running(shard).length === 3, 'the copy');
  await cluster.pass(2_000);
  assert.equal(cluster.replica(right, shard)?.raw.confState().learners.length, 1);

  await cluster.restart(away);
  await cluster.settle(shard, 4);
  assert.deepEqual(cluster.replica(leader, shard)?.machine?.contentHash, rightHash);
});
