import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import type { PacketMessage } from '../message.js';
import { packetMessage } from '../testing/arbitrary-message.js';
import { PACKET_INFLATED_BYTES_MAX, PACKET_MESSAGES_MAX, PACKET_REFUSED_MAX } from './limits.js';
import { decodePacket, encodeChecked, encodeCompound } from './packet.js';
import { encodePacketMessage } from './packet-message.js';

const fromHex = (hex: string): Uint8Array => Uint8Array.from(Buffer.from(hex, 'hex'));
const nack = (seqNo: number): PacketMessage => ({ type: 'nack', seqNo });
const NACK_1 = '0b81a55365714e6f01';
const NACK_2 = '0b81a55365714e6f02';
const reasons = (bytes: Uint8Array) => decodePacket(bytes, crc32).refused.map(({ reason }) => reason);

/** Compresses bytes as memberlist does, but only with codes of 9 bits for single bytes. */
function compress(bytes: Uint8Array): Uint8Array {
  let bits = 0n;
  let at = 0n;
  const codes = [...bytes].flatMap((byte, n) => (n % 200 === 0 ? [256, byte] : [byte]));
  for (const code of [...codes, 257]) {
    bits |= BigInt(code) << at;
    at += 9n;
  }
  const packed = Array.from({ length: Number((at + 7n) / 8n) }, (_, n) => Number((bits >> BigInt(8 * n)) & 0xffn));
  const length = [packed.length >>> 8, packed.length & 0xff];
  return Uint8Array.from([9, ...fromHex('82a4416c676f00a3427566da'), ...length, ...packed]);
}

test('compounds and checksums are encoded as by memberlist', () => {
  const compound = encodeCompound([encodePacketMessage(nack(1)), encodePacketMessage(nack(2))]);
  assert.equal(Buffer.from(compound).toString('hex'), `070200090009${NACK_1}${NACK_2}`);
  const checked = Buffer.from(encodeChecked(compound, crc32));
  assert.equal(checked.toString('hex', 0, 1), '0c');
  assert.equal(checked.readUInt32BE(1), crc32(compound));
  assert.deepEqual(checked.subarray(5), Buffer.from(compound));
});

test('messages are read through all layers, together and alone', async () => {
  await fc.assert(
    fc.property(fc.array(packetMessage, { minLength: 1, maxLength: 9 }), (messages) => {
      const compound = encodeCompound(messages.map(encodePacketMessage));
      const read = { messages, refused: [] };
      for (const bytes of [compound, encodeChecked(compound, crc32), compress(compound)]) {
        assert.deepEqual({ ...decodePacket(bytes, crc32) }, read);
      }
      assert.deepEqual({ ...decodePacket(encodeChecked(compress(compound), crc32), crc32) }, read);
    }),
    { numRuns: 50 },
  );
});

test('the other parts of a compound are read even if one is bad', () => {
  const parts = [NACK_1, '63', '0bc0', NACK_2].map(fromHex);
  const { messages, refused } = decodePacket(encodeCompound(parts), crc32);
  assert.deepEqual(messages, [nack(1), nack(2)]);
  assert.deepEqual(
    refused.map(({ reason }) => reason),
    ['unknownType', 'malformed'],
  );
  const cut = decodePacket(encodeCompound(parts).subarray(0, -1), crc32);
  assert.deepEqual(cut.messages, [nack(1)]);
});

test('a wrong checksum, too many layers and decompression bombs are refused', () => {
  const checked = encodeChecked(fromHex(NACK_1), crc32);
  checked[9] = 0;
  assert.deepEqual(reasons(checked), ['checksum']);
  assert.deepEqual(reasons(checked.subarray(0, 4)), ['truncated']);
  let layered = fromHex(NACK_1);
  for (let layer = 0; layer < 4; layer += 1) layered = encodeCompound([layered]);
  assert.deepEqual(reasons(layered), []);
  assert.deepEqual(reasons(encodeCompound([layered])), ['tooLarge']);
  const perBomb = bomb(1).length;
  assert.deepEqual(reasons(bomb(1)), []);
  const whole = Math.floor(PACKET_INFLATED_BYTES_MAX / ZEROS_PER_RUN);
  assert.deepEqual(reasons(encodeCompound(Array.from({ length: whole + 2 }, () => bomb(1)))), ['tooLarge', 'tooLarge']);
  // It is small, but decompresses to more than 100 times its size.
  assert.deepEqual(reasons(bomb(2)), []);
  assert.deepEqual(reasons(bomb(3)), ['tooLarge']);
  assert.ok(3 * ZEROS_PER_RUN > 100 * 3 * perBomb);
});

test('a datagram never costs more than its limits, even if parts of it are refused', () => {
  const parts = (count: number, part: Uint8Array): Uint8Array =>
    encodeCompound(Array.from({ length: count }, () => part));
  const nacks = parts(PACKET_MESSAGES_MAX - 1, fromHex(NACK_1));
  assert.equal(decodePacket(nacks, crc32).messages.length, PACKET_MESSAGES_MAX - 1);
  const nested = decodePacket(parts(100, nacks), crc32);
  assert.equal(nested.messages.length, PACKET_MESSAGES_MAX);
  assert.deepEqual(
    nested.refused.map(({ reason }) => reason),
    ['tooLarge'],
  );
  const empties = parts(255, new Uint8Array(0));
  assert.equal(reasons(empties).length, PACKET_REFUSED_MAX);
  assert.equal(reasons(parts(100, empties)).length, PACKET_REFUSED_MAX);
  // A bomb is stopped in the middle, and uses up the limit for the parts after it.
  assert.deepEqual(reasons(encodeCompound([bomb(3), bomb(1)])), ['tooLarge', 'tooLarge']);
});

/** Output of one run of codes, each one byte longer than the one before. */
const ZEROS_PER_RUN = 1 + (250 * 253) / 2;

/** A compressed user message; all its bytes are 8. */
function bomb(runs: number): Uint8Array {
  const run = [256, 8, ...Array.from({ length: 250 }, (_, n) => 258 + n)];
  const codes = [...Array.from({ length: runs }, () => run).flat(), 257];
  const bits = codes.reduce((sum, code, n) => sum | (BigInt(code) << BigInt(9 * n)), 0n);
  const length = Math.ceil((9 * codes.length) / 8);
  const packed = Array.from({ length }, (_, n) => Number((bits >> BigInt(8 * n)) & 0xffn));
  return Uint8Array.from([9, ...fromHex('82a4416c676f00a3427566da'), length >>> 8, length & 0xff, ...packed]);
}

test('packets with changed, missing or random bytes are read in part or refused, and never throw', async () => {
  await fc.assert(
    fc.property(
      fc.array(packetMessage, { minLength: 1, maxLength: 4 }),
      fc.nat(),
      fc.integer({ min: 1, max: 255 }),
      (messages, place, by) => {
        for (const packet of [
          encodeCompound(messages.map(encodePacketMessage)),
          compress(encodeCompound(messages.map(encodePacketMessage))),
        ]) {
          const at = place % packet.length;
          decodePacket(packet.subarray(0, at), crc32);
          packet[at] = (packet[at] ?? 0) ^ by;
          const { messages: read, refused } = decodePacket(packet, crc32);
          assert.ok(read.length + refused.length <= 256);
        }
      },
    ),
    { numRuns: 1000 },
  );
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 13 }), fc.uint8Array({ maxLength: 100 }), (type, noise) => {
      decodePacket(Uint8Array.from([type, ...noise]), crc32);
    }),
    { numRuns: 5000 },
  );
});
