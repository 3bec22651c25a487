import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ShardInfo } from '../../membership/keyspace-service.js';
import { type FakeKeyspace, fakeKeyspaces } from '../testing/fake-keyspaces.js';
import { describeAll, describeDefault } from './keyspace-view.js';

const own = { shard: 1, voters: [1, 2, 3], wantedVoters: 3 };
const on = [1, 2, 3];
const moving = { planned: [4, 2, 1], wanted: [4, 2, 1], holders: [1, 2, 3, 4] };
const sound: ShardInfo = {
  ...{ id: 2, replicas: on, leader: 1, learners: [], planned: on, missing: [], corrupt: [], hasMajority: true },
  ...{ firstSlot: 0, endSlot: 16_384, keys: 5, bytes: 900, historyBytes: 100 },
};

type Case = readonly [
  what: string,
  given: FakeKeyspace,
  up: number[],
  shard: Partial<ShardInfo>,
  moves: number,
  tolerated: number,
];

const cases: readonly Case[] = [
  ['all is well', { on }, on, {}, 0, 1],
  ['a plan is no replica', { on, row: moving }, [1, 2, 3, 4], { planned: [1, 2, 4] }, 1, 1],
  [
    'the replica that has applied most knows better than the row and the others',
    { on, row: moving, reports: { 4: { appliedIndex: 11, voters: [1, 2, 4], learners: [3], keys: 6 } } },
    [1, 2, 3, 4],
    { replicas: [1, 2, 4], learners: [3], planned: [1, 2, 4], keys: 6 },
    0,
    1,
  ],
  [
    'a joint configuration has a move left, and needs both majorities',
    { on, row: moving, reports: { 4: { appliedIndex: 11, voters: [1, 2, 4], votersOutgoing: on } } },
    [1, 2, 4],
    { replicas: [1, 2, 3, 4], planned: [1, 2, 4], missing: [3] },
    1,
    0,
  ],
  [
    'the leader of an older term does not count',
    { on, reports: { 2: { term: 3, leader: undefined, isBehind: false } } },
    on,
    { leader: null },
    0,
    1,
  ],
  ['a node without its replica is missing', { on, reports: { 3: null } }, on, { missing: [3] }, 0, 0],
  [
    'a corrupt replica is not believed',
    { on, reports: { 3: { isCorrupt: true, appliedIndex: 99, keys: 0 } } },
    on,
    { corrupt: [3] },
    0,
    0,
  ],
  [
    'if no replica answers, the row counts',
    { on },
    [4],
    { leader: null, missing: on, hasMajority: false, keys: 0, bytes: 0, historyBytes: 0, isSizeUnknown: true },
    0,
    0,
  ],
  ['each new replica is a move', { on, row: { planned: [1, 2, 3, 4, 5] } }, on, { planned: [1, 2, 3, 4, 5] }, 2, 1],
];

for (const [what, given, up, shard, movesLeft, toleratedFailures] of cases) {
  test(`describe: ${what}`, () => {
    const { placement, reports } = fakeKeyspaces({ orders: given }, up);
    const [, orders] = describeAll(own, placement, reports);
    assert.deepEqual(orders?.shards, [{ ...sound, ...shard }]);
    assert.deepEqual([orders.movesLeft, orders.toleratedFailures], [movesLeft, toleratedFailures]);
  });
}

test('default comes first, and a keyspace that waits for its backup has no shards', () => {
  const { placement, reports } = fakeKeyspaces({ b: { on }, a: { state: 'restoring' } }, on);
  const all = describeAll(own, placement, reports).map(({ name, state, shards }) => [name, state, shards.length]);
  assert.deepEqual(all, [
    ['default', 'active', 1],
    ['a', 'restoring', 0],
    ['b', 'active', 1],
  ]);
});

test('a node of an older version reports no replicas, and is not missing in default', () => {
  const { shards, movesLeft } = describeDefault(own, new Map([1, 2].map((nodeId) => [nodeId, undefined])));
  assert.deepEqual([shards[0]?.replicas, shards[0]?.missing, movesLeft], [on, [3], 0]);
});
