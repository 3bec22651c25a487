import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { PacketMessage } from '../message.js';
import { packetMessage } from '../testing/arbitrary-message.js';
import { decodePacketMessage, encodePacketMessage } from './packet-message.js';
import { GossipWireError } from './wire-error.js';

const text = (value: string): Uint8Array => Uint8Array.from(Buffer.from(value));
const versions = {
  protocolMin: 1,
  protocolMax: 5,
  protocolCurrent: 2,
  delegateMin: 2,
  delegateMax: 5,
  delegateCurrent: 4,
};

/** The bytes come from memberlist's own msgpack (hashicorp/go-msgpack 2.1.5), for the same structs. */
const goldens: readonly [name: string, message: PacketMessage, hex: string][] = [
  ['a ping', { type: 'ping', seqNo: 7, node: 'b', source: undefined }, '0082a44e6f6465a162a55365714e6f07'],
  [
    'a ping with a source',
    { type: 'ping', seqNo: 300, node: 'node-b', source: { host: '127.0.0.1', port: 7946, node: 'a' } },
    '0085a44e6f6465a66e6f64652d62a55365714e6fcd012caa536f7572636541646472a47f000001aa536f757263654e6f6465a161' +
      'aa536f75726365506f7274cd1f0a',
  ],
  [
    'an indirect ping',
    {
      type: 'indirectPing',
      seqNo: 70_000,
      target: { host: '10.0.0.2', port: 7946 },
      node: 'b',
      wantsNack: true,
      source: { host: '10.0.0.1', port: 80, node: 'a' },
    },
    '0188a44e61636bc3a44e6f6465a162a4506f7274cd1f0aa55365714e6fce00011170aa536f7572636541646472a40a000001' +
      'aa536f757263654e6f6465a161aa536f75726365506f727450a6546172676574a40a000002',
  ],
  ['an ack', { type: 'ack', seqNo: 7, payload: text('') }, '0282a75061796c6f6164c0a55365714e6f07'],
  [
    'an ack with a payload',
    { type: 'ack', seqNo: 7, payload: Uint8Array.of(1, 2) },
    '0282a75061796c6f6164a20102a55365714e6f07',
  ],
  ['a nack', { type: 'nack', seqNo: 0xffff_ffff }, '0b81a55365714e6fceffffffff'],
  [
    'a suspicion',
    { type: 'suspect', incarnation: 128, node: 'b', from: 'a' },
    '0383a446726f6da161ab496e6361726e6174696f6ecc80a44e6f6465a162',
  ],
  [
    'an alive',
    {
      type: 'alive',
      incarnation: 1,
      node: 'a',
      address: { host: '127.0.0.1', port: 7946 },
      meta: text('meta'),
      versions,
    },
    '0486a441646472a47f000001ab496e6361726e6174696f6e01a44d657461a46d657461a44e6f6465a161a4506f7274cd1f0a' +
      'a356736ea6010502020504',
  ],
  [
    'an alive with a long name, IPv6 and no metadata',
    {
      type: 'alive',
      incarnation: 1,
      node: 'a name that is longer than 31 bytes',
      address: { host: '2001:db8::1', port: 7946 },
      meta: text(''),
      versions,
    },
    '0486a441646472b020010db8000000000000000000000001ab496e6361726e6174696f6e01a44d657461c0a44e6f6465da0023' +
      '61206e616d652074686174206973206c6f6e676572207468616e203331206279746573a4506f7274cd1f0aa356736ea6010502020504',
  ],
  ['a user message', { type: 'user', payload: text('hi') }, '086869'],
];

for (const [name, message, hex] of goldens) {
  test(`${name} is written and read as memberlist does`, () => {
    assert.equal(Buffer.from(encodePacketMessage(message)).toString('hex'), hex);
    assert.deepEqual(decodePacketMessage(Uint8Array.from(Buffer.from(hex, 'hex'))), message);
  });
}

test('every message is read as it was written, and does not keep the packet in memory', async () => {
  await fc.assert(
    fc.property(packetMessage, (message) => {
      const packet = encodePacketMessage(message).slice();
      const read = decodePacketMessage(packet);
      packet.fill(0xdd);
      assert.deepEqual(read, message);
    }),
  );
});

/** A struct with one field, whose value is given as bytes. */
function nackWith(field: string, value: string): Uint8Array {
  const name = Buffer.from(field);
  return Uint8Array.from(
    Buffer.concat([Uint8Array.of(11, 0x82, 0xa0 | name.length), name, Buffer.from(`${value}a55365714e6f09`, 'hex')]),
  );
}

test('unknown fields are skipped, whatever they contain', () => {
  const values = ['c0', 'c3', '7f', 'e0', 'ca00000000', 'cb0000000000000000', 'a161', 'c40161', 'd90161', 'dd00000000'];
  const nested = ['9201a0', '81a16102', 'dc0002c0c0', 'de0001a161c0', 'd40000', 'd80000000000000000000000000000000000'];
  for (const value of [...values, ...nested, 'c7010061', 'cf0000000000000001', 'd3ffffffffffffffff']) {
    assert.deepEqual(decodePacketMessage(nackWith('Zone', value)), { type: 'nack', seqNo: 9 }, value);
    assert.deepEqual(decodePacketMessage(nackWith('SeqNq', value)), { type: 'nack', seqNo: 9 }, value);
  }
});

test('an unreadable message is refused with the reason', () => {
  const refused = [
    { hex: '', reason: 'unknownType', of: 'nothing' },
    { hex: '63', reason: 'unknownType', of: 'an unknown type' },
    { hex: '0b', reason: 'truncated', of: 'no struct' },
    { hex: '0bc0', reason: 'malformed', of: 'nil for a struct' },
    { hex: '0bdf00ffffff', reason: 'tooLarge', of: 'a struct of too many fields' },
    { hex: '0b81a55365714e6fff', reason: 'malformed', of: 'a negative number' },
    { hex: '0b81a55365714e6fd0ff', reason: 'malformed', of: 'a negative number of a byte' },
    { hex: '0b81a55365714e6fcf0000000100000000', reason: 'malformed', of: 'a number above its field' },
    { hex: '0281a75061796c6f6164dbffffffff', reason: 'truncated', of: 'bytes that are not there' },
    { hex: `0b81a15add01000000${'c0'.repeat(300)}`, reason: 'tooLarge', of: 'an unknown list of too many values' },
    { hex: '0481a441646472a3010203', reason: 'malformed', of: 'an address of 3 bytes' },
  ];
  for (const { hex, reason, of } of refused) {
    assert.throws(
      () => decodePacketMessage(Uint8Array.from(Buffer.from(hex, 'hex'))),
      (error) => error instanceof GossipWireError && error.reason === reason,
      of,
    );
  }
});

test('a name of 1,024 bytes and metadata of 512 bytes are accepted, one more byte is refused', () => {
  const alive = (nodeBytes: number, metaBytes: number): PacketMessage => ({
    type: 'alive',
    incarnation: 1,
    node: 'n'.repeat(nodeBytes),
    address: { host: '::1', port: 1 },
    meta: new Uint8Array(metaBytes),
    versions,
  });
  assert.deepEqual(decodePacketMessage(encodePacketMessage(alive(1024, 512))), alive(1024, 512));
  for (const message of [alive(1025, 0), alive(1, 513)]) {
    assert.throws(() => decodePacketMessage(encodePacketMessage(message)), { reason: 'tooLarge' });
  }
});
