import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as command from '@kvorum/core/kv/command.js';
import { encodeRevisionKey } from '@kvorum/core/kv/revision.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { slotCount, slotOf, slotOfLease } from '@kvorum/protocol';
import type { Failpoint } from '../../env/failpoints.js';
import { below } from '../../env/testing/seeded-random.js';
import { bytes } from '../../forwarding/testing/sharded-rig.js';
import { halvesOf, type ShardRow } from '../../registry/placement.js';
import { rebuildMachine } from '../../shard/open/rebuild-machine.js';
import type { CommandResult } from '../../shard/outcome.js';
import { Replica } from '../../shard/replica.js';
import { ReplicaStorage } from './replica-storage.js';
import { PlacedCluster, type PlacedClusterOptions } from './testing/placed-cluster.js';
import { awaitShards } from './testing/split-keyspace.js';

const PARENT = 2;
const CHILDREN = [3, 4] as const;
const KEYS = 40;

/** The keyspace `s`, with one shard on all nodes. */
async function open(t: TestContext, options: PlacedClusterOptions = {}) {
  const cluster = await PlacedCluster.of(t, options);
  const nodes = cluster.ids.length;
  await cluster.create('s', nodes, { shards: 1 });
  await cluster.fill(PARENT, KEYS);
  const leader = await cluster.leader(PARENT);
  const registry = cluster.registry(leader);
  const { keyspaces } = cluster.node(leader).cluster;
  const row = (shard = PARENT) => registry.local().placement.shards.get(shard);
  const replica = (id = leader, shard = PARENT) => cluster.replica(id, shard) ?? assert.fail(`no shard ${shard}`);
  const alter = (change: Parameters<typeof keyspaces.alter>[1]) => cluster.drive(keyspaces.alter('s', change));
  return {
    ...{ cluster, leader, keyspaces, row, replica, alter },
    follower: cluster.ids.find((id) => id !== leader && cluster.replica(id, 0)?.isLeader === false) ?? leader,
    propose: (bytes: Uint8Array, shard = PARENT) =>
      new Promise<CommandResult>((resolve) => cluster.loop(leader).requests(shard).propose(bytes, 2_000, resolve)),
    /** Resolves when the leader wants to seal, with a function that lets it. */
    copy: async (): Promise<() => void> => {
      const { mock } = t.mock.method(Replica.prototype, 'split', () => undefined);
      await alter({ shards: 2 });
      await cluster.until(() => mock.callCount() > 0, 'the copies');
      return () => mock.restore();
    },
    expectCancelled: async (): Promise<void> => {
      const isOver = () => row()?.split === undefined && replica().state.split === undefined;
      await cluster.until(isOver, 'the end of the copy');
      await cluster.pass(50);
      for (const child of CHILDREN) assert.ok(!(await cluster.storing(child)).includes(leader));
    },
    expectSplit: async (keys = KEYS, replicas = nodes): Promise<void> => {
      assert.deepEqual(await awaitShards(cluster, 's', 2, leader), CHILDREN);
      for (const child of CHILDREN) await cluster.settle(child, replicas);
      await cluster.settle(PARENT, 0);
      assert.equal(keysIn(cluster, CHILDREN), keys);
      assert.deepEqual(await cluster.storing(PARENT), []);
    },
  };
}

function keysIn(cluster: PlacedCluster, shards: readonly number[]): number {
  return shards.reduce((sum, shard) => sum + (cluster.keyCounts(shard)[0] ?? 0), 0);
}

const names = Array.from({ length: 60 }, (_, at) => bytes(`k${at}`));

/** What callers can see of some slots. */
function contentOf(machine: StateMachine, [first, end]: ShardRow['slots']) {
  const has = (slot: number): boolean => slot >= first && slot < end;
  const { currentRevision, compactRevision, historyId, sessionCount } = machine;
  const rowsAt = (revision: number) =>
    names.map((key) => (has(slotOf(key)) ? structuredClone(machine.get(key, revision)) : undefined));
  const leases = machine.leases().leases.filter(({ id }) => has(slotOfLease(id)));
  const rows = [rowsAt(currentRevision), rowsAt(compactRevision)];
  return {
    currentRevision,
    historyId,
    sessionCount,
    rows,
    leases,
    keys: leases.map(({ id }) => machine.leaseKeys(id)),
  };
}

