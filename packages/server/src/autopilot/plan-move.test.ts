import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ConfState, confStateOf } from '@kvorum/core/raft/snapshot.js';
import { haveSameNodes, type ShardRow } from '../registry/placement.js';
import { newShardRow } from '../placement/keyspace-changes.js';
import { memberViews } from './member-views.js';
import { isSettled, type MoveView, planMove, reportMembers } from './plan-move.js';
import { votersAfter } from './plan-step.js';

interface Given {
  readonly voters: readonly number[];
  readonly learners?: readonly number[];
  readonly wanted: readonly number[];
  readonly corrupt?: readonly number[];
  readonly down?: readonly number[];
  /** They answer, but wait for a snapshot. */
  readonly empty?: readonly number[];
  /** They lack only the last configuration entry. */
  readonly behind?: readonly number[];
  readonly leader?: number;
  readonly isDrained?: boolean;
}

function membership(lists: Partial<ConfState>): ConfState {
  return { ...confStateOf([]), ...lists };
}

function viewOf(given: Given): MoveView {
  const { voters, learners = [], wanted, corrupt = [], down = [], empty = [], behind = [] } = given;
  const progress = [...voters, ...learners].map((nodeId) => ({
    nodeId,
    state: empty.includes(nodeId) ? ('snapshot' as const) : ('replicate' as const),
    match: empty.includes(nodeId) ? 0 : behind.includes(nodeId) ? 99 : 100,
    isRecentlyActive: !down.includes(nodeId),
  }));
  const { leader = 1, isDrained = true } = given;
  const confState = membership({ voters, learners });
  const members = memberViews({ leader, sinceIndex: 100, lastIndex: 100, progress });
  return { row: { wanted, corrupt }, leader, confState, members, isDrained };
}

const three = [1, 2, 3];
const cases: readonly (readonly [string, Given, string | undefined])[] = [
  ['all is as wanted', { voters: three, wanted: [3, 1, 2] }, undefined],
  ['a new node learns first', { voters: three, wanted: [1, 2, 4] }, 'addLearner 4'],
  ['then it replaces the old one', { voters: three, learners: [4], wanted: [1, 2, 4] }, 'addVoter 4, addLearner 3'],
  ['not without its snapshot', { voters: three, learners: [4], wanted: [1, 2, 4], empty: [4] }, undefined],
  ['not without the entry that added it', { voters: three, learners: [4], wanted: [1, 2, 4], behind: [4] }, undefined],
  ['not while it is down', { voters: three, learners: [4], wanted: [1, 2, 4], down: [4] }, undefined],
  ['a former voter drains', { voters: three, learners: [4], wanted: three, isDrained: false }, undefined],
  ['then it is removed', { voters: three, learners: [4], wanted: three }, 'remove 4'],
  ['at once if it is down', { voters: three, learners: [4], wanted: three, isDrained: false, down: [4] }, 'remove 4'],
  ['the leader goes last', { voters: three, learners: [4, 5], wanted: [4, 5, 3] }, 'addVoter 4, addLearner 2'],
  [
    'a dead voter goes first',
    { voters: three, learners: [4, 5], wanted: [1, 4, 5], down: [3] },
    'addVoter 4, addLearner 3',
  ],
  ['a shard grows before it moves', { voters: [1], learners: [2, 3], wanted: [2, 3] }, 'addVoter 2'],
  ['a shard shrinks', { voters: three, wanted: [1, 2] }, 'addLearner 3'],
  ['not to a majority that is down', { voters: three, wanted: [1, 2], down: [2] }, undefined],
  ['a corrupt voter needs no replacement', { voters: three, wanted: three, corrupt: [2] }, 'addLearner 2'],
  ['a corrupt node is not added', { voters: [1, 3], wanted: three, corrupt: [2] }, undefined],
  ['a voter stays if its successor is corrupt', { voters: three, wanted: [1, 2, 4], corrupt: [4] }, undefined],
  ['nothing happens without a majority', { voters: three, wanted: [1, 4, 5], down: [2], empty: [3] }, undefined],
];

