import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { PlacedShards } from './placed-shards.js';

const SHARD = 2;

/** Nodes 1 and 2 vote. Entry 6 adds node 3 as a learner. */
function reportsAfter(steps: (shards: PlacedShards) => void): string[] {
  const reports: string[] = [];
  const shards = new PlacedShards((checker) => reports.push(checker));
  apply(shards, 5, confStateOf([1, 2]));
  apply(shards, 6, confStateOf([1, 2], [3]));
  steps(shards);
  return reports;
}

function apply(shards: PlacedShards, index: number, members = confStateOf([1, 2], [3]), more = {}): void {
  shards.applied(SHARD, { index, revision: index, members, isSealed: false, ...more });
}

function look(shards: PlacedShards, lastIndex: number, commit = lastIndex): void {
  shards.look({ shard: SHARD, node: 3, commit, stableIndex: lastIndex, lastIndex });
}

const cases: readonly (readonly [string, (shards: PlacedShards) => void, readonly string[]])[] = [
  ['a learner without its entry is deleted', (shards) => [look(shards, 5), shards.deleted(SHARD, 3)], []],
  [
    'a learner with its entry is deleted',
    (shards) => [look(shards, 6), shards.deleted(SHARD, 3)],
    ['members are kept'],
  ],
  ['a voter is deleted', (shards) => shards.deleted(SHARD, 2), ['members are kept']],
  ['a node outside is retired', (shards) => shards.retired(SHARD, new Map([[4, {}]])), []],
  ['a learner is retired', (shards) => shards.retired(SHARD, new Map([[3, {}]])), ['members are not retired']],
  ['a log loses entries that are not committed', (shards) => [look(shards, 6, 4), look(shards, 4)], []],
  ['a log loses a committed entry', (shards) => [look(shards, 6, 5), look(shards, 4)], ['replicas remember']],
  ['a new voter has its entry', (shards) => [look(shards, 6), apply(shards, 7, confStateOf([1, 2, 3]))], []],
  [
    'a new voter lacks its entry',
    (shards) => [look(shards, 5), apply(shards, 7, confStateOf([1, 2, 3]))],
    ['new voters have caught up'],
  ],
  [
    'an entry after the seal changes nothing',
    (shards) => [apply(shards, 7, undefined, { isSealed: true }), apply(shards, 8, undefined, { revision: 7 })],
    [],
  ],
  [
    'an entry after the seal writes',
    (shards) => [apply(shards, 7, undefined, { isSealed: true }), apply(shards, 8)],
    ['seals'],
  ],
];

for (const [name, steps, expected] of cases)
  test(`${name}: ${expected[0] ?? 'allowed'}`, () => assert.deepEqual(reportsAfter(steps), expected));
