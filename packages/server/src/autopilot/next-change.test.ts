import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePut, encodeSetFeatureLevel } from '@kvorum/core/kv/command.js';
import { slotCount } from '@kvorum/protocol';
import { ManualClock } from '../env/testing/manual-clock.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { silentLog } from '../env/silent-log.js';
import { firstRegistry } from '../registry/first-registry.js';
import type { NodeChange, WantedPlacementChange } from '../registry/changes.js';
import type { NodeRow } from '../registry/registry.js';
import { REVISIONS_MAX } from '../registry/registry-shard.js';
import { RegistryStore } from '../registry/registry-store.js';
import { MemorySystemShard } from '../registry/testing/memory-system-shard.js';
import {
  alterKeyspace,
  createKeyspace,
  dropKeyspace,
  existingKeyspace,
  newShardRow,
} from '../placement/keyspace-changes.js';
import type { MemberState } from './member-views.js';
import { INCOMING_MOVES_MAX, nextPlacementChange } from './next-change.js';
import {
  EMPTY_PLACEMENT,
  haveSameNodes,
  isEnded,
  KEYSPACES_MAX,
  SHARDS_MAX,
  type ShardRow,
  shardOfSlot,
} from '../registry/placement.js';

function nodeRow(nodeId: number): NodeRow {
  const incarnation = String(nodeId).padStart(16, '0');
  return {
    nodeId,
    incarnation,
    peerAddress: `n${nodeId}:1`,
    clientAddress: '',
    zone: '',
    version: '',
    state: 'active',
  };
}

/** A registry whose moves end when the test says so. */
async function world(size: number, seed = 1) {
  const shard = new MemorySystemShard(createSeededRandom(seed));
  shard.write(encodeSetFeatureLevel(4));
  const storeOf = (node: number) =>
    new RegistryStore({ clock: new ManualClock(), log: silentLog, shard: shard.access(node) }, { timeoutMs: 1_000 });
  const store = storeOf(1);
  const nodes = Array.from({ length: size }, (_, at) => nodeRow(at + 1));
  const first = firstRegistry({ name: 'test', wantedVoters: 3, expectedNodes: 1, nodes });
  await shard.drive(store.adopt(first.cluster, first.nodes));
  const states = new Map<number, MemberState>();
  const stateOf = (nodeId: number): MemberState => states.get(nodeId) ?? 'heard';
  const change = (wanted: WantedPlacementChange) => shard.drive(store.changePlacement(wanted));
  const rows = (): ShardRow[] => [...store.local().placement.shards.values()];
  const edit = (row: ShardRow, fields: Partial<ShardRow>) =>
    shard.drive(store.replaceShard(row, { ...row, ...fields }));
  let lastId = 0;
  const self = {
    ...{ shard, store, storeOf, states, change, rows, edit },
    moving: () => rows().filter(({ wanted, voters }) => !haveSameNodes(wanted, voters)),
    plan: (isSettled = true) => change((registry) => nextPlacementChange({ ...registry, stateOf, isSettled })),
    update: (nodeId: number, fields: NodeChange) => shard.drive(store.update(nodeId, fields)),
    join: (nodeId: number) => shard.drive(store.admit({ ...nodeRow(nodeId), replaces: undefined })),
    async finishMoves() {
      for (const row of self.moving()) await edit(row, { voters: row.wanted, holders: row.wanted });
    },
    async create(name: string, replicas = 3) {
      const id = (lastId += 1);
      await change((registry) => createKeyspace(registry, { name, id, replicas }, (node) => stateOf(node) === 'heard'));
      await self.finishMoves();
    },
    async drop(name: string) {
      const row = existingKeyspace(store.local().placement, name);
      await change((registry) => dropKeyspace(registry, row));
    },
  };
  return self;
}

test('new nodes get their share once the nodes have settled, two replicas at a time, and each replica moves once', async () => {
  const w = await world(3);
  for (let at = 0; at < 12; at += 1) await w.create(`k${at}`);
  for (const nodeId of [4, 5, 6]) {
    await w.join(nodeId);
    await w.plan(false);
  }
  assert.deepEqual(w.moving(), []);
  let copies = 0;
  for (await w.plan(); w.moving().length > 0; await w.plan()) {
    const incoming = w.moving().flatMap(({ wanted, voters }) => wanted.filter((id) => !voters.includes(id)));
    for (const id of incoming) assert.ok(incoming.filter((other) => other === id).length <= INCOMING_MOVES_MAX);
    for (const { wanted, voters, holders } of w.moving())
      assert.ok(haveSameNodes(holders, [...new Set([...wanted, ...voters])]));
    copies += incoming.length;
    await w.finishMoves();
  }
  assert.equal(copies, 18);
  const counts = (of: (row: ShardRow) => readonly number[]) =>
    [1, 2, 3, 4, 5, 6].map((id) => w.rows().filter((row) => of(row).includes(id)).length);
  assert.deepEqual(
    counts(({ voters }) => voters),
    [6, 6, 6, 6, 6, 6],
  );
  assert.deepEqual(
    counts(({ wanted }) => wanted.slice(0, 1)),
    [2, 2, 2, 2, 2, 2],
  );
});

