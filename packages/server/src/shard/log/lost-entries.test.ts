import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, newMessage } from '@kvorum/core/raft/message.js';
import type { BasicStatus } from '@kvorum/core/raft/status.js';
import { LostEntries } from './lost-entries.js';

const message = (type: Message['type'], fields: Partial<Message>): Message =>
  Object.assign(newMessage(type, 1), fields);
const replicaAs = (role: BasicStatus['role']) =>
  new LostEntries({ basicStatus: () => ({ role, term: 3, commit: 5, lastIndex: 9 }) as BasicStatus });

test('a message shows lost entries only if it cannot be late', () => {
  const cases = [
    ['follower', 'MsgHeartbeat', { term: 3, commit: 9 }, false],
    ['follower', 'MsgHeartbeat', { term: 3, commit: 10 }, true],
    ['follower', 'MsgHeartbeat', { term: 2, commit: 10 }, false],
    ['follower', 'MsgHeartbeat', { term: 4, commit: 0 }, false],
    ['follower', 'MsgApp', { term: 3, commit: 10, index: 10 }, false],
    ['follower', 'MsgAppResp', { term: 3, index: 10 }, false],
    ['leader', 'MsgAppResp', { term: 3, index: 9 }, false],
    ['leader', 'MsgAppResp', { term: 3, index: 10 }, true],
    ['leader', 'MsgAppResp', { term: 2, index: 10 }, false],
    ['leader', 'MsgAppResp', { term: 3, index: 10, reject: true }, false],
  ] as const;
  for (const [role, type, fields, isShown] of cases)
    assert.equal(replicaAs(role).areShownBy(message(type, fields)), isShown, JSON.stringify([role, type, fields]));
});

test('a heartbeat must not commit entries that this replica has not acknowledged in its term', () => {
  const lost = replicaAs('follower');
  const heartbeat = message('MsgHeartbeat', { term: 4, commit: 7 });
  lost.noteSent(message('MsgAppResp', { term: 4, reject: true }));
  assert.equal(lost.areShownBy(heartbeat), true);
  lost.noteSent(message('MsgAppResp', { term: 4 }));
  assert.equal(lost.areShownBy(heartbeat), false);
});
