/** A history that grows faster than a disk has room for: whole nodes in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { DEFAULT_SHARD } from '../../registry/placement.js';
import { infoOf } from '../server.js';
import { PlacedCluster } from '../replicas/testing/placed-cluster.js';

const MIB = 1 << 20;
const [price, state] = [Buffer.from('price'), Buffer.from('state')];

/**
 * For 40 s, a client of etcd overwrites 500 kB a second in `default`. The keyspace `shop` takes small writes beside it.
 * @param roomBytes above the reserve, on the disks of the leader of `default` and of its followers
 */
async function overwrite(t: TestContext, roomBytes: Record<'leader' | 'followers', number>) {
  const log = { walSegmentBytes: MIB, logRetainBytes: MIB, logRetainBytesNode: 2 * MIB };
  const times = { heartbeatMs: 250, electionTimeoutMs: 2_000 };
  const cluster = await PlacedCluster.of(t, { node: { ...log, ...times, diskReserveBytes: 16 * MIB } });
  await cluster.create('shop', 3);
  await cluster.drive(cluster.node(1).cluster.changeSettings({ historyBytes: '1MiB' }));
  const leader = await cluster.leader(DEFAULT_SHARD);
  const machineOf = (id: number) => cluster.replica(id, DEFAULT_SHARD)?.machine;
  for (const id of cluster.ids) {
    const { disk } = cluster.machine(id);
    disk.capacityBytes = disk.usedBytes + 16 * MIB + roomBytes[id === leader ? 'leader' : 'followers'];
    // The stores of these machines take no room by themselves.
    disk.bytesBeside = () => machineOf(id)?.sizes.historyBytes ?? 0;
  }
  const [shop, kv] = [cluster.node(1).keyspace('shop'), cluster.node(leader).keyspace('default')];
  const { revision } = await cluster.drive(shop.put(price, Buffer.from('right')));
  for (let second = 0; second < 40; second += 1) {
    infoOf(cluster.node(leader)).noteEtcdCall?.();
    await cluster.drive(Promise.all([kv.put(state, new Uint8Array(500_000)), shop.put(price, Buffer.from('wrong'))]));
    await cluster.pass(1_000);
    for (const { disk } of cluster.machines) assert.ok(disk.freeBytes > 16 * MIB, `a disk is full after ${second} s`);
  }
  const { kv: old } = await cluster.drive(shop.get(price, { revision }));
  assert.equal(Buffer.from(old?.value ?? []).toString(), 'right');
  return { hasAllHistory: machineOf(leader)?.compactRevision === 0 };
}

for (const [name, leader, followers, hasAllHistory] of [
  ['goes before it fills the disks', 16, 16, false],
  ['goes before it fills the disks of the followers', 100, 16, false],
  ['stays if it fits', 48, 48, true],
] as const) {
  test(`the history of a client of etcd ${name}, and another keyspace keeps its writes and its history`, async (t) =>
    assert.deepEqual(await overwrite(t, { leader: leader * MIB, followers: followers * MIB }), { hasAllHistory }));
}
