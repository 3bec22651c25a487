/** The planner and the exchanges together, on random clusters whose moves end at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { planExchange } from '../placement/exchange.js';
import { createKeyspace } from '../placement/keyspace-changes.js';
import { EMPTY_PLACEMENT, type KeyspaceRow, type ShardRow } from '../registry/placement.js';
import type { NodeRow } from '../registry/registry.js';
import { nextPlacementChange } from './next-change.js';

const MIB = 2 ** 20;

function cluster(size: number, zones: number, shardCounts: readonly number[]) {
  const nodes = new Map<number, NodeRow>();
  const texts = { incarnation: '', peerAddress: '', clientAddress: '', version: '' };
  for (let nodeId = 1; nodeId <= size; nodeId += 1)
    nodes.set(nodeId, { nodeId, ...texts, zone: `${nodeId % zones}`, state: 'active' });
  const shards = new Map<number, ShardRow>();
  const placement = { ...EMPTY_PLACEMENT, keyspaces: new Map<string, KeyspaceRow>(), shards };
  const registry = { nodes, placement };
  const finish = (row: ShardRow) => shards.set(row.id, { ...row, voters: row.wanted, holders: row.wanted });
  for (const [at, count] of shardCounts.entries()) {
    const change = createKeyspace(registry, { name: `k${at}`, id: 1, replicas: 3, shards: count }, () => true);
    for (const row of change?.keyspaces ?? []) placement.keyspaces.set(row.name, row);
    change?.shards?.forEach(finish);
    placement.nextShardId += count;
  }
  /** Returns how many replicas were copied. */
  const settle = (exchangesMax = Number.POSITIVE_INFINITY): number => {
    for (let copies = 0, round = 0; round < 500; round += 1) {
      const exchange = round < exchangesMax ? planExchange(registry) : [];
      const change = nextPlacementChange({ ...registry, stateOf: () => 'heard', isSettled: true, exchange });
      if (change === undefined) return copies;
      for (const row of change.shards ?? []) {
        copies += row.holders.length - row.voters.length;
        finish(row);
      }
    }
    return assert.fail('the moves never end');
  };
  const resize = (sizeOf: (row: ShardRow) => number | undefined): void => {
    for (const row of shards.values()) shards.set(row.id, { ...row, bytes: sizeOf(row) });
  };
  const fullest = (): number => {
    const loads = [...nodes.keys()].map((id) =>
      [...shards.values()].reduce((sum, { voters, bytes = 0 }) => sum + (voters.includes(id) ? bytes : 0), 0),
    );
    return (Math.max(...loads) * size) / loads.reduce((sum, bytes) => sum + bytes);
  };
  settle();
  return { registry, settle, resize, fullest };
}

test('the fullest node ends within 1.2 times the mean, and sizes that fluctuate move nothing back and forth', () => {
  let uneven = 0;
  for (let seed = 1; seed <= 60; seed += 1) {
    const random = createSeededRandom(seed);
    const [size, zones] = seed % 2 === 0 ? [4 + (seed % 7), 1] : [seed % 4 === 1 ? 6 : 9, 3];
    const { settle, resize, fullest } = cluster(size, zones, seed % 3 === 0 ? [32] : [16, 4, 1, 1]);
    const sizes = Array.from({ length: 40 }, () => 1_000 * MIB * random.float() ** 2);
    resize(({ id }) => sizes[id]);
    if (fullest() > 1.2) uneven += 1;
    settle();
    assert.ok(fullest() <= 1.2, `seed ${seed}: ${fullest()}`);
    let copies = 0;
    for (let round = 0; round < 20; round += 1) {
      resize(({ id }) => (sizes[id] ?? 0) * (0.97 + 0.06 * random.float()));
      copies += settle();
    }
    // Nodes just below the limit may cross it once.
    assert.ok(copies <= 4, `seed ${seed}: ${copies} copies`);
  }
  assert.ok(uneven >= 30, `${uneven} were uneven`);
});

test('with any zones and sizes, the planner accepts each exchange, and none makes the fullest node fuller', () => {
  for (let seed = 1; seed <= 60; seed += 1) {
    const random = createSeededRandom(seed);
    const { registry, settle, resize, fullest } = cluster(4 + (seed % 7), 1 + (seed % 5), [8, 2, 2, 1, 1]);
    resize(() => Math.round(1_000 * MIB * random.float() ** 6));
    for (let round = 0, moves = 1; moves > 0; round += 1) {
      const before = fullest();
      moves = planExchange(registry).length;
      assert.equal(settle(1), moves, `seed ${seed}`);
      assert.ok(fullest() <= before && round < 50, `seed ${seed}`);
    }
  }
});

test('nothing is exchanged for a few megabytes, while a size is unknown, or during a pause', () => {
  const { registry, settle, resize } = cluster(6, 1, [16]);
  resize(({ voters }) => (voters.includes(1) ? 3 * MIB : 0));
  assert.equal(settle(), 0);
  resize(({ voters }) => (voters.includes(1) ? 100 * MIB : undefined));
  assert.equal(settle(), 0);
  resize(({ bytes = 0 }) => bytes);
  registry.placement.isPaused = true;
  assert.equal(settle(), 0);
  registry.placement.isPaused = false;
  assert.ok(settle() > 0);
});