test('while moves are paused only repairs start, and a node stays dead until it is heard', async () => {
  const w = await world(4);
  for (const name of ['a', 'b', 'c', 'd']) await w.create(name);
  await w.change(({ placement }) => (placement.isPaused ? undefined : { isPaused: true }));
  await w.join(5);
  await w.change((registry) => alterKeyspace(registry, 'a', { replicas: 4 }));
  w.states.set(2, 'silent');
  await w.plan();
  assert.deepEqual(w.moving(), []);
  w.states.set(2, 'dead');
  await w.plan();
  assert.ok(
    w.moving().length > 0 && w.moving().every(({ voters, wanted }) => voters.includes(2) && !wanted.includes(2)),
  );
  for (const [state, dead] of [
    ['silent', [2]],
    ['heard', []],
  ] as const) {
    w.states.set(2, state);
    assert.deepEqual((await w.plan()).placement.deadNodes, dead);
  }
});

test('a keyspace is founded on the nodes that are there, and grows when others come', async () => {
  const w = await world(2);
  w.states.set(2, 'silent');
  await w.create('a');
  await w.plan();
  assert.deepEqual(
    w.rows().map(({ founders, planned, wanted }) => [founders, planned, wanted]),
    [[[1], [1, 2], [1]]],
  );
  w.states.clear();
  await w.join(3);
  await w.plan(false);
  assert.deepEqual(w.rows()[0]?.wanted, [1, 2, 3]);
});

test('a holder is not retired, and a leaving node becomes no holder', async () => {
  const w = await world(4);
  await w.create('a');
  const [leaver = 0] = w.rows()[0]?.holders ?? [];
  await w.update(leaver, { state: 'leaving' });
  await w.plan();
  await assert.rejects(w.shard.drive(w.store.retire(leaver, 'left')), /still holds a replica of the keyspace a/);
  await w.finishMoves();
  await assert.rejects(
    w.change(() => ({ shards: [newShardRow(9, 'b', 'copy', [leaver])] })),
    { code: 'INVALID' },
  );
  assert.equal((await w.shard.drive(w.store.retire(leaver, 'left'))).why, 'left');
});

test('the name of a dropped keyspace is free after the seal, or when its majority is lost for good', async () => {
  const w = await world(3);
  for (const name of ['a', 'b']) await w.create(name);
  for (const name of ['a', 'b']) await w.drop(name);
  for (const id of [1, 2]) w.states.set(id, 'dead');
  await w.plan();
  await assert.rejects(w.create('a'), { code: 'KEYSPACE_EXISTS', message: /still being dropped/ });
  const [first] = w.rows();
  assert.ok(first !== undefined && (await w.edit(first, { isSealed: true })));
  assert.equal(await w.edit(first, { isSealed: false }), false);
  assert.deepEqual([...(await w.plan()).placement.keyspaces.keys()], ['b']);
  for (const id of [1, 2]) await w.update(id, { state: 'lost' });
  await w.plan();
  await w.create('a');
  const { placement } = w.store.local();
  assert.deepEqual([placement.ended, [...placement.shards.keys()]], [[[2, 4]], [4]]);
  assert.deepEqual(
    [1, 2, 3, 4].map((id) => isEnded(placement, id)),
    [false, true, true, false],
  );
});

test('of nodes that create one name at once, one succeeds, also if writes are lost or late', async () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const w = await world(3, seed);
    w.shard.troublePercent = 30;
    const creates = [2, 3, 4, 5].map((id) =>
      w.storeOf(id).changePlacement((now) => createKeyspace(now, { name: `k${id % 2}`, id, replicas: 3 }, () => true)),
    );
    const results = await w.shard.drive(Promise.allSettled(creates));
    while (await w.shard.step());
    const { placement } = await w.shard.drive(w.store.read(true));
    const winners = [2, 3, 4, 5].filter((_, at) => results[at]?.status === 'fulfilled');
    assert.ok(
      haveSameNodes(
        winners,
        [...placement.keyspaces.values()].map(({ id }) => id),
      ),
      `seed ${seed}`,
    );
    assert.deepEqual([...placement.shards.keys()], [2, 3], `seed ${seed}`);
  }
});

