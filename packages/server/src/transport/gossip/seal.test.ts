import assert from 'node:assert/strict';
import { createCipheriv } from 'node:crypto';
import { test } from 'node:test';
import type { StreamMessage } from '@kvorum/core/swim/message.js';
import { encodeStreamMessage } from '@kvorum/core/swim/wire/stream-message.js';
import { GossipWireError } from '@kvorum/core/swim/wire/wire-error.js';
import * as fc from 'fast-check';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import { KeyRing } from './key-ring.js';
import { SealError } from './refusal.js';
import { Seal, type SealOptions } from './seal.js';
import { StreamOpener } from './stream-opener.js';

const key = (fill: number, length = 32): string => Buffer.alloc(length, fill).toString('base64');

function makeSeal(keys: readonly string[] = [], options: Partial<SealOptions> = {}): Seal {
  const deps = { random: createSeededRandom(1), keyRing: new KeyRing(keys) };
  return new Seal(deps, { label: '', verifyIncoming: true, verifyOutgoing: true, ...options });
}

const MESSAGE: StreamMessage = { type: 'user', payload: Uint8Array.of(1, 2, 3) };

function readBytewise(opener: StreamOpener, bytes: Uint8Array): StreamMessage | undefined {
  for (let at = 0; at < bytes.length; at += 1) {
    const message = opener.push(bytes.subarray(at, at + 1));
    if (message !== undefined) return at === bytes.length - 1 ? message : undefined;
  }
  return undefined;
}

test('packets and streams of each key length and label can be opened with any of the same keys', () => {
  for (const label of ['', 'blue']) {
    for (const keys of [[], [key(1, 16)], [key(2, 24)], [key(3)]]) {
      const writer = makeSeal(keys, { label });
      const reader = makeSeal(keys.length === 0 ? [] : [key(9), ...keys], { label });
      const bytes = new Uint8Array(50).fill(5);
      const closed = writer.closePacket(bytes, false);
      assert.equal(closed.length + 5, bytes.length + writer.packetOverheadBytes);
      assert.deepEqual(Uint8Array.from(reader.openPacket(closed)), bytes);
      assert.equal(reader.openPacket(writer.closePacket(bytes, true))[0], 12);
      for (const isDialer of [true, false]) {
        const stream = writer.closeStream(encodeStreamMessage(MESSAGE), isDialer);
        assert.deepEqual(readBytewise(new StreamOpener(reader, isDialer), stream), MESSAGE);
      }
    }
  }
});

test('padded packets of old members are read', () => {
  const seal = makeSeal([key(1, 16)]);
  const nonce = Buffer.alloc(12, 7);
  const cipher = createCipheriv('aes-128-gcm', Buffer.alloc(16, 1), nonce);
  const padded = Buffer.concat([Buffer.from('hello'), Buffer.alloc(11, 11)]);
  const secret = Buffer.concat([cipher.update(padded), cipher.final()]);
  const packet = Buffer.concat([Uint8Array.of(0), nonce, secret, cipher.getAuthTag()]);
  assert.equal(Buffer.from(seal.openPacket(packet)).toString(), 'hello');
});

test('data that was changed, or encrypted for another label, is never opened', () => {
  const seal = makeSeal([key(1)], { label: 'blue' });
  const packet = seal.closePacket(new Uint8Array(9), true);
  const stream = seal.closeStream(encodeStreamMessage(MESSAGE), true);
  for (let at = 0; at < packet.length; at += 1) {
    const bad = packet.slice();
    bad[at] = (bad[at] ?? 0) ^ 0x10;
    assert.throws(() => seal.openPacket(bad), SealError, `byte ${at}`);
    assert.throws(() => seal.openPacket(packet.subarray(0, at)), SealError);
  }
  for (let at = 0; at < stream.length; at += 1) {
    const bad = stream.slice();
    bad[at] = (bad[at] ?? 0) ^ 0x10;
    const isRefused = (error: unknown): boolean => error instanceof SealError || error instanceof GossipWireError;
    const isLength = at >= 7 && at < 11;
    // With a length that is too large, it waits; the stream's deadline ends that.
    if (isLength) assert.ok(outcomeOf(new StreamOpener(seal, true), bad) !== 'message', `byte ${at}`);
    else assert.throws(() => new StreamOpener(seal, true).push(bad), isRefused, `byte ${at}`);
  }
  const red = makeSeal([key(1)], { label: 'red!' });
  const relabelled = packet.slice();
  relabelled.set(red.label, 2);
  assert.throws(() => red.openPacket(relabelled), { reason: 'undecryptable' });
});

function outcomeOf(opener: StreamOpener, bytes: Uint8Array): 'message' | 'more' | 'refused' {
  try {
    return opener.push(bytes) === undefined ? 'more' : 'message';
  } catch (error) {
    if (error instanceof SealError || error instanceof GossipWireError) return 'refused';
    throw error;
  }
}

test('random bytes on a port end in a SealError or a GossipWireError', async () => {
  const seals = [
    makeSeal(),
    makeSeal([], { label: 'a' }),
    makeSeal([key(1)]),
    makeSeal([key(1)], { verifyIncoming: false }),
  ];
  const first = fc.constantFrom(0, 1, 6, 8, 9, 10, 244);
  await fc.assert(
    fc.property(fc.constantFrom(...seals), first, fc.uint8Array({ maxLength: 80 }), (seal, type, noise) => {
      const bytes = Uint8Array.from([type, ...noise]);
      outcomeOf(new StreamOpener(seal, true), bytes);
      try {
        seal.openPacket(bytes);
      } catch (error) {
        if (!(error instanceof SealError)) throw error;
      }
    }),
    { numRuns: 5000 },
  );
});

test('a label of 255 bytes is accepted, a longer one and an encrypted stream above 20 MiB are refused', () => {
  const label = 'l'.repeat(255);
  assert.equal(
    makeSeal([], { label }).openPacket(makeSeal([], { label }).closePacket(new Uint8Array(3), false)).length,
    3,
  );
  assert.throws(() => makeSeal([], { label: `${label}l` }), RangeError);
  const seal = makeSeal([key(1)]);
  assert.equal(new StreamOpener(seal, false).push(Uint8Array.of(10, 1, 0x40, 0, 29)), undefined);
  assert.throws(() => new StreamOpener(seal, false).push(Uint8Array.of(10, 1, 0x40, 0, 30)), { reason: 'tooLarge' });
});
