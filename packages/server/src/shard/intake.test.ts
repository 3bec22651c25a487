import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeDelete, encodePut } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import type { Message } from '@kvorum/core/raft/message.js';
import { Intake } from './intake.js';

const key = Buffer.from('a');
const [put, del] = [encodePut(key, key), encodeDelete(key)];

test('a full follower refuses only puts that were committed without it, unless it is spare', () => {
  const intake = new Intake();
  for (const [limit, commands, commit, isTaken] of [
    ['everything', [put], 8, true],
    ['nothing', [del], 7, false],
    ['essential', [del, put], 8, false],
    ['essential', [del, del], 8, true],
    ['essential', [del, put], 7, true],
  ] as const) {
    intake.limit = limit;
    const data = buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands);
    const entries: Message['entries'] = [{ index: 8, term: 1, type: 'normal', data }];
    assert.equal(intake.takes({ type: 'MsgApp', commit, entries } as Message, 7), isTaken);
    assert.equal(intake.isPaused(isTaken ? 8 : 7), !isTaken);
  }
});
