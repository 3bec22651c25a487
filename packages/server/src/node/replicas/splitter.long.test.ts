import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as command from '@kvorum/core/kv/command.js';
import { encodeRevisionKey } from '@kvorum/core/kv/revision.js';
import { bytes } from '../../forwarding/testing/sharded-rig.js';
import type { Replica } from '../../shard/replica.js';
import { CHILDREN, KEYS, open, PARENT } from './testing/splitter-rig.js';

test('a silent voter and a change of members cancel the copy, and compaction resumes', async (t) => {
  const { cluster, follower, alter, copy, propose, replica, row, expectCancelled, expectSplit } = await open(t);
  const allowSeal = await copy();
  await cluster.drive(propose(command.encodeCompact(KEYS)));
  await cluster.pass(100);
  assert.equal(replica().machine?.isCompacting, true);
  cluster.machine(follower).cut();
  await expectCancelled();
  assert.equal(replica().machine?.isCompacting, false);
  await cluster.restart(follower);
  await cluster.until(() => row()?.split?.waitsFor.length === 0, 'the second copy');
  await alter({ replicas: 2 });
  await expectCancelled();
  allowSeal();
  await expectSplit(KEYS, 2);
});

test('a seal that comes after the copy was cancelled still splits, and the parent waits for a founder', async (t) => {
  const { cluster, leader, follower, copy, replica, row, expectCancelled, expectSplit } = await open(t);
  const allowSeal = await copy();
  cluster.machine(follower).cut();
  await expectCancelled();
  allowSeal();
  replica().split(CHILDREN);
  await cluster.until(() => String(row()?.split?.waitsFor) === String(follower), 'two founders');
  assert.equal((await cluster.drive(cluster.propose(leader, CHILDREN[0]))).kind, 'outcome');
  await cluster.restart(follower);
  await expectSplit(KEYS + 1);
});

for (const isSealed of [false, true])
  test(`a drop ${isSealed ? 'at' : 'before'} the seal leaves nothing`, async (t) => {
    const { cluster, keyspaces, copy, replica } = await open(t, { nodes: 1 });
    const allowSeal = await copy();
    if (isSealed) allowSeal();
    replica().split(CHILDREN);
    const children: Replica[] = [];
    cluster.loop(1).onAdded((child) => children.push(child));
    await cluster.drive(keyspaces.drop('s'));
    await cluster.settle(PARENT, 0);
    for (const shard of [PARENT, ...CHILDREN]) assert.deepEqual(await cluster.storing(shard), []);
    assert.deepEqual(
      children.map(({ machine }) => machine?.isSealed),
      isSealed ? [true, true] : [],
    );
    assert.deepEqual(cluster.registry(1).local().placement.ended, [[2, 5]]);
  });

test('a split gives up its copy before the disk is full, and waits for space', async (t) => {
  const diskReserveBytes = 8 << 20;
  const { cluster, copy, row, expectCancelled, expectSplit } = await open(t, { nodes: 1, node: { diskReserveBytes } });
  const allowSeal = await copy();
  cluster.machine(1).disk.capacityBytes = 1.2 * diskReserveBytes;
  await expectCancelled();
  allowSeal();
  await cluster.pass(3_000);
  await cluster.fill(PARENT, 1);
  assert.deepEqual(row()?.splitObstacle, { nodeId: 1, reason: 'disk' });
  cluster.machine(1).disk.capacityBytes *= 2;
  await expectSplit(KEYS + 1);
});

test('a copy counts as memory, and a split waits until it fits', async (t) => {
  const rig = await open(t, { nodes: 1, node: { memoryBytes: 512 << 20 } });
  const allowSeal = await rig.copy();
  // Twice this nearly fills the 160 MiB for data.
  const { mock } = t.mock.getter(rig.replica().machine ?? assert.fail(), 'memoryBytes', () => 78 << 20);
  await rig.expectCancelled();
  allowSeal();
  await rig.cluster.pass(3_000);
  assert.deepEqual(rig.row()?.splitObstacle, { nodeId: 1, reason: 'memory' });
  mock.restore();
  await rig.expectSplit();
});

for (const whenFull of ['refuse', 'evict', 'evict-oldest'] as const)
  test(`a split waits while one half would be above its part of the quota: ${whenFull}`, async (t) => {
    const { cluster, alter, propose, replica, row, expectSplit } = await open(t, { nodes: 1 });
    await alter({ maxBytes: 10_000, whenFull });
    await cluster.drive(propose(command.encodePut(bytes('large'), new Uint8Array(5_000), { ttlMs: 600_000 })));
    await alter({ shards: 2 });
    await cluster.until(() => row()?.splitObstacle?.reason === 'quota', 'the obstacle');
    await alter({ maxBytes: 20_000 });
    await expectSplit(KEYS + 1);
    for (const child of CHILDREN) assert.deepEqual(replica(1, child).machine?.quota, { maxBytes: 10_000, whenFull });
  });

test('under any quota, uneven halves stop a split by size, but not one by command', async (t) => {
  const { cluster, alter, propose, row, expectSplit } = await open(t, { nodes: 1 });
  await cluster.drive(propose(command.encodePut(bytes('large'), new Uint8Array(5_000))));
  await alter({ maxBytes: '1GiB', splitAt: 5_500 });
  await cluster.until(() => row()?.splitObstacle?.reason === 'uneven', 'the obstacle');
  await alter({ shards: 2 });
  await expectSplit(KEYS + 1);
});

test('a founder whose halves do not add up to the parent gets both children from the others', async (t) => {
  const { cluster, follower, alter, replica, expectSplit } = await open(t);
  await cluster.settle(PARENT, 3);
  const { state, guard } = replica(follower);
  await cluster.drive(state.flush());
  const { store } = state.store;
  await cluster.drive(
    store.commit({ puts: [], deletes: [encodeRevisionKey(5, 0)], meta: store.readMeta() ?? assert.fail() }),
  );
  await alter({ shards: 2 });
  await expectSplit();
  assert.match(guard.corruption?.detail ?? '', /both halves/);
});
