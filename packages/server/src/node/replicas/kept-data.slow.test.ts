/** Further cases of `kept-data.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failpoint } from '../../env/failpoints.js';
import { hasWarning } from '../../env/warnings.js';
import { misreadPut } from '../../testing/misread.js';
import { DiskCluster } from './testing/disk-cluster.js';
import { awaitRepair, keptFolders, KEYS, loadKept, outvote, warningOf } from './testing/kept-data-rig.js';

const points: readonly (readonly [Failpoint, number])[] = [
  // The first time is the mark, the second the log.
  ['corruptAfterDirSync', 1],
  ['corruptBeforeSync', 2],
  ['corruptBeforeDirSync', 2],
  ['replicaBeforeTombstone', 1],
  ['replicaAfterTombstone', 1],
  ['identityBeforeRename', 1],
  ['identityBeforeRename', 2],
  ['moveBeforeRename', 1],
  ['moveBeforeSync', 1],
  ['moveAfterSync', 1],
];

test('a power failure at any step of setting a replica aside loses none of its writes', async (t) => {
  let armed: { readonly point: Failpoint; left: number } | undefined;
  const cluster = await outvote(t, 'orders', {
    onHit: (machine, name) => {
      if (name !== armed?.point || machine.host !== 'node-1') return;
      armed.left -= 1;
      if (armed.left > 0) return;
      armed = undefined;
      machine.cut();
    },
  });
  const disks = cluster.ids.map((id) => cluster.snapshot(id));
  for (const [point, left] of points) {
    for (const [at, disk] of disks.entries()) cluster.putBack(at + 1, cluster.snapshotOf(disk));
    armed = { point, left };
    for (const id of [2, 3]) await cluster.restart(id);
    await cluster.led();
    cluster.machine(1).start();
    await cluster.until(() => armed === undefined, point);
    cluster.machine(1).start();
    await awaitRepair(cluster);
    assert.deepEqual(await loadKept(cluster, 1), { 'kept-orders': KEYS }, point);
  }
});

test('a disk that fills while a replica is set aside only delays that, also over a restart', async (t) => {
  let isFilled = false;
  const cluster = await outvote(t, 'orders', {
    onHit: ({ host, disk }, name) => {
      if (isFilled || name !== 'replicaAfterTombstone' || host !== 'node-1') return;
      disk.capacityBytes = 1;
      isFilled = true;
    },
  });
  const machine = cluster.machine(1);
  for (let starts = 0; starts < 2; starts += 1) {
    machine.start();
    await cluster.pass(8_000);
    assert.ok(isFilled);
    assert.equal(machine.life?.failure, undefined);
    if (starts === 0) machine.kill();
  }
  machine.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await awaitRepair(cluster);
  assert.deepEqual(await loadKept(cluster, 1), { 'kept-orders': KEYS });
});

test('a replica that a comparison stops is set aside, each time in a folder of its own', async (t) => {
  let target = -1;
  const misread = (shard: number, entry: Uint8Array): Uint8Array => {
    const changed = shard === target ? misreadPut(entry, 1) : undefined;
    if (changed !== undefined) target = -1;
    return changed ?? entry;
  };
  const deps = (id: number) => ({ comparison: { entries: 5, ms: 200 }, ...(id === 1 && { misread }) });
  const cluster = await DiskCluster.of(t, { shards: 1, deps });
  for (const count of [1, 2]) {
    target = cluster.shards[2] ?? assert.fail();
    await cluster.write(2, 10);
    await cluster.until(() => warningOf(cluster, 1).split('--save').length === count + 1, 'the warning');
    await cluster.settleAll();
    assert.equal((await keptFolders(cluster, 1)).length, count);
  }
  assert.match(warningOf(cluster, 1), /replicas of orders/);
});

for (const keyspace of ['orders', 'default']) {
  test(`${keyspace}: health says so if the disk has no room for the new copy beside the kept one`, async (t) => {
    const cluster = await outvote(t, keyspace, { node: { diskReserveBytes: 16 << 20 } });
    const value = new Uint8Array(1 << 18);
    for (let n = 0; n < 24; n += 1)
      await cluster.drive(
        cluster
          .node(2)
          .keyspace(keyspace)
          .put(Buffer.from(`${n}`), value),
      );
    await cluster.serve(3_000);
    const machine = cluster.machine(1);
    machine.start();
    const { freeBytes, totalBytes } = await machine.disk.space('data');
    machine.disk.capacityBytes = totalBytes - freeBytes + (19 << 20);
    const takesRoom = async () =>
      hasWarning(await cluster.drive(cluster.node(2).cluster.health()), 'KEPT_DATA_TAKES_ROOM');
    for (let round = 0; !(await takesRoom()); round += 1) {
      assert.ok(round < 40, (await cluster.drive(cluster.node(2).cluster.health())).warnings.join('\n'));
      await cluster.serve(500);
    }
    machine.disk.capacityBytes = Number.POSITIVE_INFINITY;
    await awaitRepair(cluster);
    assert.equal(await takesRoom(), false);
  });
}
