import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Random } from '../env/env.js';
import { below, createSeededRandom } from '../env/testing/seeded-random.js';
import { REPLICAS_PER_NODE_MAX } from '../registry/placement.js';
import { type PlanNode, type PlanShard, planPlacement } from './planner.js';

const SEEDS = Number(process.env['PLANNER_SEEDS'] ?? 16);

function nodesOf(count: number, zones = 1, first = 1): PlanNode[] {
  return Array.from({ length: count }, (_, at) => {
    const nodeId = first + at;
    return { nodeId, zone: zones === 1 ? '' : `zone ${nodeId % zones}`, status: 'usable' };
  });
}

function newShards(count: number, replicas: number, perKeyspace = 1): PlanShard[] {
  return Array.from({ length: count }, (_, at) => {
    return { id: at + 2, keyspace: `keyspace ${Math.floor(at / perKeyspace)}`, replicas, nodes: [] };
  });
}

function placed(nodes: readonly PlanNode[], shards: readonly PlanShard[]): PlanShard[] {
  const plan = planPlacement(nodes, shards);
  return shards.map((shard) => ({ ...shard, nodes: plan.get(shard.id) ?? [] }));
}

function countsOf(nodeIds: readonly number[]): (nodeId: number) => number {
  const counts = new Map<number, number>();
  for (const nodeId of nodeIds) counts.set(nodeId, (counts.get(nodeId) ?? 0) + 1);
  return (nodeId) => counts.get(nodeId) ?? 0;
}

function groups<T>(items: readonly T[], keyOf: (item: T) => string): T[][] {
  return [...Map.groupBy(items, keyOf).values()];
}

const spread = (values: readonly number[]): number => Math.max(...values) - Math.min(...values);
const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
const replicasOn = (shards: readonly PlanShard[]) => countsOf(shards.flatMap(({ nodes }) => nodes));

function copies(before: readonly PlanShard[], after: readonly PlanShard[]): number {
  return sum(after.map(({ nodes }, at) => nodes.filter((id) => !before[at]?.nodes.includes(id)).length));
}

/**
 * No balanced plan copies less. Each shard must replace the replicas that it loses. And within each zone, each node
 * must be filled up to its share of all replicas, and of each keyspace; those that have most get the remainder.
 */
function fewestCopies(nodes: readonly PlanNode[], before: readonly PlanShard[], after: readonly PlanShard[]): number {
  const zones = groups(nodes, ({ zone }) => zone);
  const toFill = (from: readonly PlanShard[], to: readonly PlanShard[]): number => {
    const [had, has] = [replicasOn(from), replicasOn(to)];
    const ofZone = (zone: readonly PlanNode[]): number => {
      const sorted = (count: (nodeId: number) => number) =>
        zone.map(({ nodeId }) => count(nodeId)).sort((a, b) => a - b);
      const old = sorted(had);
      return sum(sorted(has).map((count, at) => Math.max(0, count - (old[at] ?? 0))));
    };
    return sum(zones.map(ofZone));
  };
  const [old, now] = [before, after].map((shards) => groups(shards, ({ keyspace }) => keyspace));
  const byKeyspace = sum((now ?? []).map((shards, at) => toFill(old?.[at] ?? [], shards)));
  return Math.max(toFill(before, after), byKeyspace);
}

function assertSound(nodes: readonly PlanNode[], shards: readonly PlanShard[], label: string): void {
  const zones = groups(nodes, ({ zone }) => zone);
  const zoneOf = new Map(nodes.map(({ nodeId, zone }) => [nodeId, zone]));
  for (const { nodes: on, replicas } of shards) {
    assert.equal(new Set(on).size, Math.min(replicas, nodes.length), label);
    assert.equal(new Set(on.map((id) => zoneOf.get(id))).size, Math.min(replicas, zones.length), label);
  }
  for (const some of [shards, ...groups(shards, ({ keyspace }) => keyspace).filter(({ length }) => length > 1)]) {
    const count = replicasOn(some);
    for (const zone of zones) assert.ok(spread(zone.map(({ nodeId }) => count(nodeId))) <= 1, `${label}: balance`);
  }
}

