import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePut } from '@kvorum/core/kv/command.js';
import * as fc from 'fast-check';
import type { Log } from '../env/env.js';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { below, createSeededRandom } from '../env/testing/seeded-random.js';
import { MemorySystemShard } from './testing/memory-system-shard.js';
import { type AdmissionRequest, NODES_MAX } from './admission.js';
import type { ClusterRow, NodeRow, Registry } from './registry.js';
import type { RegistryError } from './registry-error.js';
import { RegistryStore } from './registry-store.js';

const cluster: ClusterRow = { format: 1, name: 'kvorum', wantedVoters: 3, firstVoters: [1], minimumVoters: 0 };

function incarnation(of: number): string {
  return of.toString(16).padStart(16, '0');
}

function newcomer(of: number): Omit<AdmissionRequest, 'nodeId' | 'replaces' | 'pin'> {
  return { incarnation: incarnation(of), peerAddress: `n${of}:2380`, clientAddress: '', zone: '', version: '1' };
}

function rowOf(nodeId: number, change: Partial<NodeRow> = {}): NodeRow {
  return { nodeId, ...newcomer(nodeId), state: 'active', ...change };
}

/** Stores of `nodes` nodes over one shard, with a registry of node 1. */
async function rig(seed: number, nodes: number, log: Log = silentLog) {
  const random = createSeededRandom(seed);
  const shard = new MemorySystemShard(random);
  const clock = new ManualClock();
  const stores = Array.from(
    { length: nodes },
    (_, at) => new RegistryStore({ clock, log, shard: shard.access(at + 1) }, { timeoutMs: 1000 }),
  );
  const [first] = stores;
  assert.ok(first !== undefined);
  assert.deepEqual(await shard.drive(first.adopt(cluster, [rowOf(1)])), cluster);
  return { random, shard, clock, stores, first };
}

const code = (expected: RegistryError['code']) => (error: RegistryError) => error.code === expected;

test('a new node gets the next id, keeps it when it asks again, and can come from another address', async () => {
  const { shard, first } = await rig(1, 1);
  const admit = (request: AdmissionRequest) => shard.drive(first.admit(request));
  assert.deepEqual(await admit(newcomer(7)), rowOf(2, newcomer(7)));
  assert.equal((await admit({ ...newcomer(8), nodeId: 40, pin: 'learner' })).nodeId, 40);
  assert.equal((await admit(newcomer(9))).nodeId, 41);
  const moved = { ...newcomer(7), peerAddress: 'elsewhere:1' };
  assert.deepEqual(await admit(moved), rowOf(2, moved));
  const { nodes, removed } = await shard.drive(first.read(true));
  assert.deepEqual([...nodes.keys()], [1, 2, 40, 41]);
  assert.equal(nodes.get(40)?.pin, 'learner');
  assert.equal(removed.size, 0);
});

test('requests that must not be admitted are refused, each with its reason, and change nothing', async () => {
  const { shard, first } = await rig(1, 1);
  await shard.drive(first.admit(newcomer(2)));
  await shard.drive(first.update(2, { state: 'leaving' }));
  await shard.drive(first.retire(2, 'left'));
  const before = await shard.drive(first.read(true));
  const refused: readonly [RegistryError['code'], AdmissionRequest][] = [
    ['REMOVED', newcomer(2)],
    ['NODE_ID_TAKEN', { ...newcomer(3), nodeId: 1 }],
    ['NODE_ID_TAKEN', { ...newcomer(3), nodeId: 2 }],
    ['TOO_MANY_NODES', { ...newcomer(3), nodeId: 65_536 }],
    ['OTHER_INCARNATION', { ...newcomer(3), replaces: { nodeId: 1, incarnation: incarnation(9) } }],
    ['UNKNOWN_NODE', { ...newcomer(3), replaces: { nodeId: 9, incarnation: incarnation(9) } }],
    ['INVALID', { ...newcomer(3), peerAddress: 'no port' }],
    ['INVALID', { ...newcomer(3), incarnation: 'x' }],
    ['INVALID', { ...newcomer(3), zone: 'z'.repeat(65) }],
  ];
  for (const [expected, request] of refused) {
    await assert.rejects(shard.drive(first.admit(request)), code(expected), expected);
  }
  assert.deepEqual(await shard.drive(first.read(true)), before);
});

test('a cluster admits nodes up to its limit', async () => {
  const { shard, first } = await rig(1, 1);
  for (let node = 2; node <= NODES_MAX; node += 1) await shard.drive(first.admit(newcomer(node)));
  await assert.rejects(shard.drive(first.admit(newcomer(1000))), code('TOO_MANY_NODES'));
  await assert.rejects(shard.drive(first.retire(5, 'left')), code('NODE_ACTIVE'));
  await shard.drive(first.update(5, { state: 'leaving' }));
  await shard.drive(first.retire(5, 'left'));
  assert.equal((await shard.drive(first.admit(newcomer(1000)))).nodeId, NODES_MAX + 1);
});

