/** What may leave a node whose disk has stalled. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Message, MessageType } from './message.js';
import { entriesOf, type Harness, messageFrom, startHarness } from './testing/node-harness.js';

const typesOf = (messages: readonly Message[]): MessageType[] => messages.map(({ type }) => type);

const campaigns: Readonly<Record<string, (harness: Harness) => void>> = {
  'a timeout': ({ node }) => node.campaign(),
  'a transfer': ({ node }) => node.step(messageFrom(2, 'MsgTimeoutNow', { term: 2 })),
  'a pre-vote': ({ node }) => {
    node.campaign();
    for (const voter of [2, 3]) node.step(messageFrom(voter, 'MsgPreVoteResp', { term: 3 }));
  },
};

for (const [cause, campaign] of Object.entries(campaigns)) {
  test(`after ${cause}, vote requests wait until added or replaced entries are synced`, () => {
    for (const index of [1, 3]) {
      for (const write of ['not begun', 'begun', 'synced']) {
        const harness = startHarness([1, 2, 3], { preVote: cause === 'a pre-vote' }, { terms: [1, 1, 1] });
        harness.node.step(messageFrom(2, 'MsgApp', { term: 2, index, logTerm: 1, entries: entriesOf(index + 1, [2]) }));
        if (write !== 'not begun') harness.take();
        if (write === 'synced') harness.sync();
        campaign(harness);
        const counts = [harness.take(), harness.sync()].map(
          (sent) => sent.filter(({ type }) => type === 'MsgVote').length,
        );
        assert.deepEqual(counts, write === 'synced' ? [2, 0] : [0, 2], `${write}, after entry ${index}`);
      }
    }
  });
}

test('of all answers, only that to a heartbeat overtakes an earlier write', () => {
  for (const [type, before, after] of [
    ['MsgHeartbeat', ['MsgHeartbeatResp'], []],
    ['MsgApp', [], ['MsgAppResp']],
    ['MsgVote', [], ['MsgVoteResp']],
    ['MsgPreVote', [], ['MsgPreVoteResp']],
  ] as const) {
    const harness = startHarness([1, 2, 3], { checkQuorum: false });
    harness.node.step(messageFrom(2, 'MsgApp', { term: 1, entries: entriesOf(1, [1]) }));
    harness.take();
    harness.node.step(messageFrom(3, type, { term: 2, index: 1, logTerm: 1 }));
    assert.deepEqual([typesOf(harness.take()), typesOf(harness.sync())], [before, ['MsgAppResp', ...after]], type);
  }
});
