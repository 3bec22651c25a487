/** Further cases of `splitter.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as command from '@kvorum/core/kv/command.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { slotCount, slotOf, slotOfLease } from '@kvorum/protocol';
import type { Failpoint } from '../../env/failpoints.js';
import { below } from '../../env/testing/seeded-random.js';
import { bytes } from '../../forwarding/testing/sharded-rig.js';
import { halvesOf, type ShardRow } from '../../registry/placement.js';
import { rebuildMachine } from '../../shard/open/rebuild-machine.js';
import { Replica } from '../../shard/replica.js';
import { ReplicaStorage } from './replica-storage.js';
import type { PlacedClusterOptions } from './testing/placed-cluster.js';
import { awaitShards } from './testing/split-keyspace.js';
import { CHILDREN, KEYS, keysIn, open, PARENT } from './testing/splitter-rig.js';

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
