import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { PushPullMessage, StreamMessage } from '../message.js';
import { streamMessage } from '../testing/arbitrary-message.js';
import { PUSHED_MEMBERS_MAX } from './limits.js';
import { encodeStreamMessage } from './stream-message.js';
import { StreamReader } from './stream-reader.js';
import { GossipWireError } from './wire-error.js';

const fromHex = (hex: string): Uint8Array => Uint8Array.from(Buffer.from(hex, 'hex'));

/** The message, and the number of bytes after which it was complete. */
function readBytewise(bytes: Uint8Array): readonly [StreamMessage | undefined, number] {
  const reader = new StreamReader();
  for (let at = 0; at < bytes.length; at += 1) {
    const message = reader.push(bytes.subarray(at, at + 1));
    if (message !== undefined) return [message, at + 1];
  }
  return [undefined, bytes.length];
}

test('a push/pull, a user message and an error are encoded as by memberlist', () => {
  const versions = {
    protocolMin: 1,
    protocolMax: 5,
    protocolCurrent: 2,
    delegateMin: 2,
    delegateMax: 5,
    delegateCurrent: 4,
  };
  const address = { host: '127.0.0.1', port: 7946 };
  const meta = new Uint8Array(0);
  const pushPull: PushPullMessage = {
    type: 'pushPull',
    isJoin: true,
    members: [{ node: 'a', address, meta, incarnation: 1, state: 'left', versions }],
    userState: Uint8Array.of(1, 2, 3),
  };
  const rows: [StreamMessage, string][] = [
    [
      pushPull,
      '0683a44a6f696ec3a54e6f64657301ac5573657253746174654c656e0387a441646472a47f000001ab496e6361726e6174696f6e01' +
        'a44d657461c0a44e616d65a161a4506f7274cd1f0aa5537461746503a356736ea6010502020504010203',
    ],
    [{ type: 'user', payload: Uint8Array.of(1, 2, 3) }, '0881aa557365724d73674c656e03010203'],
    [{ type: 'error', error: 'no' }, '0d81a54572726f72a26e6f'],
  ];
  for (const [message, hex] of rows) {
    assert.equal(Buffer.from(encodeStreamMessage(message)).toString('hex'), hex);
    assert.deepEqual(readBytewise(fromHex(hex)), [message, hex.length / 2]);
  }
});

test('a message is complete with its last byte, however the stream was split', async () => {
  await fc.assert(
    fc.property(streamMessage, fc.nat(), (message, place) => {
      const bytes = encodeStreamMessage(message);
      assert.deepEqual(readBytewise(bytes), [message, bytes.length]);
      const reader = new StreamReader();
      const at = place % bytes.length;
      assert.equal(reader.push(bytes.subarray(0, at)), undefined);
      assert.deepEqual(reader.push(Uint8Array.from([...bytes.subarray(at), 1, 2, 3])), message);
    }),
    { numRuns: 200 },
  );
});

test('a stream with any changed byte gives a message, waits for more, or fails with a GossipWireError', async () => {
  await fc.assert(
    fc.property(streamMessage, fc.nat(), fc.integer({ min: 1, max: 255 }), (message, place, by) => {
      const bytes = encodeStreamMessage(message);
      const at = place % bytes.length;
      bytes[at] = (bytes[at] ?? 0) ^ by;
      try {
        readBytewise(bytes);
      } catch (error) {
        if (!(error instanceof GossipWireError)) throw error;
      }
    }),
    { numRuns: 1000 },
  );
});

test('compressed data that ends too early is refused at once', () => {
  // `TOBE…` is not a message, and neither is an LZW stream without an end.
  const toBe = '0982a4416c676f00a3427566b500a93c1152e48914274fa80824687061c183090302';
  assert.throws(() => readBytewise(fromHex(toBe)), GossipWireError);
  assert.throws(() => readBytewise(fromHex('0982a4416c676f00a3427566a13c')), { reason: 'truncated' });
  // Only the first byte of a nack: codes 256, 2 and 257.
  assert.throws(() => readBytewise(fromHex('0982a4416c676f00a3427566a400050404')), { reason: 'truncated' });
});

test('a message of the maximum size is read, a larger one is refused as soon as its length is known', () => {
  const user = (length: number) => encodeStreamMessage({ type: 'user', payload: new Uint8Array(length) });
  const limit = user(1000).length;
  assert.ok(new StreamReader(limit).push(user(1000)) !== undefined);
  assert.throws(() => new StreamReader(limit).push(user(1001).subarray(0, 20)), { reason: 'tooLarge' });
  assert.throws(() => new StreamReader(10).push(new Uint8Array(11)), { reason: 'tooLarge' });
  assert.equal(PUSHED_MEMBERS_MAX, 0x4000);
  assert.equal(new StreamReader().push(fromHex('0681a54e6f646573cd4000')), undefined);
  assert.throws(() => new StreamReader().push(fromHex('0681a54e6f646573cd4001')), { reason: 'tooLarge' });
});
