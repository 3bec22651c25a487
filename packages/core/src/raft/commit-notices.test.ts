import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Message, MessageType } from './message.js';
import { Cluster } from './testing/cluster.js';
import { elect, messageFrom, startHarness } from './testing/node-harness.js';

/** A leader that defers notices. Everybody knows that entry 1 is committed; entry 2 is sent, and synced here. */
function leader() {
  const harness = startHarness([1, 2, 3], { deferCommitNotices: true });
  const { node } = harness;
  const sent = () =>
    harness
      .take()
      .filter(({ type }) => type === 'MsgApp')
      .map(({ to, commit, entries }) => `to ${to}: commit ${commit}, ${entries.length} entries`);
  const receive = (from: number, type: MessageType, fields: Partial<Message>) => {
    node.step(messageFrom(from, type, { term: 1, ...fields }));
    return sent();
  };
  const ack = (from: number, index: number) => receive(from, 'MsgAppResp', { index });
  elect(harness, 2);
  harness.settle();
  for (const from of [2, 3]) ack(from, 1);
  node.propose([Uint8Array.of(1)]);
  harness.settle();
  return { harness, node, sent, receive, ack };
}

test('a commit sends nothing, and the next entries carry it', () => {
  const { node, sent, ack } = leader();
  assert.deepEqual([...ack(2, 2), ...ack(3, 2)], []);
  assert.equal(node.basicStatus().applied, 2);
  assert.equal(node.hasCommitNotices, true);
  node.propose([Uint8Array.of(2)]);
  assert.deepEqual(sent(), ['to 2: commit 2, 1 entries', 'to 3: commit 2, 1 entries']);
  assert.equal(node.hasCommitNotices, false);
});

test('the host sends deferred notices, once', () => {
  const { node, sent, ack } = leader();
  ack(2, 2);
  node.sendCommitNotices();
  assert.deepEqual(sent(), ['to 2: commit 2, 0 entries', 'to 3: commit 2, 0 entries']);
  ack(3, 2);
  assert.equal(node.hasCommitNotices, false);
});

test('only the member that waits for an entry is told at once', () => {
  const { node, ack } = leader();
  node.reportAwaited(3, 2);
  assert.deepEqual(ack(2, 2), ['to 3: commit 2, 0 entries']);
});

test('the answer to a read comes with the commit index that it waits for', () => {
  const { harness, node, receive, ack } = leader();
  ack(2, 2);
  node.step(messageFrom(3, 'MsgReadIndex', { context: 7 }));
  const readToken = harness.take()[0]?.readToken ?? 0;
  assert.deepEqual(receive(2, 'MsgHeartbeatResp', { readToken }), ['to 3: commit 2, 0 entries']);
});

test('a member learns at once that its removal is committed', () => {
  const { harness, node, ack } = leader();
  node.proposeConfChange({ version: 1, change: { type: 'remove', nodeId: 3 }, context: new Uint8Array(0) });
  harness.settle();
  assert.deepEqual(ack(2, 3), ['to 2: commit 3, 0 entries', 'to 3: commit 3, 0 entries']);
});

test('a former leader has no notices', () => {
  const { node, sent, receive, ack } = leader();
  ack(2, 2);
  receive(2, 'MsgHeartbeat', { term: 2 });
  node.sendCommitNotices();
  assert.deepEqual([node.hasCommitNotices, sent()], [false, []]);
});

test('with faults and changing members, heartbeats alone bring every commit whose notice was never sent', () => {
  let applied = 0;
  for (let seed = 1; seed <= 5; seed += 1) {
    const raft = { deferCommitNotices: true };
    const cluster = new Cluster({ seed, nodes: 5, voters: 3, changesMembership: true, raft });
    for (let step = 0; step < 6000; step += 1) cluster.step();
    cluster.settle(2000);
    applied += cluster.counts.applied;
  }
  assert.ok(applied > 20, `${applied}`);
});
