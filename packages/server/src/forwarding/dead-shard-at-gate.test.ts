/** Calls for a shard without a quorum must leave the gate's room to those of other shards. Those for a slow one must not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { executeOf, gateOf, type Server } from '../node/server.js';
import { operations } from '../service/operations/operations.js';
import { bytes, ShardedRig } from './testing/sharded-rig.js';

/** How many operations count right after a put has started. */
function countedWithPut(node: Server, keyspace: string): number {
  const place = gateOf(node).enter('client', 1, 0, undefined);
  const call = { keyspace, caller: 'local', timeoutMs: 5_000, place } as const;
  const end = () => place.end(false);
  executeOf(node)(operations.put, { key: bytes('k'), value: bytes(''), options: {} }, call).then(end, end);
  return place.operations;
}

test('a write counts while its shard answers, and not while it has no quorum', async (t) => {
  const rig = await ShardedRig.open(t, 3, 3, 2);
  const node = rig.node(1);
  const counted = () => ['default', 's'].map((keyspace) => countedWithPut(node, keyspace));
  assert.deepEqual(counted(), [1, 1]);
  await rig.pass(1_500);
  assert.deepEqual(counted(), [1, 1]);
  await rig.pass(100);
  for (const id of [2, 3]) rig.cutLink(1, id);
  counted();
  await rig.pass(1_100);
  assert.deepEqual(counted(), [0, 0]);
  rig.network.heal();
  for (const keyspace of ['default', 's']) await rig.drive(rig.kv(1, keyspace).put(bytes('k'), bytes('')));
  assert.deepEqual(counted(), [1, 1]);
});

test('a write counts while its shard is only slow, on nodes with and without a replica', async (t) => {
  const rig = await ShardedRig.open(t, 4, 3, 1);
  const counted = (ids: readonly number[]) => ids.map((id) => countedWithPut(rig.node(id), 's'));
  const [holders = []] = await rig.replicas();
  const outsider = rig.ids.find((id) => !holders.includes(id)) ?? assert.fail();
  const releases = rig.ids.map((id) => rig.machine(id).disk.faults.stall({ operation: 'append' }));
  counted(rig.ids);
  await rig.pass(1_100);
  assert.deepEqual(counted(rig.ids), [1, 1, 1, 1]);
  for (const id of holders.slice(1)) rig.machine(id).kill();
  for (const release of releases) release();
  await rig.pass(1_100);
  assert.deepEqual(counted([outsider, ...holders.slice(0, 1)]), [0, 0]);
});

test('a read that has waited 200 ms at the gate gives its replica 3 s instead of 1 s, and fails without a stack', async (t) => {
  const rig = await ShardedRig.open(t, 3, 3, 1);
  const node = rig.node(1);
  for (const id of [2, 3]) rig.cutLink(1, id);
  const reads = [199, 200].map((waitedMs) => {
    const place = Object.assign(gateOf(node).enter('client', 1, 0, undefined), { waitedMs });
    const call = { keyspace: 's', caller: 'local', timeoutMs: 7_000, place } as const;
    const read = executeOf(node)(operations.get, { key: bytes('k'), options: {} }, call);
    return { place, failed: assert.rejects(read, { stack: /^KvorumError: no replica [^\n]*$/ }) };
  });
  // The second attempt finds no quorum, and stops counting.
  const counted = () => reads.map(({ place }) => place.operations);
  await rig.pass(2_800);
  assert.deepEqual(counted(), [0, 1]);
  await rig.pass(400);
  assert.deepEqual(counted(), [0, 0]);
  await rig.drive(Promise.all(reads.map(({ failed }) => failed)));
});

test('a write does not count if the voters can be reached, but not by each other', async (t) => {
  const rig = await ShardedRig.open(t, 4, 3, 1);
  const [holders = []] = await rig.replicas();
  const outsider = rig.node(rig.ids.find((id) => !holders.includes(id)) ?? assert.fail());
  for (const from of holders) for (const to of holders) if (from < to) rig.cutLink(from, to);
  await rig.pass(3_000);
  countedWithPut(outsider, 's');
  await rig.pass(1_100);
  assert.equal(countedWithPut(outsider, 's'), 0);
});

test('a read that has waited at the gate keeps half of its time for another replica', async (t) => {
  const rig = await ShardedRig.open(t, 3, 3, 1);
  const node = rig.node(1);
  for (const id of [2, 3]) rig.cutLink(1, id);
  const place = Object.assign(gateOf(node).enter('client', 1, 0, undefined), { waitedMs: 200 });
  const call = { keyspace: 's', caller: 'local', timeoutMs: 2_600, place } as const;
  const failed = assert.rejects(executeOf(node)(operations.get, { key: bytes('k'), options: {} }, call), /no replica/);
  await rig.pass(1_200);
  assert.equal(place.operations, 1);
  await rig.pass(300);
  assert.equal(place.operations, 0);
  await rig.drive(failed);
});
