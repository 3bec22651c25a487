import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_PLACEMENT, type KeyspaceRow, type Placement, type ShardRow } from '../registry/placement.js';
import type { NodeRow } from '../registry/registry.js';
import { newShardRow } from './keyspace-changes.js';
import { nextSplitChange, splitsOf } from './splits.js';

interface Case {
  readonly keyspace?: Partial<KeyspaceRow>;
  readonly first?: Partial<ShardRow>;
  readonly second?: Partial<ShardRow>;
  readonly placement?: Partial<Placement>;
  readonly node?: Partial<NodeRow>;
  readonly silent?: number;
}

/** Two shards on nodes 1 to 3, which should become eight. */
function inputOf({ keyspace, first, second, placement, node, silent }: Case) {
  const voters = [1, 2, 3];
  const shards = new Map(
    [first, second].map((own, at) => [
      at + 2,
      { ...newShardRow(at + 2, 's', 'empty', voters, [at * 8192, (at + 1) * 8192]), voters, ...own },
    ]),
  );
  const row: KeyspaceRow = { name: 's', id: 1, replicas: 3, state: 'active', isSharded: true, shards: [2, 3] };
  const keyspaces = new Map([['s', { ...row, targetShards: 8, ...keyspace }]]);
  const common = {
    incarnation: '',
    peerAddress: '',
    clientAddress: '',
    zone: '',
    version: '',
    state: 'active',
  } as const;
  const nodes = new Map(voters.map((nodeId) => [nodeId, { ...common, nodeId, ...node }]));
  return [
    { nodes, placement: { ...EMPTY_PLACEMENT, keyspaces, shards, ...placement } },
    (id: number) => id !== silent,
  ] as const;
}

const copying = { split: { phase: 'copying', waitsFor: [] } } as const;
const replaced = { holders: [1, 2, 4], split: { phase: 'replaced', waitsFor: [4] } } as const;
const bySize = { targetShards: 2, splitAtBytes: 1 };
const elsewhere = { voters: [4], planned: [4], wanted: [4], holders: [4] };

const cases: readonly (readonly [string, Case, string])[] = [
  ['a node splits one shard at a time', {}, 'due 3, busy 3'],
  ['other nodes split at the same time', { second: elsewhere }, 'due 3, due 3'],
  ['a pause only starts no more', { second: copying, placement: { isPaused: true } }, 'paused 3, copying 3'],
  ['a silent voter cancels', { first: copying, silent: 2 }, 'silent 3, silent 3'],
  ['a slow founder goes first', { first: replaced }, 'ending 1, busy 3'],
  ['a silent founder holds up no other shard', { first: replaced, silent: 4 }, 'ending 1, due 3'],
  ['a move cancels', { first: { ...copying, wanted: [1, 2, 4] } }, 'moving 3, busy 3'],
  ['repairs go first', { second: { voters: [1, 2] } }, 'repair 3, moving 3'],
  ['a node at its limit of replicas', { node: { replicasMax: 2 } }, 'replicas 3, replicas 3'],
  ['an obstacle holds up no other shard', { first: { splitObstacle: { nodeId: 1, reason: 'disk' } } }, 'disk 3, due 3'],
  ['the obstacle of a former voter', { first: { splitObstacle: { nodeId: 9, reason: 'disk' } } }, 'due 3, busy 3'],
  ['by size', { keyspace: bySize, first: { isOversized: true } }, 'due 1'],
  ['not below 64 slots', { keyspace: bySize, first: { isOversized: true, slots: [0, 64] } }, ''],
  ['not a plain keyspace', { keyspace: { isSharded: undefined } }, ''],
  ['not in a drop', { keyspace: { state: 'dropping' } }, ''],
];

for (const [name, given, expected] of cases)
  test(`which shards split: ${name}`, () => {
    const splits = splitsOf(...inputOf(given));
    assert.equal(splits.map(({ state, reason = state, count }) => `${reason} ${count}`).join(', '), expected);
  });

test('a parent ends when no founder still needs it, and no recovery', () => {
  const ends = (waitsFor: number[], second: Partial<ShardRow> = {}): boolean => {
    const first = { children: [3, 4], split: { phase: 'replaced', waitsFor } } as const;
    return nextSplitChange(...inputOf({ first, second }))?.endShards !== undefined;
  };
  assert.deepEqual(
    [ends([]), ends([1]), ends([1], elsewhere), ends([], { isStopped: true })],
    [true, false, true, false],
  );
});
