/** Repairs of replicas that may have writes which the others lack: whole nodes in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planRecovery } from '../../recovery/recover.js';
import { messagesOf } from '../../testing/warnings.js';
import { DiskCluster } from './testing/disk-cluster.js';
import { awaitRepair, keptFolders, KEYS, loadKept, outvote, warningOf } from './testing/kept-data-rig.js';

for (const keyspace of ['orders', 'default']) {
  test(`${keyspace}: the writes of an outvoted replica are kept, named and loaded, until a person deletes them`, async (t) => {
    const cluster = await outvote(t, keyspace);
    cluster.machine(1).start();
    await awaitRepair(cluster);
    assert.equal((await cluster.drive(cluster.node(1).keyspace(keyspace).count())).count, 1);
    const [folder = '', ...more] = await keptFolders(cluster, 1);
    assert.match(folder, keyspace === 'default' ? /^kept-node-[\d-]+$/ : /^kept-[\d-]+$/);
    assert.deepEqual([more, await keptFolders(cluster, 2), await keptFolders(cluster, 3)], [[], [], []]);
    assert.ok(!cluster.lines.some((line) => line.includes('you can delete it')));

    await cluster.machine(1).stop();
    const plan = await cluster.drive(planRecovery(['data'], cluster.machine(1).offline()));
    assert.deepEqual([plan.unreadable, plan.directories.flatMap(({ lostShards }) => lostShards)], [[], []]);
    await cluster.restart(1);
    await cluster.allReady();
    assert.match(messagesOf(await cluster.drive(cluster.node(2).cluster.health()), 'DATA_KEPT'), new RegExp(folder));
    const expected = keyspace === 'default' ? { 'kept-default': KEYS, 'kept-orders': 0 } : { 'kept-orders': KEYS };
    assert.deepEqual(await loadKept(cluster, 1), expected);

    await cluster.machine(1).disk.remove(`data/${folder}`);
    await cluster.until(() => warningOf(cluster, 1) === '', 'the end of the warning');
  });
}

test('a folder that a crash has left without a replica is not named', async (t) => {
  const cluster = await DiskCluster.of(t, { shards: 1 });
  for (const path of ['data/kept-2025-01-01', 'data/kept-2025-01-02/shards'])
    await cluster.drive(cluster.machine(1).disk.makeDir(path));
  await cluster.machine(1).stop();
  await cluster.restart(1);
  assert.equal(warningOf(cluster, 1), '');
});

test('nothing is kept of a replica that has only lost its own entries', async (t) => {
  const cluster = await DiskCluster.of(t);
  const id = ((await cluster.leader(1)) % 3) + 1;
  const older = cluster.snapshot(id);
  await cluster.write(1, 10);
  await cluster.settleAll();
  cluster.putBack(id, older);
  cluster.machine(id).start();
  await cluster.serve(5_000);
  await cluster.allReady();
  await cluster.settleAll();
  assert.ok(cluster.alarms.some((line) => line.includes('lacks entries that it once had')));
  assert.deepEqual([await keptFolders(cluster, id), warningOf(cluster, id)], [[], '']);
});

test('a node says when kept data takes the room that replicas need', async (t) => {
  const cluster = await outvote(t, 'orders', { node: { diskReserveBytes: 1 << 20 } });
  cluster.machine(1).start();
  await awaitRepair(cluster);
  const takesRoom = () => messagesOf(cluster.node(1).status(), 'KEPT_DATA_TAKES_ROOM');
  assert.equal(takesRoom(), '');
  const { disk } = cluster.machine(1);
  const { freeBytes, totalBytes } = await disk.space('data');
  disk.capacityBytes = totalBytes - freeBytes + (3 << 18);
  await cluster.until(() => takesRoom() !== '', 'the warning');
  assert.match(takesRoom(), /data, save kept-[\d-]+ with kvorum recover --save/);
});

test('a node in memory can keep nothing of an outvoted replica, and says which writes are lost', async (t) => {
  const cluster = await DiskCluster.of(t, { shards: 1, node: { storage: 'memory', dataDir: undefined } });
  const shard = cluster.shards[2] ?? assert.fail();
  const repair = async (hasLostWrites: boolean): Promise<string> => {
    const stopped = cluster.replica(1, shard) ?? assert.fail();
    stopped.guard.stopFor('test', hasLostWrites ? { hasLostWrites } : {});
    await cluster.until(() => cluster.replica(1, shard) !== stopped, 'the end of the replica');
    await cluster.settle(shard, 3);
    return messagesOf(await cluster.drive(cluster.node(2).cluster.health()), 'WRITES_LOST');
  };
  assert.equal(await repair(false), '');
  assert.match(await repair(true), /^node 1 .*: acknowledged writes to orders are lost/);
  assert.equal(warningOf(cluster, 1), '');
});