const variants: readonly PlacedClusterOptions[] = [
  { seed: 1, node: { linearizableReads: 'lease' } },
  { seed: 2, nodes: 1, node: { storage: 'memory', dataDir: undefined } },
];
for (const options of variants)
  test(`under random commands, each child gets its half, and leads at once: ${JSON.stringify(options)}`, async (t) => {
    const { cluster, leader, copy, propose, replica, expectSplit } = await open(t, options);
    const parent = replica().machine ?? assert.fail();
    const requests = cluster.loop(leader).requests(PARENT, replica());
    const draw = (bound: number): number => below(cluster.random, bound);
    const anyCommand = (): Uint8Array => {
      const key = names[draw(names.length)] ?? assert.fail();
      const lease = BigInt(slotCount + slotOf(key));
      const choices = [
        command.encodePut(key, bytes(`${draw(1_000)}`), { ttlMs: 600_000 }),
        command.encodePut(key, key, { lease }),
        command.encodeDelete(key),
        command.encodeGrantLease(lease, 600_000),
        command.encodeKeepLease(lease),
        command.encodeRevokeLease(lease),
        command.encodeStartSession(1 + draw(5), 1_000),
        command.encodeCloseSession(1 + draw(5)),
        command.encodeCompact(parent.currentRevision - 20),
      ];
      return choices[draw(choices.length)] ?? assert.fail();
    };
    const once = command.encodeIncrement(bytes('n'), {
      session: { session: 999, sequence: 1, firstUnacknowledged: 1 },
    });
    await cluster.drive(propose(command.encodeStartSession(999, 1_000)));
    const counted = await cluster.drive(propose(once));
    const load = cluster.clock.setInterval(5, () => Array.from({ length: 15 }, () => propose(anyCommand())));
    await cluster.pass(100);
    const allowSeal = await copy();
    await cluster.pass(200);
    allowSeal();
    await cluster.until(() => parent.isSealed, 'the seal');
    load.cancel();
    const sealedMs = cluster.clock.nowMs();
    const expected = halvesOf([0, slotCount]).map((slots) => contentOf(parent, slots));
    assert.deepEqual(await new Promise((resolve) => requests.propose(once, 1, resolve)), {
      kind: 'failure',
      reason: 'split',
      mayHaveHappened: false,
    });
    await cluster.until(() => CHILDREN.every((id) => cluster.replica(leader, id)), 'the children');
    assert.deepEqual(await cluster.drive(Promise.all(CHILDREN.map((id) => propose(once, id)))), [counted, counted]);
    assert.ok(cluster.clock.nowMs() - sealedMs < 150, 'less than an election timeout');
    await expectSplit(parent.keyCount);
    for (const [at, child] of CHILDREN.entries()) {
      const { machine, state } = replica(leader, child);
      await cluster.drive(state.flush());
      const stored = await cluster.drive(rebuildMachine(state.store.store, cluster.clock, {}, bytes('')));
      for (const one of [machine ?? assert.fail(), stored])
        assert.deepEqual(contentOf(one, [0, slotCount]), expected[at]);
      assert.deepEqual([machine?.sizes, machine?.isCompacting], [stored.sizes, false]);
    }
  });

test('shards split by size until each is small enough', async (t) => {
  const { cluster, alter } = await open(t, { nodes: 1, node: { walSegmentBytes: 1 << 20 } });
  await cluster.fill(PARENT, 2_500, 1_200);
  await alter({ splitAt: '1MiB' });
  const shards = await awaitShards(cluster, 's', 4);
  await cluster.pass(500);
  assert.deepEqual(await awaitShards(cluster, 's', 4), shards);
  assert.equal(keysIn(cluster, shards), KEYS + 2_500);
});

test('a power failure at each durable step of the only replica loses nothing, and leaves nothing', async (t) => {
  const isStep = (name: Failpoint) => /^(replica|snapshotAfter|flushAfterCommit|currentBeforeRename)/.test(name);
  let left = Number.POSITIVE_INFINITY;
  let hasBegun = false;
  const cut = new Set<Failpoint>();
  const onHit: PlacedClusterOptions['onHit'] = (machine, name) => {
    hasBegun ||= name === 'replicaBeforeFill';
    if (!hasBegun || !isStep(name) || left-- !== 0) return;
    cut.add(name);
    machine.cut();
  };
  for (let step = 0; !cut.has('replicaAfterRemove'); step += 1) {
    const { cluster, keyspaces, expectSplit } = await open(t, { nodes: 1, seed: step, onHit });
    left = step;
    hasBegun = false;
    void Promise.allSettled([keyspaces.alter('s', { shards: 2 })]);
    await cluster.until(() => left < 0, `step ${step}`);
    await cluster.start();
    await expectSplit();
    cluster.end();
  }
  assert.equal(cut.size, 10);
});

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