test('a node that requests the highest id does not block others: gaps are filled, and used ids are never reused', async () => {
  const { shard, first } = await rig(1, 1);
  const admit = async (request: AdmissionRequest) => (await shard.drive(first.admit(request))).nodeId;
  assert.equal(await admit({ ...newcomer(2), nodeId: 2 }), 2);
  assert.equal(await admit({ ...newcomer(3), nodeId: 65_535 }), 65_535);
  await shard.drive(first.update(2, { state: 'leaving' }));
  await shard.drive(first.retire(2, 'left'));
  assert.deepEqual([await admit(newcomer(4)), await admit(newcomer(5))], [3, 4]);
});

test('a replaced node is lost from then on', async () => {
  const { shard, first } = await rig(1, 1);
  await shard.drive(first.admit(newcomer(2)));
  const replaces = { nodeId: 2, incarnation: incarnation(2) };
  const row = await shard.drive(first.admit({ ...newcomer(3), replaces }));
  assert.deepEqual(row, rowOf(3, { replaces: 2 }));
  const { nodes } = await shard.drive(first.read(true));
  assert.equal(nodes.get(2)?.state, 'lost');
  await assert.rejects(shard.drive(first.update(2, { state: 'active' })), code('NODE_LOST'));
  await shard.drive(first.retire(2, 'replaced'));
  assert.deepEqual(await shard.drive(first.admit({ ...newcomer(3), replaces })), row);
});

test('rows change field by field; unknown fields of newer versions stay', async () => {
  const { shard, first } = await rig(1, 1);
  const value = { ...rowOf(2), color: 'blue' };
  shard.write(encodePut(new TextEncoder().encode('nodes/2'), new TextEncoder().encode(JSON.stringify(value))));
  await shard.drive(first.update(2, { state: 'leaving', pin: 'learner' }));
  assert.deepEqual(await shard.drive(first.update(2, { pin: undefined })), rowOf(2, { state: 'leaving' }));
  assert.deepEqual(await shard.drive(first.setCluster({ wantedVoters: 5 })), { ...cluster, wantedVoters: 5 });
  await assert.rejects(shard.drive(first.setCluster({ wantedVoters: 4 })), code('INVALID'));
  await assert.rejects(shard.drive(first.update(3, { state: 'lost' })), code('UNKNOWN_NODE'));
  const machine = shard.access(9);
  await shard.drive(new Promise<void>((resolve) => machine.readBarrier(1, () => resolve(), false)));
  const state = machine.machine();
  assert.ok(typeof state !== 'string');
  const stored = new TextDecoder().decode(state.get(new TextEncoder().encode('nodes/2'))?.value);
  assert.deepEqual(JSON.parse(stored), { ...value, state: 'leaving' });
});

test('an unreadable row is logged once, and its node is neither known nor gone', async () => {
  const warnings: unknown[] = [];
  const log: Log = { ...silentLog, warn: (message, fields) => void warnings.push([message, fields?.['key']]) };
  const { shard, first } = await rig(1, 1, log);
  const put = (key: string, value: string): void =>
    shard.write(encodePut(new TextEncoder().encode(key), new TextEncoder().encode(value)));
  put('nodes/2', '{"nodeId":');
  put('nodes/3', JSON.stringify({ ...rowOf(3), state: 'sleeping' }));
  put('nodes/04', JSON.stringify(rowOf(4)));
  put('other', 'not of the registry');
  for (let time = 0; time < 2; time += 1) {
    const { nodes, removed, unreadable } = await shard.drive(first.read(true));
    assert.deepEqual([[...nodes.keys()], [...removed.keys()], [...unreadable]], [[1], [], [2, 3]]);
  }
  assert.deepEqual(
    warnings,
    ['nodes/04', 'nodes/2', 'nodes/3'].map((key) => [
      'cannot read an entry in the list of members; if another node runs a newer version of kvorum, upgrade this node',
      key,
    ]),
  );
  await assert.rejects(shard.drive(first.update(2, { state: 'lost' })), code('UNREADABLE'));
  assert.equal((await shard.drive(first.admit(newcomer(5)))).nodeId, 4);
  put('cluster', JSON.stringify({ ...cluster, format: 2 }));
  await assert.rejects(shard.drive(first.admit(newcomer(6))), code('UNREADABLE'));
  await assert.rejects(shard.drive(first.adopt(cluster, [rowOf(1)])), code('UNREADABLE'));
});

test('listeners get the registry as applied here, once per turn', async () => {
  const { shard, first } = await rig(1, 1);
  const heard: Registry[] = [];
  const end = first.onChange((registry) => heard.push(registry));
  await shard.drive(first.admit(newcomer(2)));
  assert.deepEqual(
    heard.map(({ nodes }) => [...nodes.keys()]),
    [[1, 2]],
  );
  assert.equal(first.local(), heard[0]);
  end();
  await shard.drive(first.admit(newcomer(3)));
  assert.equal(heard.length, 1);
});

