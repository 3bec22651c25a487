import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { readTime, type TimeMessage, timeBytes, writeTime } from './time-codec.js';
import { ByteReader, ProtocolError, UnknownKindError } from './wire.js';

const time = { term: 2, keyMs: 3, aheadMs: 4, limitMs: 5, heardMs: 2 ** 53 - 1 };
const TIME_HEX = '0200000000000000030000000000000004000000000000000500000000000000ffffffffffff1f00';
const samples: readonly (readonly [TimeMessage, string])[] = [
  [{ kind: 'ask', term: 9 }, '01000000000900000000000000'],
  [{ kind: 'report', term: 9, time }, `01000000010900000000000000${TIME_HEX}`],
  [{ kind: 'tell', term: 9, time, index: 7 }, `01000000020900000000000000${TIME_HEX}0700000000000000`],
];

test('each message has fixed bytes, and is read back from them', () => {
  for (const [message, hex] of samples) {
    const bytes = Buffer.alloc(timeBytes(message));
    writeTime(bytes, 0, 1, message);
    assert.equal(bytes.toString('hex'), hex);
    assert.deepEqual(readTime(new ByteReader(bytes.subarray(4))), message);
    for (let end = 4; end < bytes.length; end += 1)
      assert.throws(() => readTime(new ByteReader(bytes.subarray(4, end))), ProtocolError);
  }
});

test('any bytes give a message or a typed error', async () => {
  await fc.assert(
    fc.property(fc.nat(3), fc.uint8Array({ maxLength: 60, size: 'max' }), (kind, rest) => {
      try {
        readTime(new ByteReader(Uint8Array.of(kind, ...rest)));
      } catch (error) {
        assert.ok(error instanceof ProtocolError || error instanceof UnknownKindError);
      }
    }),
    { seed: 1 },
  );
});