for (const [name, given, expected] of cases) {
  test(`a move: ${name}`, () => {
    const changes = planMove(viewOf(given))?.changes.map(({ type, nodeId }) => `${type} ${nodeId}`);
    assert.equal(changes?.join(', '), expected);
  });
}

test('a single replica moves through a joint configuration that its successor leaves', () => {
  const view = viewOf({ voters: [1], learners: [2], wanted: [2] });
  assert.equal(planMove(view)?.staysJoint, true);
  const confState = membership({ voters: [2], votersOutgoing: [1], learnersNext: [1] });
  assert.deepEqual(planMove({ ...view, confState }), { reason: 'leaveJoint', changes: [] });
  assert.equal(planMove({ ...view, confState: { ...confState, autoLeave: true } }), undefined);
});

test('a report keeps every member and every wanted node among the holders', () => {
  const row: ShardRow = { ...newShardRow(2, 'a', 'empty', three), wanted: [1, 2, 4], holders: [1, 2, 3, 4, 5] };
  const reported = (confState: ConfState) => {
    const after = reportMembers(row, confState);
    return after && [after.voters, after.holders];
  };
  assert.deepEqual(reported(membership({ voters: three })), [three, [1, 2, 3, 4]]);
  assert.deepEqual(reported(membership({ voters: [1, 2, 4], learners: [3] }))?.[1], [1, 2, 3, 4]);
  assert.equal(reported(membership({ voters: [1, 2, 4], votersOutgoing: three })), undefined);
  const done = membership({ voters: [1, 2, 4] });
  const after = reportMembers(row, done) ?? row;
  assert.deepEqual([after.holders, reportMembers(after, done)], [[1, 2, 4], undefined]);
  assert.deepEqual([isSettled(row, done), isSettled(after, done)], [false, true]);
});

test('from any members to any wanted ones, steps keep a live majority and enough voters, and end', () => {
  for (let seed = 1; seed <= 500; seed += 1) {
    let state = Math.imul(seed, 0x9e3779b1) >>> 0;
    const below = (limit: number): number => {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
      return Math.floor((state / 2 ** 32) * limit);
    };
    const some = (count: number): number[] => {
      const nodes = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
      return Array.from({ length: count }).flatMap(() => nodes.splice(below(nodes.length), 1));
    };
    let voters: readonly number[] = some(1 + below(7));
    let learners = some(below(3)).filter((id) => !voters.includes(id));
    const wanted = some(1 + below(7));
    const fewest = Math.min(voters.length, wanted.length);
    // Nodes fail and fall behind during the first rounds; then a move takes at most three steps per node.
    for (let round = 0; round < 60; round += 1) {
      const leader = voters[below(voters.length)] ?? 0;
      const troubled = (): number[] => some(round < 20 ? below(4) : 0).filter((id) => id !== leader);
      const [down, behind] = [troubled(), troubled()];
      const step = planMove(viewOf({ voters, learners, wanted, down, behind, leader }));
      if (step === undefined) continue;
      const after = votersAfter(voters, step);
      const where = `seed ${seed}, round ${round}`;
      for (const set of [voters, after])
        assert.ok(set.filter((id) => !down.includes(id)).length * 2 > set.length, where);
      assert.ok(after.length >= fewest, where);
      for (const id of after.filter((each) => !voters.includes(each)))
        assert.ok(learners.includes(id) && wanted.includes(id) && ![...down, ...behind].includes(id), where);
      for (const { type, nodeId } of step.changes) {
        assert.ok(!wanted.includes(nodeId) || !(voters.includes(nodeId) || type === 'remove'), where);
        learners = learners.filter((id) => id !== nodeId).concat(type === 'addLearner' ? [nodeId] : []);
      }
      voters = after;
    }
    assert.ok(haveSameNodes(voters, wanted) && learners.length === 0, `seed ${seed}`);
  }
});