function shuffled<T>(random: Random, items: readonly T[]): T[] {
  return items
    .map((item) => ({ item, rank: random.float() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);
}

/** Nodes join, nodes leave, both, or the number of replicas changes. */
function changed(random: Random, nodes: readonly PlanNode[], shards: readonly PlanShard[], zones: number) {
  const kind = below(random, 4);
  const some = (): number => 1 + below(random, Math.ceil(nodes.length / (1 + below(random, 8))));
  const kept = kind === 1 || kind === 2 ? shuffled(random, nodes).slice(0, Math.max(3, nodes.length - some())) : nodes;
  const first = Math.max(...nodes.map(({ nodeId }) => nodeId)) + 1;
  const added = kind === 0 || kind === 2 ? nodesOf(Math.min(some(), 256 - kept.length), zones, first) : [];
  const replicas = 1 + below(random, 5);
  const keyspace = shards[below(random, shards.length)]?.keyspace;
  const altered = shards.map((shard) => (kind === 3 && shard.keyspace === keyspace ? { ...shard, replicas } : shard));
  return { nodes: [...kept, ...added], shards: altered };
}

test('on 3 to 256 nodes, a plan is balanced, keeps zones apart, is stable, and copies at most 1.2 times the minimum', (t) => {
  let [copied, fewest] = [0, 0];
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const random = createSeededRandom(seed);
    const zones = [1, 1, 2, 3, 3, 5][below(random, 6)] ?? 1;
    const size = seed === 1 ? 256 : Math.round(3 * (256 / 3) ** (random.float() ** 2));
    let nodes = nodesOf(size, zones);
    const count = 1 + below(random, Math.min(4 * size, 120));
    let shards = placed(nodes, newShards(count, [3, 3, 1, 5][below(random, 4)] ?? 3, seed % 2 === 0 ? 16 : 1));
    for (let step = 0; step < 4; step += 1) {
      const label = `seed ${seed}, step ${step}`;
      const next = changed(random, nodes, shards, zones);
      const after = placed(next.nodes, next.shards);
      assertSound(next.nodes, after, label);
      assert.deepEqual(placed(next.nodes, after), after, `${label}: a plan needs no further change`);
      const plan = planPlacement(shuffled(random, next.nodes), shuffled(random, next.shards));
      assert.deepEqual(plan, new Map(after.map(({ id, nodes: on }) => [id, on])), `${label}: same input, same plan`);
      const [moves, minimum] = [copies(shards, after), fewestCopies(next.nodes, shards, after)];
      // After other changes, no plan may reach this bound. The next test has the exact minimum for those.
      const isJoin = next.nodes.length > nodes.length && nodes.every((node) => next.nodes.includes(node));
      if (isJoin) assert.ok(moves <= 1.2 * minimum, `${label}: ${moves} copies, where ${minimum} may be enough`);
      [copied, fewest] = [copied + moves, fewest + minimum];
      [nodes, shards] = [next.nodes, after];
    }
  }
  assert.ok(copied <= 1.2 * fewest);
  t.diagnostic(`${copied} copies; no plans could have fewer than ${fewest}`);
});

function choices<T>(items: readonly T[], count: number): T[][] {
  if (count === 0) return [[]];
  return items.flatMap((item, at) => choices(items.slice(at + 1), count - 1).map((rest) => [item, ...rest]));
}

test('of all placements of a small cluster, none is more even, or as even with fewer copies', () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const random = createSeededRandom(seed);
    const nodes = nodesOf(3 + below(random, 3), 1 + below(random, 3));
    const ids = nodes.map(({ nodeId }) => nodeId);
    const before = newShards(3, 1, 1 + below(random, 3)).map((shard) => {
      const present = shuffled(random, [...ids, 98, 99]).slice(0, below(random, 5));
      return { ...shard, replicas: 1 + below(random, 3), nodes: present };
    });
    const squares = <T>(items: readonly T[], keyOf: (item: T) => string): number =>
      sum(groups(items, keyOf).map(({ length }) => length ** 2));
    const scoreOf = (after: readonly PlanShard[]): number => {
      const all = after.flatMap((shard) => shard.nodes.map((nodeId) => ({ ...shard, nodeId })));
      const zones = squares(all, ({ id, nodeId }) => `${id} ${nodes[nodeId - 1]?.zone}`);
      const keyspaces = squares(all, ({ keyspace, nodeId }) => `${keyspace} ${nodeId}`);
      return (
        ((zones * 100 + keyspaces) * 100 + squares(all, ({ nodeId }) => `${nodeId}`)) * 100 + copies(before, after)
      );
    };
    const plans = before.reduce<PlanShard[][]>(
      (heads, shard) =>
        heads.flatMap((head) => choices(ids, shard.replicas).map((on) => [...head, { ...shard, nodes: on }])),
      [[]],
    );
    assert.equal(scoreOf(placed(nodes, before)), Math.min(...plans.map(scoreOf)), `seed ${seed}`);
  }
});

