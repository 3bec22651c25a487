import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Failpoint, failpoints } from '../../env/failpoints.js';
import type { Machine } from '../../testing/machines/machine.js';
import { PlacedCluster } from './testing/placed-cluster.js';

const own = failpoints.filter((name) => name.startsWith('replica'));
const ofDeletion = own.filter((name) => /Tombstone|Unlink|Remove/.test(name));
const ofStore: Failpoint[] = ['currentBeforeRename', 'generationAfterCreate'];
const ofBeginning = [...own.filter((name) => !ofDeletion.includes(name)), ...ofStore];

test('a power failure at any step of founding, deleting or copying a replica is made good after the start', async (t) => {
  let armed: Failpoint | undefined;
  const onHit = (machine: Machine, name: Failpoint): void => {
    // Node 1 takes the commands of the test.
    if (name !== armed || machine.host === 'node-1') return;
    armed = undefined;
    machine.cut();
  };
  const cluster = await PlacedCluster.of(t, { onHit });
  const { keyspaces } = cluster.node(1).cluster;
  const cutAt = async (point: Failpoint, change: Promise<unknown>): Promise<void> => {
    // If the leader loses its power, the change has happened, but its answer may be an error.
    const ended = Promise.allSettled([change]);
    armed = point;
    await cluster.until(() => armed === undefined, point);
    await cluster.restart(cluster.machines.findIndex(({ life }) => life === undefined) + 1);
    await cluster.drive(ended);
  };
  const check = async (shard: number, replicas: number, keys: number, point: Failpoint): Promise<void> => {
    await cluster.settle(shard, replicas);
    await cluster.pass(300);
    assert.deepEqual(cluster.keyCounts(shard), Array(replicas).fill(keys), point);
    assert.deepEqual(await cluster.storing(shard), cluster.running(shard), point);
  };
  const copying: Failpoint[] = ['snapshotAfterCommit', ...ofBeginning];
  const founding: Failpoint[] = ['formatBeforeDirSync', ...ofBeginning];
  for (const [round, point] of founding.entries()) {
    const shard = cluster.registry(1).local().placement.nextShardId;
    await cutAt(point, keyspaces.create('a'));
    await check(shard, 3, 0, point);
    await cluster.fill(shard, 20);
    const deleting = ofDeletion[round % ofDeletion.length] ?? assert.fail();
    await cutAt(deleting, keyspaces.alter('a', { replicas: 1 }));
    await check(shard, 1, 20, deleting);
    const copy = copying[round] ?? assert.fail();
    await cutAt(copy, keyspaces.alter('a', { replicas: 3 }));
    await check(shard, 3, 20, copy);
    await cutAt(deleting, keyspaces.drop('a'));
    await check(shard, 0, 0, deleting);
  }
});
