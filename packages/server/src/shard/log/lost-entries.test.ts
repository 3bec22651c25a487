import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, newMessage } from '@kvorum/core/raft/message.js';
import type { BasicStatus } from '@kvorum/core/raft/status.js';
import { LostEntries } from './lost-entries.js';

const message = (type: Message['type'], fields: Partial<Message>): Message =>
  Object.assign(newMessage(type, 1), fields);
const replicaAs = (role: BasicStatus['role']) =>
  new LostEntries(
    {
      basicStatus: () => ({ role, term: 3, commit: 5, lastIndex: 9 }) as BasicStatus,
      // Entries 1 and 2 have left the log.
      termAt: (index) => (index < 3 ? 0 : 2),
    },
    10,
  );

test('a message shows lost entries only if it cannot be late', () => {
  const cases = [
    ['follower', 'MsgHeartbeat', { term: 3, commit: 9 }, undefined],
    ['follower', 'MsgHeartbeat', { term: 3, commit: 10 }, 'own'],
    ['follower', 'MsgHeartbeat', { term: 2, commit: 10 }, undefined],
    ['follower', 'MsgHeartbeat', { term: 4, commit: 0 }, undefined],
    ['follower', 'MsgApp', { term: 3, commit: 10, index: 10 }, undefined],
    ['follower', 'MsgAppResp', { term: 3, index: 10 }, undefined],
    ['leader', 'MsgAppResp', { term: 3, index: 9 }, undefined],
    ['leader', 'MsgAppResp', { term: 3, index: 10 }, 'unproven'],
    ['leader', 'MsgAppResp', { term: 2, index: 10 }, undefined],
    ['leader', 'MsgAppResp', { term: 3, index: 10, reject: true }, undefined],
  ] as const;
  for (const [role, type, fields, loss] of cases)
    assert.equal(replicaAs(role).shownBy(message(type, fields)), loss, JSON.stringify([role, type, fields]));
});

test('a heartbeat must not commit entries that this replica has not acknowledged in its term', () => {
  const lost = replicaAs('follower');
  const heartbeat = message('MsgHeartbeat', { term: 4, commit: 7 });
  lost.noteSent(message('MsgAppResp', { term: 4, reject: true }));
  assert.equal(lost.shownBy(heartbeat), 'own');
  lost.noteSent(message('MsgAppResp', { term: 4 }));
  assert.equal(lost.shownBy(heartbeat), undefined);
});

test('a leader that lacks committed entries gets no answers and no votes for a while', () => {
  const lost = replicaAs('follower');
  const types = ['MsgHeartbeat', 'MsgPreVote', 'MsgVote'] as const;
  const shownBy = (from: number) => types.map((type) => lost.shownBy(message(type, { from, term: 4 })));
  const append = { from: 2, term: 4, index: 5, logTerm: 4 };
  assert.equal(lost.shownBy(message('MsgApp', { ...append, commit: 3 })), 'unproven');
  for (let ticks = 1; ticks < 60; ticks += 1) lost.tick();
  assert.deepEqual(shownBy(2), ['unproven', 'unproven', 'unproven']);
  assert.deepEqual(shownBy(3), [undefined, undefined, undefined]);
  assert.equal(lost.shownBy(message('MsgApp', { ...append, commit: 5 })), 'majority');
  lost.tick();
  assert.deepEqual(shownBy(2), [undefined, undefined, undefined]);
});

test('a follower stops only if the leader has committed another entry in the place of a committed one', () => {
  const cases = [
    [{ index: 3, logTerm: 2, commit: 6 }, [2, 2, 4], undefined],
    [{ index: 5, logTerm: 2, commit: 6 }, [4], undefined],
    [{ index: 6, logTerm: 4, commit: 6 }, [], undefined],
    [{ index: 0, logTerm: 0, commit: 6 }, [1, 2], undefined],
    [{ index: 3, logTerm: 2, commit: 3 }, [4], 'unproven'],
    [{ index: 3, logTerm: 2, commit: 4 }, [4], 'majority'],
    [{ index: 3, logTerm: 1, commit: 6 }, [1, 2], 'majority'],
    [{ index: 3, logTerm: 2, commit: 5 }, [3, 3, 4], 'unproven'],
    [{ index: 3, logTerm: 2, commit: 6 }, [3, 3, 4], 'majority'],
    [{ index: 5, logTerm: 4, commit: 9 }, [], 'majority'],
    [{ index: 1, logTerm: 1, commit: 2 }, [4], 'majority'],
    [{ index: 3, logTerm: 1, commit: 3, term: 2 }, [], undefined],
  ] as const;
  for (const [fields, terms, loss] of cases) {
    const entries = terms.map(
      (term, at) => ({ type: 'normal', index: fields.index + 1 + at, term, data: new Uint8Array(0) }) as const,
    );
    assert.equal(
      replicaAs('follower').shownBy(message('MsgApp', { term: 4, ...fields, entries })),
      loss,
      JSON.stringify(fields),
    );
  }
});

test('a leader that has committed other entries only in earlier terms has not shown that it has a majority', () => {
  const lost = replicaAs('follower');
  const append = (fields: Partial<Message>) => lost.shownBy(message('MsgApp', { term: 4, logTerm: 3, ...fields }));
  const first = { type: 'normal', index: 21, term: 4, data: new Uint8Array(0) } as const;
  assert.equal(append({ index: 20, commit: 20, entries: [first] }), undefined);
  assert.equal(append({ index: 5, commit: 20 }), 'unproven');
  assert.equal(append({ index: 5, commit: 21 }), 'majority');
});
