import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type FreshnessMessage, freshnessBytes, readFreshness, writeFreshness } from './freshness-codec.js';
import { ByteReader, ProtocolError } from './wire.js';

const u64 = fc.nat(Number.MAX_SAFE_INTEGER);
const u32 = fc.nat(2 ** 32 - 1);
const proofs = fc.record({ echoRun: u32, echoMs: u64, ageMs: u64, commit: u64 }, { noNullPrototype: true });
const messages: fc.Arbitrary<FreshnessMessage> = fc.oneof(
  fc
    .tuple(u64, u64, fc.option(proofs, { nil: undefined }))
    .map(([term, roundMs, proof]): FreshnessMessage => ({ kind: 'round', term, roundMs, proof })),
  fc
    .tuple(u64, u64, u32, u64)
    .map(([term, roundMs, run, sentMs]): FreshnessMessage => ({ kind: 'answer', term, roundMs, run, sentMs })),
);

test('rounds, proofs and answers are decoded as they were written', async () => {
  await fc.assert(
    fc.property(u32, messages, (shard, message) => {
      const bytes = new Uint8Array(freshnessBytes(message));
      writeFreshness(bytes, 0, shard, message);
      const reader = new ByteReader(bytes);
      assert.equal(reader.u32(), shard);
      assert.deepEqual(readFreshness(reader), message);
      reader.expectEnd();
    }),
  );
});

test('an unknown kind of freshness is a ProtocolError', () => {
  const bytes = new Uint8Array(100);
  bytes[4] = 3;
  assert.throws(() => readFreshness(new ByteReader(bytes, 4)), ProtocolError);
});