test('without a registry nothing is admitted, and of two initial registries only one counts', async () => {
  const shard = new MemorySystemShard(createSeededRandom(3));
  const [a, b] = [1, 2].map((node) => {
    return new RegistryStore({ clock: new ManualClock(), log: silentLog, shard: shard.access(node) }, { timeoutMs: 9 });
  });
  assert.ok(a !== undefined && b !== undefined);
  await assert.rejects(shard.drive(a.admit(newcomer(5))), code('NOT_MANAGED'));
  const nodes = [1, 2, 3].map((node) => rowOf(node));
  const other = { ...cluster, wantedVoters: 5 };
  const [one, two] = await shard.drive(Promise.all([a.adopt(cluster, nodes), b.adopt(other, nodes)]));
  assert.deepEqual(one, two);
  assert.deepEqual([...(await shard.drive(b.read(true))).nodes.values()], nodes);
});

/** Asks node after node until one answers. */
async function ask<T>(stores: readonly RegistryStore[], start: number, request: (store: RegistryStore) => Promise<T>) {
  for (let attempt = start; ; attempt += 1) {
    const store = stores[attempt % stores.length];
    assert.ok(store !== undefined);
    try {
      return await request(store);
    } catch (error) {
      if (!code('UNAVAILABLE')(error as RegistryError)) throw error;
    }
  }
}

test('whoever admits nodes, however often and in whatever order, each data directory has one id, and each id one data directory', () =>
  fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 0, max: 80 }), async (seed, troublePercent) => {
      const { random, shard, stores } = await rig(seed, 3);
      shard.troublePercent = troublePercent;
      /** Every answer and every row ever seen. */
      const given = new Map<number, Set<string>>();
      const answers = new Map<string, Set<number>>();
      const note = ({ nodeId, incarnation: of }: Pick<NodeRow, 'nodeId' | 'incarnation'>): void => {
        given.getOrInsert(nodeId, new Set()).add(of);
        answers.getOrInsert(of, new Set()).add(nodeId);
      };
      const one = async (of: number, at: number): Promise<void> => {
        const wanted = below(random, 3) === 0 ? { nodeId: 2 + below(random, 8) } : {};
        try {
          const row = await ask(stores, at, (store) => store.admit({ ...newcomer(of), ...wanted }));
          note(row);
          if (below(random, 3) > 0) return;
          await ask(stores, at, (store) => store.update(row.nodeId, { state: 'lost' }));
          note(await ask(stores, at, (store) => store.retire(row.nodeId, 'operator')));
        } catch (error) {
          assert.ok(['NODE_ID_TAKEN', 'REMOVED'].includes((error as RegistryError).code), String(error));
        }
      };
      const requests = Array.from({ length: 12 }, () => one(100 + below(random, 5), below(random, 3)));
      await shard.drive(Promise.all(requests));
      // Commands that were considered lost arrive, too.
      while (await shard.step());
      const { nodes, removed } = await shard.drive(ask(stores, 0, (store) => store.read(true)));
      for (const row of nodes.values()) note(row);
      for (const [of, ids] of answers) assert.equal(ids.size, 1, `${of} has ${[...ids].join()}`);
      for (const [id, owners] of given) assert.equal(owners.size, 1, `${id} belongs to ${[...owners].join()}`);
      for (const id of nodes.keys()) assert.ok(!removed.has(id));
    }),
    { numRuns: 100 },
  ));

test('readers see restored keyspaces before the registry exists, and afterwards only its rows', async () => {
  const shard = new MemorySystemShard(createSeededRandom(1));
  const restoredKeyspaces = [{ name: 'orders', id: 7, replicas: 3, state: 'restoring', shards: [] }] as const;
  const deps = { clock: new ManualClock(), log: silentLog, shard: shard.access(1) };
  const store = new RegistryStore({ ...deps, restoredKeyspaces }, { timeoutMs: 1000 });
  const other = new RegistryStore(deps, { timeoutMs: 1000 });
  const seen = async () => {
    const registries = [store.local(), await shard.drive(store.read(true)), other.local()];
    return registries.map(({ placement }) => placement.keyspaces.get('orders')?.id);
  };
  assert.deepEqual(await seen(), [7, 7, undefined]);
  assert.equal(store.local(), store.local());
  await shard.drive(store.adopt(cluster, [rowOf(1)]));
  assert.deepEqual(await seen(), [7, 7, 7]);
  await shard.drive(
    store.changePlacement(({ placement }) =>
      placement.keyspaces.size > 0 ? { deleteKeyspaces: ['orders'] } : undefined,
    ),
  );
  assert.deepEqual(await seen(), [undefined, undefined, undefined]);
});
