/** What a node tells clients about the shards of a keyspace, and what that costs, in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { executeOf } from '../node/server.js';
import { awaitShards } from '../node/replicas/testing/split-keyspace.js';
import { operations } from '../service/operations/operations.js';
import { hostOf } from '../testing/machines/world.js';
import { ForwardClient } from './forward-client.js';
import { ShardedRig } from './testing/sharded-rig.js';

const NODES = 5;
const SHARDS = 16;

/** All questions go to node 1. `far` is a shard of which it has no replica. */
async function setUp(t: TestContext) {
  const rig = await ShardedRig.open(t, NODES, 3, SHARDS);
  const calls = t.mock.method(ForwardClient.prototype, 'call');
  const call = { keyspace: 's', caller: 'local', timeoutMs: undefined } as const;
  const ask = async () => (await executeOf(rig.node(1))(operations.findKeyspace, {}, call)) ?? assert.fail('no view');
  const describe = async (requestsMax = NODES - 1) => {
    calls.mock.resetCalls();
    const { historyId, shards = [] } = await rig.drive(ask());
    assert.ok(calls.mock.callCount() <= requestsMax, `${calls.mock.callCount()} requests`);
    return { historyId, shards, leaderOf: (shard: number) => shards.find(({ id }) => id === shard)?.leader };
  };
  const { shards } = await describe();
  const far = shards.find(({ voters }) => !voters.includes(1)) ?? assert.fail('node 1 has all shards');
  const leader = far.leader ?? assert.fail('no leader');
  const followers = far.voters.filter((id) => id !== leader);
  const leaderAt = (nodeId: number) => rig.loop(nodeId).shard(far.id)?.leader;
  return { rig, calls, ask, describe, shards, far, leader, followers, leaderAt };
}

test('a crowd of clients shares a few requests, and learns every leader', async (t) => {
  const { rig, calls, ask, shards } = await setUp(t);
  for (const { id, leader = 0 } of shards) assert.equal(rig.loop(leader).shard(id)?.isLeader, true);
  calls.mock.resetCalls();
  for (const view of await rig.drive(Promise.all(Array.from({ length: 30 }, ask))))
    assert.deepEqual(view.shards, shards);
  assert.ok(calls.mock.callCount() <= 2, `${calls.mock.callCount()} requests`);
});

test('the first answer after a handover has the new leader', async (t) => {
  const { rig, describe, far, leader, followers, leaderAt } = await setUp(t);
  const [next = 0] = followers;
  await rig.drive(rig.loop(leader).requests(far.id).transferLeader(next, 2_000));
  await rig.until(() => far.voters.every((id) => leaderAt(id) === next), 'the handover');
  assert.equal((await describe()).leaderOf(far.id), next);
});

test('the first answer after a crash and its election has the new leader', async (t) => {
  const { rig, describe, far, leader, followers, leaderAt } = await setUp(t);
  rig.machine(leader).kill();
  await describe();
  await rig.until(() => followers.every((id) => followers.includes(leaderAt(id) ?? 0)), 'the election');
  assert.equal((await describe()).leaderOf(far.id), leaderAt(followers[0] ?? 0));
});

test('the first answer after a split has the children, and that after a new creation the new keyspace', async (t) => {
  const { rig, describe } = await setUp(t);
  const { keyspaces } = rig.node(1).cluster;
  await rig.drive(keyspaces.alter('s', { shards: 2 * SHARDS }));
  const children = await awaitShards(rig, 's', 2 * SHARDS);
  const split = await describe();
  assert.deepEqual(
    split.shards.filter(({ leader }) => leader !== undefined).map(({ id }) => id),
    children,
  );

  await rig.drive(keyspaces.drop('s'));
  await assert.rejects(describe(), { code: 'KEYSPACE_NOT_FOUND' });
  await rig.drive(keyspaces.create('s', { shards: 4 }));
  const created = await describe();
  assert.notEqual(created.historyId, split.historyId);
  assert.equal(created.shards.filter(({ id, leader }) => leader !== undefined && !children.includes(id)).length, 4);
});

test('a node that does not answer hides no leader', async (t) => {
  const { rig, describe, shards } = await setUp(t);
  for (const id of rig.ids.slice(1)) {
    rig.network.cut(hostOf(id), hostOf(1));
    const { leaderOf } = await describe();
    for (const shard of shards.filter(({ voters }) => !voters.includes(1)))
      assert.equal(leaderOf(shard.id), shard.leader);
    rig.network.heal();
    await rig.pass(1_000);
  }
});

test('a count whose caller has left goes to no further replica or shard', async (t) => {
  const { rig, calls } = await setUp(t);
  for (const prefix of ['{a}', '{b}', '{c}', 'all slots']) {
    for (const isGone of [false, true]) {
      calls.mock.resetCalls();
      const receiver = { transfers: undefined, room: undefined, isGone };
      const call = { keyspace: 's', caller: 'local', timeoutMs: 5_000, receiver } as const;
      const counted = rig.drive(executeOf(rig.node(1))(operations.count, { prefix: Buffer.from(prefix) }, call));
      if (isGone) await assert.rejects(counted, { code: 'TIMEOUT', message: /its caller has left/ });
      else assert.equal((await counted).count, 0);
    }
    assert.equal(calls.mock.callCount(), 0);
  }
});
