/** The memory of a deleted replica counts as free at once, so no task of the node may keep it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { PlacedCluster } from './testing/placed-cluster.js';

const INTERVAL_MS = 60_000;

/** Outside the test, whose temporary values would keep the replica. */
function weakMachineOf(cluster: PlacedCluster, shard: number): WeakRef<object> {
  return new WeakRef(cluster.replica(1, shard)?.machine ?? assert.fail('the shard has no replica'));
}

test('a dropped replica is freed, also while the tasks that have visited it wait for their next round', async (t) => {
  setFlagsFromString('--expose-gc');
  const savePace = { lookMs: INTERVAL_MS, keysMin: 100, partBytes: 1024, pauseMs: 5 };
  const cluster = await PlacedCluster.of(t, {
    nodes: 1,
    node: { storeCheckIntervalMs: INTERVAL_MS },
    deps: () => ({ savePace }),
  });
  const shard = await cluster.create('a', 1);
  await cluster.fill(shard, 100);
  const machine = weakMachineOf(cluster, shard);
  await cluster.pass(INTERVAL_MS + 5_000);
  assert.ok(cluster.lines.some((line) => line.includes('background check of the stores finished')));
  await cluster.drive(cluster.node(1).cluster.keyspaces.drop('a'));
  await cluster.pass(5_000);
  await nextTurn();
  runInNewContext('gc()');
  assert.ok(machine.deref() === undefined, 'the keys of the replica are still in memory');
});