test('leaders are spread within one, and stay where they are if nothing changes', () => {
  for (const [size, zones, count] of [
    [3, 1, 128],
    [6, 3, 12],
    [4, 1, 12],
    [40, 1, 100],
  ] as const) {
    const nodes = nodesOf(size, zones);
    const shards = placed(nodes, placed(nodes.slice(0, 3), newShards(count, 3)));
    const leads = countsOf(shards.map(({ nodes: on }) => on[0] ?? 0));
    assert.ok(spread(nodes.map(({ nodeId }) => leads(nodeId))) <= 1, `${size} nodes`);
    assert.deepEqual(placed(nodes, shards), shards);
  }
});

test('full, in-memory and draining nodes hold only what no better node can take', () => {
  const cases: [PlanNode['status'][], number[], number[]][] = [
    [
      ['draining', 'usable', 'usable', 'usable'],
      [2, 1, 3],
      [2, 3, 4],
    ],
    [
      ['draining', 'usable', 'usable'],
      [2, 1, 3],
      [2, 1, 3],
    ],
    [
      ['draining', 'usable', 'usable', 'full'],
      [2, 1, 3],
      [2, 1, 3],
    ],
    [
      ['draining', 'usable', 'draining'],
      [1, 2, 3],
      [2, 1, 3],
    ],
    [['draining', 'usable', 'usable'], [2], [2, 3]],
    [
      ['full', 'usable', 'usable', 'usable'],
      [2, 1, 3],
      [2, 3, 4],
    ],
    [
      ['full', 'usable', 'full', 'memory'],
      [1, 2, 3],
      [2, 1, 3],
    ],
    [
      ['memory', 'usable', 'usable', 'usable'],
      [2, 1, 3],
      [2, 3, 4],
    ],
    [
      ['draining', 'usable', 'usable', 'memory'],
      [2, 1, 3],
      [2, 3, 4],
    ],
    [
      ['memory', 'memory', 'memory', 'memory'],
      [2, 1, 3],
      [2, 1, 3],
    ],
    [
      ['usable', 'usable'],
      [1, 2, 9],
      [1, 2],
    ],
  ];
  for (const [statuses, before, after] of cases) {
    const nodes = statuses.map((status, at) => ({ nodeId: at + 1, zone: '', status }));
    const plan = planPlacement(nodes, [{ id: 2, keyspace: 'a', replicas: 3, nodes: before }]);
    assert.deepEqual(plan.get(2), after, statuses.join());
  }
});

test('no node gets more replicas than the limit', () => {
  const shards = placed(nodesOf(2), newShards(REPLICAS_PER_NODE_MAX + 1, 2));
  assert.deepEqual([1, 2].map(replicasOn(shards)), [REPLICAS_PER_NODE_MAX, REPLICAS_PER_NODE_MAX]);
});
