import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LOG_END_BYTES, readLogEnd, writeLogEnd } from './log-end-codec.js';
import { ByteReader, ProtocolError, UnknownKindError } from './wire.js';

test('each message has fixed bytes, and is read back from them', () => {
  for (const [number, kind] of (['ask', 'answer', 'goFirst'] as const).entries()) {
    const message = { kind, term: 9, index: 2 ** 53 - 1 };
    const bytes = Buffer.alloc(LOG_END_BYTES);
    writeLogEnd(bytes, 0, 1, message);
    assert.equal(bytes.toString('hex'), `010000000${number}0900000000000000ffffffffffff1f00`);
    assert.deepEqual(readLogEnd(new ByteReader(bytes.subarray(4))), message);
    for (let end = 4; end < bytes.length; end += 1)
      assert.throws(() => readLogEnd(new ByteReader(bytes.subarray(4, end))), ProtocolError);
  }
});

test('an unknown kind is a typed error', () => {
  assert.throws(() => readLogEnd(new ByteReader(new Uint8Array(17).fill(3, 0, 1))), UnknownKindError);
});
