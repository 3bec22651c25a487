import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import { decrypt, encrypt } from '../../transport/gossip/encryption.js';
import { SealError } from '../../transport/gossip/refusal.js';
import { KeyRing } from '../../transport/gossip/key-ring.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { ringCall } from '../calls/call-table.js';
import { encodeBody } from '../calls/peer-calls.js';
import { openRing, sealRing } from './ring-seal.js';
import { isNewerRing, ringIn, viewOfRing } from './shared-ring.js';
import { fingerprintOf, keyOf } from '../../transport/gossip/testing/gossip-keys.js';

const random = createSeededRandom(1);
const question = 'a'.repeat(32);
const ring = { generation: 3, keys: [keyOf(2), keyOf(1)] };

test('an encrypted ring can only be read with the key, and as the answer to its question', () => {
  const sealed = sealRing(ring, keyOf(1), question, random);
  assert.deepEqual(openRing(sealed, [keyOf(7), keyOf(1)], question), ring);
  assert.equal(openRing(sealed, [keyOf(2)], question), undefined);
  assert.equal(openRing(sealed, [keyOf(1)], 'b'.repeat(32)), undefined);
  assert.notEqual(sealRing(ring, keyOf(1), question, random), sealed);
  for (const text of ring.keys) assert.ok(!Buffer.from(sealed, 'base64').toString('latin1').includes(text));
});

test('an encrypted ring is never accepted as a gossip packet, nor the reverse', () => {
  const context = Buffer.from(question);
  const { secrets } = new KeyRing([keyOf(1)]);
  const [secret] = secrets;
  assert.ok(secret !== undefined);
  const sealed = Buffer.from(sealRing(ring, keyOf(1), question, random), 'base64');
  assert.throws(() => decrypt(sealed, secrets, context), SealError);
  const packet = Buffer.concat(encrypt(Buffer.from(JSON.stringify(ring)), secret, context, random));
  assert.equal(openRing(packet.toString('base64'), [keyOf(1)], question), undefined);
});

test('any bytes sent as an encrypted ring are a valid ring or none', async () => {
  const sealed = Buffer.from(sealRing(ring, keyOf(1), question, random), 'base64');
  for (let at = 0; at < sealed.length; at += 1) {
    const bad = Buffer.from(sealed);
    bad[at] = (bad[at] ?? 0) ^ 1;
    assert.equal(openRing(bad.toString('base64'), [keyOf(1)], question), undefined);
    assert.equal(openRing(sealed.subarray(0, at).toString('base64'), [keyOf(1)], question), undefined);
  }
  await fc.assert(fc.property(fc.string(), (text) => openRing(text, [keyOf(1)], question) === undefined));
  for (const keys of [[], ['x'], [1], 'x', Array.from({ length: 9 }, (_, n) => keyOf(n))]) {
    assert.equal(ringIn({ generation: 1, keys }), undefined);
  }
});

test('messages about keys, changed, cut or random, are read or refused', async () => {
  const ringState = { generation: 3, keys: [fingerprintOf(2)], extras: [fingerprintOf(1)] };
  const asked = { question, holds: [fingerprintOf(1)] };
  assert.deepEqual(ringCall.request.decode(encodeBody(asked)), asked);
  assert.deepEqual(ringCall.answer.decode(encodeBody({ ...ringState, ring })), {
    ...ringState,
    ring,
  });
  for (const [whole, decode] of [
    [encodeBody(asked), ringCall.request.decode],
    [encodeBody({ ...ringState, ring }), ringCall.answer.decode],
  ] as const) {
    const survives = (bytes: Uint8Array): void => {
      try {
        decode(bytes);
      } catch (error) {
        assert.ok(error instanceof PeerCallError);
        assert.ok(!error.message.includes(keyOf(2).slice(0, 8)), 'a key was shown');
      }
    };
    for (let at = 0; at < whole.length; at += 1) {
      survives(whole.subarray(0, at));
      survives(whole.map((byte, index) => (index === at ? byte ^ 1 : byte)));
    }
    await fc.assert(fc.property(fc.json(), (text) => survives(new TextEncoder().encode(text))));
  }
});

test('of two rings at most one is newer, and a ring from options is never taken over', async () => {
  const rings = fc.record({ generation: fc.nat(3), keys: fc.uniqueArray(fc.nat(4), { minLength: 1 }) });
  await fc.assert(
    fc.property(rings, rings, (a, b) => {
      const [one, other] = [a, b].map(({ generation, keys }) => viewOfRing({ generation, keys: keys.map(keyOf) }));
      assert.ok(one !== undefined && other !== undefined);
      const isSame = one.keys.join() === other.keys.join();
      const count = Number(isNewerRing(one, other)) + Number(isNewerRing(other, one));
      const isOpen = one.generation === other.generation && (isSame || one.generation === 0);
      assert.equal(count, isOpen ? 0 : 1);
    }),
  );
});
