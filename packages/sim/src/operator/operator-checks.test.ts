import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimCluster } from '../sim-cluster.js';
import { Tally } from '../world/tally.js';
import { OperatorChecks } from './operator-checks.js';

const SHARD = 2;

/** Asks after each step by which node 4 replaces node 3, with no `look` in between. Node 3 hangs at the first step. */
function answersDuringExchange<T>(ask: (checks: OperatorChecks) => T): readonly T[] {
  const replicas = [
    { voters: [1, 2, 3], votersOutgoing: [] },
    { voters: [1, 2, 4], votersOutgoing: [1, 2, 3] },
    { voters: [1, 2, 4], votersOutgoing: [] },
  ].map((members, at) => ({ shard: SHARD, machine: { appliedIndex: at + 1 }, raw: { confState: () => members } }));
  const [leader, hung] = [{ all: replicas.slice(0, 1) }, { all: replicas.slice(0, 1) }];
  const cluster = { machines: [{ shards: leader }, { shards: hung }] } as unknown as SimCluster;
  const checks = new OperatorChecks(cluster, new Tally(), (_, message) => assert.fail(message));
  return replicas.map((replica) => {
    leader.all = [replica];
    return ask(checks);
  });
}

test('the checkers name the voters that a shard has now', () => {
  const answers = answersDuringExchange(({ majorities }) => majorities.votersOf(SHARD).join(' '));
  assert.deepEqual(answers, ['1 2 3', '1 2 4 1 2 3', '1 2 4']);
});

test('a majority is counted among the voters that a shard has now', () => {
  const suffice = (nodes: number[]) => answersDuringExchange((checks) => checks.lostMajority(nodes) === undefined);
  assert.deepEqual(suffice([1, 4]), [false, false, true]);
  assert.deepEqual(suffice([1, 3]), [true, false, false]);
});