for (const hasSnapshot of [false, true])
  test(`a founder reaches the seal by a snapshot, ${hasSnapshot ? 'after one of a child' : 'and founds both children'}`, async (t) => {
    const { cluster, follower, copy, replica, row, expectCancelled, expectSplit } = await open(t);
    const allowSeal = await copy();
    cluster.machine(follower).cut();
    await expectCancelled();
    for (let round = 0; round < 3; round += 1) await cluster.fill(PARENT, 50, 500);
    allowSeal();
    replica().split(CHILDREN);
    await cluster.until(() => CHILDREN.every((id) => row(id)?.voters.length === 3), 'the children');
    const step = Reflect.get(Replica.prototype, 'step');
    const hasChild = (): boolean => cluster.replica(follower, CHILDREN[0]) !== undefined;
    t.mock.method(Replica.prototype, 'step', function (this: Replica, message: Parameters<typeof step>[0]) {
      const isHeldBack = hasSnapshot && this.shard === PARENT && message.to === follower && !hasChild();
      const mayAsk = message.type !== 'MsgNoReplica' || (hasSnapshot && this.shard === CHILDREN[0]);
      if (mayAsk && !isHeldBack) step.call(this, message);
    });
    const before = cluster.fields.length;
    await cluster.restart(follower);
    await expectSplit(KEYS + 150);
    const logged = (event: string, field: string) =>
      cluster.fields.slice(before).flatMap((fields) => (fields?.['event'] === event ? [fields[field]] : []));
    assert.ok(logged('snapshotInstalled', 'shard').includes(PARENT));
    assert.deepEqual(logged('splitDone', 'children'), [hasSnapshot ? '4' : '3, 4']);
  });

test('the children serve while the system shard cannot commit', async (t) => {
  const { cluster, leader, copy, replica, row, expectSplit } = await open(t);
  (await copy())();
  const mocks = cluster.ids.map((id) => t.mock.method(replica(id, 0), 'step', () => undefined));
  replica().split(CHILDREN);
  await cluster.leader(CHILDREN[1]);
  assert.equal((await cluster.drive(cluster.propose(leader, CHILDREN[1]))).kind, 'outcome');
  assert.equal(row(CHILDREN[1]), undefined);
  for (const { mock } of mocks) mock.restore();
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

for (const state of ['leaving', 'lost'] as const) {
  test(`the children take their parent's place although a founder is ${state} by then`, async (t) => {
    const { cluster, leader, follower, copy, replica, row } = await open(t);
    (await copy())();
    const updated = cluster.registry(leader).update(follower, { state });
    replica().split(CHILDREN);
    await cluster.drive(updated);
    await cluster.until(() => CHILDREN.every((child) => row(child) !== undefined), 'the rows of the children');
  });
}

test('a founder that is lost at the seal can be removed', async (t) => {
  const { cluster, leader, follower, copy, replica, row } = await open(t, { nodes: 4 });
  await cluster.drive(cluster.registry(leader).setCluster({ wantedVoters: 3, hasAutoVoters: undefined }));
  (await copy())();
  cluster.machine(follower).cut();
  replica().split(CHILDREN);
  await cluster.until(() => row()?.isSealed === true, 'the replacement');
  await cluster.pass(500);
  await cluster.drive(cluster.node(leader).cluster.remove(follower));
  await cluster.settle(PARENT, 0);
});

test('a shard splits under steady writes, although a distant voter is always behind', async (t) => {
  const { cluster, leader, follower, copy, replica } = await open(t);
  const allowSeal = await copy();
  const distant = replica(follower);
  const step = distant.step.bind(distant);
  distant.step = (message) => void cluster.clock.setTimer(150, () => distant.isServing && step(message));
  const load = cluster.clock.setInterval(3, () => void cluster.propose(leader, PARENT));
  await cluster.pass(300);
  allowSeal();
  await cluster.until(() => replica().machine?.isSealed === true, 'the seal');
  load.cancel();
});

test('a keyspace never looks down or smaller while its children start', async (t) => {
  const { cluster, keyspaces, alter } = await open(t);
  const begin = Reflect.get(ReplicaStorage.prototype, 'beginStaged');
  async function slowly(this: ReplicaStorage, ...args: Parameters<typeof begin>) {
    await new Promise<void>((resolve) => cluster.clock.setTimer(80, resolve));
    return begin.apply(this, args);
  }
  t.mock.method(ReplicaStorage.prototype, 'beginStaged', slowly);
  const seen = new Set<string>();
  for (let info = await alter({ shards: 4 }); ; info = await cluster.drive(keyspaces.describe('s'))) {
    seen.add(`${info.keys} ${info.shards.every(({ hasMajority, leader }) => hasMajority && leader !== null)}`);
    if (info.movesLeft === 0) break;
  }
  assert.deepEqual([...seen], [`${KEYS} true`]);
});
