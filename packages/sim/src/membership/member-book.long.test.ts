import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Machine } from '../machine/machine.js';
import { MemberBook, type VoteMove } from './member-book.js';

const SETTLE_MS = 1000;

/** Node 1 is the only voter of shard 0; nodes 2 and 3 are learners. */
function oneVoter() {
  const replica = { shard: 0, flushedIndex: 0, confHistory: { changes: [] } };
  const machine = (nodeId: number) =>
    ({ nodeId, lostNodeIds: [], misreader: { isArmed: false }, shards: { all: [replica] } }) as unknown as Machine;
  const learner = machine(2);
  const machines = [machine(1), learner, machine(3)];
  const first = { voters: [1], votersOutgoing: [], learners: [2, 3], learnersNext: [], autoLeave: false };
  const clock = { nowMs: 0 };
  const book = new MemberBook(machines, first, { nowMs: () => clock.nowMs, settleMs: SETTLE_MS });
  for (const one of machines) book.look(one);
  return { book, clock, learner };
}

const CASES: readonly (readonly [string, VoteMove, boolean])[] = [
  ['the only voter leaves or is demoted', { from: 1 }, false],
  ['a learner is promoted', { to: 2 }, false],
  ['another learner leaves', { from: 3 }, true],
  ['the voter is promoted', { to: 1 }, true],
];

for (const [request, move, mayLoseLater] of CASES) {
  test(`long after ${request}, a learner ${mayLoseLater ? 'may' : 'may not'} lose its data`, () => {
    const { book, clock, learner } = oneVoter();
    book.requestMove(move);
    assert.equal(book.mayLose(learner), false);
    clock.nowMs += 100 * SETTLE_MS;
    assert.equal(book.mayLose(learner), mayLoseLater);
  });
}

test('a refused request protects no learner, and does not undo an earlier one', () => {
  const { book, clock, learner } = oneVoter();
  book.requestMove({ from: 1 })();
  assert.equal(book.mayLose(learner), true);
  book.requestMove({ from: 1 });
  clock.nowMs += 100 * SETTLE_MS;
  book.requestMove({ from: 1 })();
  assert.equal(book.mayLose(learner), false);
});
