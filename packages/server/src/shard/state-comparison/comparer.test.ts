import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StateHashes } from '@kvorum/core/kv/meta.js';
import { COMPARISONS_KEPT, type ComparisonOutput, StateComparer } from './comparer.js';

function hashesAt(appliedIndex: number, content = 1): StateHashes {
  return {
    appliedIndex,
    appliedTerm: 2,
    currentRevision: 10,
    compactRevision: 0,
    isCompacting: false,
    chainHash: { low: 1, high: 0 },
    contentHash: { low: content, high: 0 },
  };
}

function setup(nodeId: number, leader: number | undefined) {
  const at = { leader };
  const comparer = new StateComparer(() => ({
    nodeId,
    leader: at.leader,
    isLeader: at.leader === nodeId,
    voters: { incoming: [1, 2, 3], outgoing: [] },
  }));
  return { comparer, at };
}

const report = (hashes: StateHashes) => ({ hashes, accusation: undefined });
const minority = { cause: 'minority', differsIn: 'content' } as const;
const sendTo = (to: number, hashes: StateHashes): ComparisonOutput => ({ kind: 'send', to, message: report(hashes) });

test('a follower reports what it applied to the leader, and again to the next one', () => {
  const { comparer, at } = setup(2, 1);
  assert.deepEqual(comparer.applied(hashesAt(5)), [sendTo(1, hashesAt(5))]);
  at.leader = undefined;
  assert.deepEqual(comparer.leaderChanged(), []);
  assert.deepEqual(comparer.applied(hashesAt(9)), []);
  at.leader = 3;
  assert.deepEqual(comparer.leaderChanged(), [sendTo(3, hashesAt(5)), sendTo(3, hashesAt(9))]);
});

test('reports are sent again after a reconnect to the leader', () => {
  const { comparer } = setup(2, 1);
  comparer.applied(hashesAt(5));
  assert.deepEqual(comparer.connected(3), []);
  assert.deepEqual(comparer.connected(1), [sendTo(1, hashesAt(5))]);
});

test('a leader informs the minority, at each report again, and reports once that a quorum is equal', () => {
  const { comparer } = setup(1, 1);
  const verdict: ComparisonOutput = {
    kind: 'send',
    to: 3,
    message: { hashes: hashesAt(5, 7), accusation: minority },
  };
  assert.deepEqual(comparer.received(3, report(hashesAt(5, 7))), []);
  assert.deepEqual(comparer.applied(hashesAt(5)), [{ kind: 'differs', index: 5 }]);
  assert.deepEqual(comparer.received(2, report(hashesAt(5))), [{ kind: 'equal', index: 5 }, verdict]);
  assert.deepEqual(comparer.received(3, report(hashesAt(5, 7))), [verdict]);
});

test('a leader remembers corrupt replicas until it sees a correct state, or leads again', () => {
  const { comparer } = setup(1, 1);
  const compare = (index: number, content: number): boolean => {
    for (const node of [1, 2]) comparer.received(node, report(hashesAt(index)));
    comparer.received(3, report(hashesAt(index, content)));
    return comparer.isAccused(3);
  };
  assert.equal(compare(5, 7), true);
  assert.equal(comparer.isAccused(2), false);
  assert.equal(compare(4, 1), true, 'an older state says nothing of what came later');
  assert.equal(compare(6, 1), false);
  comparer.received(3, report(hashesAt(5, 7)));
  assert.equal(comparer.isAccused(3), false, 'told again, late');
  assert.equal(compare(7, 7), true);
  // Reported before a quorum was known to agree; and a state during compaction has no comparable content.
  const inOrder = (index: number, third: StateHashes): boolean => {
    comparer.received(1, report(hashesAt(index)));
    comparer.received(3, report(third));
    comparer.received(2, report(hashesAt(index)));
    return comparer.isAccused(3);
  };
  assert.equal(inOrder(8, { ...hashesAt(8), isCompacting: true }), true);
  assert.equal(inOrder(9, hashesAt(9)), false);
  assert.equal(compare(10, 7), true);
  comparer.leaderChanged();
  assert.equal(comparer.isAccused(3), false);
});

test('without a majority nobody is known to be wrong', () => {
  const { comparer } = setup(1, 1);
  for (const node of [1, 2, 3]) comparer.received(node, report(hashesAt(5, node)));
  assert.deepEqual(
    [1, 2, 3].filter((node) => comparer.isAccused(node)),
    [],
  );
});

test('a corrupt leader stops itself, and knows which others are corrupt', () => {
  const { comparer } = setup(1, 1);
  comparer.applied(hashesAt(5, 7));
  comparer.received(2, report(hashesAt(5)));
  const outputs = comparer.received(3, report(hashesAt(5)));
  assert.deepEqual(outputs.at(-1), { kind: 'stop', index: 5, accusation: minority, suspects: [1] });
});

test('if all differ, the others are informed before the leader stops', () => {
  const { comparer } = setup(1, 1);
  comparer.applied(hashesAt(5, 7));
  comparer.received(2, report(hashesAt(5, 8)));
  const outputs = comparer.received(3, report(hashesAt(5, 9)));
  assert.deepEqual(
    outputs.map((output) => (output.kind === 'send' ? `to ${output.to}` : output.kind)),
    ['to 2', 'to 3', 'stop'],
  );
});

test('a verdict counts only for exactly what this replica reported', () => {
  const { comparer } = setup(3, 1);
  comparer.applied(hashesAt(5, 7));
  for (const other of [hashesAt(6, 7), hashesAt(5, 8), { ...hashesAt(5, 7), appliedTerm: 3 }]) {
    assert.deepEqual(comparer.received(1, { hashes: other, accusation: minority }), []);
  }
  assert.deepEqual(comparer.received(1, { hashes: hashesAt(5, 7), accusation: minority }), [
    { kind: 'stop', index: 5, accusation: minority, suspects: [3] },
  ]);
});

test('a verdict on a state that a snapshot has replaced is ignored', () => {
  const { comparer } = setup(3, 1);
  comparer.applied(hashesAt(5, 7));
  comparer.forgetOwn();
  assert.deepEqual(comparer.received(1, { hashes: hashesAt(5, 7), accusation: minority }), []);
});

test('a replica that lags is judged by an older index, as long as that is remembered', () => {
  const { comparer } = setup(1, 1);
  for (let index = 1; index <= COMPARISONS_KEPT; index += 1) {
    comparer.applied(hashesAt(index));
    comparer.received(2, report(hashesAt(index)));
  }
  const wrong = comparer.received(3, report(hashesAt(1, 7)));
  assert.deepEqual(wrong, [{ kind: 'send', to: 3, message: { hashes: hashesAt(1, 7), accusation: minority } }]);
  comparer.applied(hashesAt(COMPARISONS_KEPT + 1));
  assert.deepEqual(comparer.received(3, report(hashesAt(1, 7))), []);
});

test('a follower collects nothing', () => {
  const { comparer, at } = setup(2, 1);
  comparer.applied(hashesAt(5));
  assert.deepEqual(comparer.received(3, report(hashesAt(5, 7))), []);
  at.leader = 2;
  assert.deepEqual(comparer.leaderChanged(), []);
  assert.deepEqual(comparer.received(3, report(hashesAt(5, 7))), [{ kind: 'differs', index: 5 }]);
});
