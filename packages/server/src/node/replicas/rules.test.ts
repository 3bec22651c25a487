import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newMessage, PEER_MESSAGE_TYPES } from '@kvorum/core/raft/message.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { answersNoReplica, hardStateAfter, mayBeginFrom, mayFound, provesRemoval } from './rules.js';

const tombstone = { position: { term: 3, index: 20 }, term: 4, vote: 2 };

test('a node without a replica answers only a leader, and none from before its tombstone', () => {
  const answered = (term: number) =>
    PEER_MESSAGE_TYPES.filter((type) => answersNoReplica({ ...newMessage(type, 1, 2), term }, tombstone));
  assert.deepEqual(answered(4), ['MsgApp', 'MsgHeartbeat']);
  assert.deepEqual(answered(3), []);
});

test('only a founder that is still a holder, and has no record, founds', () => {
  const row = { founders: [1, 2], holders: [1, 3] };
  assert.deepEqual(
    [1, 2, 3].filter((nodeId) => mayFound(row, nodeId, false)),
    [1],
  );
  assert.equal(mayFound(row, 1, true), false);
});

test('a replica begins from a snapshot that lists its node and is newer than its tombstone', () => {
  const snapshot = { term: 3, index: 21, confState: confStateOf([2], [1]), data: new Uint8Array(0) };
  for (const [term, index, mayBegin] of [
    [3, 21, true],
    [3, 20, false],
    [3, 19, false],
    [2, 99, false],
    [4, 21, true],
  ] as const)
    assert.equal(mayBeginFrom({ ...snapshot, term, index }, 1, tombstone), mayBegin, `${term}/${index}`);
  assert.equal(mayBeginFrom(snapshot, 1, undefined), true);
  assert.equal(mayBeginFrom(snapshot, 3, undefined), false);
  assert.deepEqual(hardStateAfter(tombstone), { term: 4, vote: 2, commit: 0 });
});

test('a proof has no such member, and is not older than the end of the log: by term, then by index', () => {
  for (const [term, index, isProof] of [
    [3, 20, true],
    [3, 19, false],
    [2, 99, false],
    [4, 5, true],
  ] as const)
    assert.equal(provesRemoval({ term, index, members: [2] }, 1, tombstone.position), isProof, `${term}/${index}`);
  assert.equal(provesRemoval({ term: 9, index: 99, members: [1, 2] }, 1, tombstone.position), false);
});
