/** Calls for a shard without a quorum must leave the gate's room to those of other shards. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { executeOf, gateOf, type KvorumNode } from '../node/kvorum-node.js';
import { operations } from '../service/operations/operations.js';
import { bytes, ShardedRig } from './testing/sharded-rig.js';

/** How many operations count right after a put has started. */
function countedWithPut(node: KvorumNode, keyspace: string): number {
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