test('names, replicas and the number of keyspaces have limits', () => {
  const nodes = new Map([1, 2].map((id) => [id, nodeRow(id)]));
  const having = (count: number, withShards: boolean) => {
    const names = Array.from({ length: count }, (_, at) => `k${at}`);
    const keyspaces = new Map(
      names.map((name) => [name, { name, id: 1, replicas: 1, state: 'active' as const, shards: [] }]),
    );
    const shards = new Map(
      withShards ? names.map((name, at) => [at + 2, newShardRow(at + 2, name, 'empty', [1 + (at % 2)])]) : [],
    );
    return { ...EMPTY_PLACEMENT, keyspaces, shards, nextShardId: count + 2 };
  };
  const cases = [
    ['a'.repeat(64), 7, EMPTY_PLACEMENT, undefined],
    ['My_app-1.0', 1, EMPTY_PLACEMENT, undefined],
    ...['', 'a'.repeat(65), '..', '-a', 'a/b', 'a b', 'a\n', 'é', 'system'].map(
      (name) => [name, 3, EMPTY_PLACEMENT, 'INVALID_ARGUMENT'] as const,
    ),
    ...[0, 8, 1.5, Number.NaN].map((replicas) => ['a', replicas, EMPTY_PLACEMENT, 'INVALID_ARGUMENT'] as const),
    ['default', 3, EMPTY_PLACEMENT, 'KEYSPACE_EXISTS'],
    ['a', 1, having(KEYSPACES_MAX - 1, false), undefined],
    ['a', 1, having(KEYSPACES_MAX, false), 'TOO_MANY_KEYSPACES'],
    ['a', 1, having(511, true), undefined],
    ['a', 2, having(511, true), 'TOO_MANY_REPLICAS'],
  ] as const;
  for (const [name, replicas, placement, code] of cases) {
    const create = () => createKeyspace({ nodes, placement }, { name, id: 7, replicas }, () => true);
    if (code === undefined) assert.equal(create()?.keyspaces?.[0]?.name, name);
    else assert.throws(create, { code }, `${name} ${replicas}`);
  }
});

test('the registry keeps its rows when their old versions are compacted', async () => {
  const w = await world(3);
  await w.create('a');
  const before = w.store.local().placement;
  const access = w.shard.access(9);
  const store = new RegistryStore({ clock: new ManualClock(), log: silentLog, shard: access }, { timeoutMs: 1_000 });
  const compactRevision = async (): Promise<number> => {
    await w.shard.drive(store.read(true).then(() => store.compact()));
    const machine = access.machine();
    return typeof machine === 'string' ? assert.fail(machine) : machine.compactRevision;
  };
  assert.equal(await compactRevision(), 0);
  for (let at = 0; at < REVISIONS_MAX; at += 1) w.shard.write(encodePut(Uint8Array.of(1), Uint8Array.of(1)));
  assert.ok((await compactRevision()) > REVISIONS_MAX);
  assert.deepEqual(store.local().placement, before);
});

test('the shards of a keyspace cover every slot once, and are created and ended in one write', async () => {
  for (const shards of [1, 2, 16, SHARDS_MAX]) {
    const w = await world(4);
    const before = w.store.local().revision;
    const create = (count: number) =>
      w.change((now) => createKeyspace(now, { name: `k${count}`, id: 1, replicas: 3, shards: count }, () => true));
    const { placement, revision } = await create(shards);
    assert.equal(revision, before + 1);
    const row = existingKeyspace(placement, `k${shards}`);
    for (let slot = 0; slot < slotCount; slot += 1)
      assert.equal(shardOfSlot(placement, row, slot)?.id, row.shards[Math.floor((slot * shards) / slotCount)]);
    for (const invalid of [0, 0.5, 3, 2 * SHARDS_MAX])
      await assert.rejects(create(invalid), /invalid number of shards/);
    const ended = await w.change((now) => (now.revision === revision ? { endShards: row.shards } : undefined));
    assert.deepEqual([ended.placement.shards.size, ended.placement.ended], [0, [[2, 2 + shards]]]);
  }
});

test('no row names a node that was removed while its replica was corrupt', async () => {
  const w = await world(4);
  await w.create('a');
  const [row = assert.fail()] = w.rows();
  const [gone = 0, other = 0] = row.holders;
  await w.edit(row, { corrupt: [gone, other] });
  await w.update(gone, { state: 'lost' });
  await w.plan();
  await w.finishMoves();
  await w.plan();
  assert.deepEqual(w.rows()[0]?.corrupt, [gone, other]);
  await w.shard.drive(w.store.retire(gone, 'left'));
  await w.plan();
  const lists = w.rows().flatMap(({ planned, wanted, holders, voters }) => [planned, wanted, holders, voters]);
  assert.deepEqual([lists.flat().includes(gone), w.rows()[0]?.corrupt], [false, [other]]);
});

for (const giving of ['leaving', 'dead'] as const) {
  for (const taking of ['leaving', 'lost', 'dead'] as const) {
    test(`a ${giving} node keeps its replica if the only node that could take it is then ${taking}`, async () => {
      const w = await world(4);
      await w.create('a');
      const voters = w.rows()[0]?.voters ?? [];
      const taker = [1, 2, 3, 4].find((id) => !voters.includes(id)) ?? 0;
      const lose = async (nodeId: number, state: typeof taking): Promise<void> => {
        if (state === 'dead') w.states.set(nodeId, state);
        else await w.update(nodeId, { state });
        await w.plan();
      };
      await lose(voters[0] ?? 0, giving);
      assert.ok(w.rows()[0]?.wanted.includes(taker));
      await lose(taker, taking);
      assert.deepEqual(new Set(w.rows()[0]?.wanted), new Set(voters));
    });
  }
}
