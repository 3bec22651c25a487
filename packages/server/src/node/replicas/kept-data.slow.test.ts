/** Repairs of replicas that may have writes which the others lack: whole nodes in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Failpoint } from '../../env/failpoints.js';
import { hasWarning } from '../../env/warnings.js';
import { planRecovery, saveRecoverable } from '../../recovery/recover.js';
import { readSaved } from '../../recovery/saved-keyspaces.js';
import { misreadPut } from '../../testing/misread.js';
import { messagesOf } from '../../testing/warnings.js';
import { DiskCluster, type DiskClusterOptions } from './testing/disk-cluster.js';

/** Nothing is flushed, so all writes are only in the log. */
const neverFlush = { flushPolicy: { rows: 1e6, bytes: 1 << 30, ageMsMax: 1e9 } };
const KEYS = 20;

async function keptFolders(cluster: DiskCluster, id: number): Promise<readonly string[]> {
  return (await cluster.machine(id).disk.list('data')).filter((name) => name.startsWith('kept-'));
}

function warningOf(cluster: DiskCluster, id: number): string {
  const node = cluster.machine(id).life?.node;
  return node === undefined ? '' : messagesOf(node.status(), 'DATA_KEPT');
}

/** Node 1 is stopped, and alone has `KEYS` keys of the keyspace. The others have gone on without them. */
async function outvote(t: TestContext, keyspace: string, options: DiskClusterOptions = {}): Promise<DiskCluster> {
  const cluster = await DiskCluster.of(t, { shards: 1, deps: () => neverFlush, ...options });
  // No election while node 2 is away, so only this keyspace gets entries.
  for (const shard of cluster.shards) {
    const leader = await cluster.leader(shard);
    if (leader !== 1) await cluster.drive(cluster.loop(leader).requests(shard).transferLeader(1, 2_000));
  }
  await cluster.settleAll();
  const older = cluster.snapshot(3);
  cluster.machine(2).kill();
  const put = (id: number, key: string) =>
    cluster.drive(cluster.node(id).keyspace(keyspace).put(Buffer.from(key), Buffer.from(key)));
  for (let n = 0; n < KEYS; n += 1) await put(1, `lost-${n}`);
  // A stop would flush.
  await cluster.pass(100);
  await put(1, 'lost-0');
  cluster.machine(1).kill();
  cluster.putBack(3, older);
  for (const id of [2, 3]) await cluster.restart(id);
  await cluster.led();
  for (let n = 0; n < 2 * KEYS; n += 1) await put(2, 'later');
  return cluster;
}

/** Takes the way that the warning names. Resolves with the number of keys in each keyspace that it gives. */
async function loadKept(cluster: DiskCluster, id: number): Promise<Readonly<Record<string, number>>> {
  const machine = cluster.machine(id);
  const [, folder] = /--save FILE --data-dir \S*\/(data\/kept-[\w-]+)\./.exec(warningOf(cluster, id)) ?? [];
  assert.ok(folder !== undefined, warningOf(cluster, id));
  await cluster.drive(saveRecoverable({ dataDirs: [folder], file: 'saved' }, machine.beside()));
  const counts: Record<string, number> = {};
  for (const { name } of (await readSaved(machine.disk, 'saved')).keyspaces) {
    async function* file(): AsyncGenerator<Uint8Array> {
      yield await machine.disk.readFile('saved');
    }
    await cluster.drive(cluster.node(id).restoreKeyspace(name, file()));
    const isActive = () => cluster.registry(id).local().placement.keyspaces.get(name)?.state === 'active';
    await cluster.until(isActive, name);
    counts[name] = (await cluster.drive(cluster.node(id).keyspace(name).count())).count;
  }
  return counts;
}

async function awaitRepair(cluster: DiskCluster): Promise<void> {
  for (let round = 0; !warningOf(cluster, 1).includes('--save'); round += 1) {
    assert.ok(round < 100, `no warning: ${cluster.alarms.join('\n')}`);
    await cluster.serve(100);
  }
  await cluster.allReady();
  await cluster.settleAll();
}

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

test('a folder that a crash has left without a replica is not named', async (t) => {
  const cluster = await DiskCluster.of(t, { shards: 1 });
  for (const path of ['data/kept-2025-01-01', 'data/kept-2025-01-02/shards'])
    await cluster.drive(cluster.machine(1).disk.makeDir(path));
  await cluster.machine(1).stop();
  await cluster.restart(1);
  assert.equal(warningOf(cluster, 1), '');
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
