import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confStateOf } from './snapshot.js';
import { elect, messageFrom, startHarness } from './testing/node-harness.js';

/** A leader whose log begins after index 1. Both followers have acknowledged its last entry, 2. */
function leader() {
  const harness = startHarness([1, 2, 3]);
  const { node, storage } = harness;
  elect(harness, 2);
  node.propose([Uint8Array.of(1)]);
  harness.settle();
  for (const from of [2, 3]) node.step(messageFrom(from, 'MsgAppResp', { term: 1, index: 2 }));
  harness.settle();
  storage.createSnapshot(2, confStateOf([1, 2, 3]), new Uint8Array(0));
  storage.compact(1);
  const answer = (type: 'MsgNoReplica' | 'MsgAppResp', index: number, term = 1) => {
    node.step(messageFrom(3, type, { term, index }));
    const sent = harness.take().map((message) => `${message.type} ${message.snapshot?.index ?? message.index}`);
    const { state, match } = node.status().progress.get(3) ?? {};
    return { sent, state, match };
  };
  return { node, answer };
}

test('a member without a replica loses what it acknowledged, is probed, and gets one snapshot', () => {
  const { node, answer } = leader();
  assert.deepEqual(answer('MsgNoReplica', 0), { sent: ['MsgApp 2'], state: 'probe', match: 0 });
  assert.deepEqual(answer('MsgNoReplica', 2), { sent: ['MsgSnap 2'], state: 'snapshot', match: 0 });
  assert.deepEqual(answer('MsgNoReplica', 2), { sent: [], state: 'snapshot', match: 0 });
  assert.equal(answer('MsgAppResp', 2).state, 'replicate');
  assert.equal(node.basicStatus().commit, 2);
});

test('a late "no replica" costs one probe, and one of an earlier term nothing', () => {
  const { node, answer } = leader();
  assert.deepEqual(answer('MsgNoReplica', 2), { sent: ['MsgApp 2'], state: 'probe', match: 0 });
  assert.deepEqual(answer('MsgAppResp', 2), { sent: [], state: 'replicate', match: 2 });
  assert.equal(node.basicStatus().commit, 2);
  const later = startHarness([1, 2, 3], {}, { term: 1 });
  later.node.campaign();
  later.settle();
  later.node.step(messageFrom(2, 'MsgVoteResp', { term: 2 }));
  later.settle();
  later.node.step(messageFrom(3, 'MsgNoReplica', { term: 1 }));
  assert.deepEqual([later.node.isLeader, later.take()], [true, []]);
});
