import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { below, createSeededRandom } from '../env/testing/seeded-random.js';
import { ByteReader, ProtocolError } from '../transport/wire.js';
import { type Message, readMessage, writeMessage } from './messages.js';
import { ReplicaFailure } from './replica-failure.js';
import { NotPlainError, readValue, VALUE_DEPTH_MAX, ValueWriter } from './value-codec.js';

function encodeValue(value: unknown, undefinedFields: 'keep' | 'omit' = 'keep'): Uint8Array {
  const writer = new ValueWriter(undefinedFields);
  writer.value(value);
  return writer.take();
}

function encode(message: Message): Uint8Array {
  const writer = new ValueWriter('keep');
  writeMessage(writer, message.kind === 'call' ? { ...message, request: encodeValue(message.request) } : message);
  return writer.take();
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const bytesOf = (digits: string): Uint8Array => Uint8Array.from(Buffer.from(digits.replaceAll(' ', ''), 'hex'));
const nested = (depth: number): unknown => (depth === 0 ? 0 : [nested(depth - 1)]);

const values: readonly (readonly [unknown, string])[] = [
  [undefined, '00'],
  [false, '01'],
  [true, '02'],
  [2 ** 32 - 1, '03 ffffffff'],
  [2 ** 32, '04 000000000000f041'],
  [-1.5, '04 000000000000f8bf'],
  [-12n, '05 03 2d3132'],
  ['ö', '06 02000000 c3b6'],
  [Uint8Array.of(1, 2), '07 02000000 0102'],
  [[true, []], '08 02000000 02 08 00000000'],
  [{ a: 1, kv: undefined }, '09 02000000 01 61 03 01000000 02 6b76 00'],
];

const messages: readonly (readonly [Message, string])[] = [
  [
    {
      kind: 'call',
      id: 1,
      shard: 2,
      timeoutMs: 1000,
      owner: undefined,
      operation: 'get',
      request: { key: Uint8Array.of(7) },
    },
    '01 0100000000000000 0200000000000000 e8030000 00 03 676574 09 01000000 03 6b6579 07 01000000 07',
  ],
  [
    {
      kind: 'call',
      id: 1,
      shard: 2,
      timeoutMs: 1000,
      owner: { id: 9, isRoot: true },
      operation: 'get',
      request: { key: Uint8Array.of(7) },
    },
    '01 0100000000000000 0200000000000000 e8030000 02 0900000000000000 03 676574 09 01000000 03 6b6579 07 01000000 07',
  ],
  [{ kind: 'next', id: 2 ** 32 }, '02 0000000001000000'],
  [{ kind: 'progress', id: 3 }, '03 0300000000000000'],
  [{ kind: 'close', id: 4 }, '04 0400000000000000'],
  [{ kind: 'result', id: 5, leader: 3, value: true }, '05 0500000000000000 0300000000000000 02'],
  [{ kind: 'result', id: 5, leader: undefined, value: undefined }, '05 0500000000000000 0000000000000000 00'],
  [
    { kind: 'error', id: 6, error: new KvorumError('NO_SPACE', 'x', { field: 'f' }) },
    '06 0600000000000000 08 4e4f5f5350414345 06 01000000 78 09 01000000 05 6669656c64 06 01000000 66',
  ],
  ...(['wrongShard', 'unavailable', 'timeout', 'sealed', 'busy'] as const).map((kind, at): [Message, string] => [
    { kind: 'failure', id: 7, error: ReplicaFailure.of(kind, 'x', at === 1, 2) },
    `07 0700000000000000 0${at} 0${Number(at === 1)} 0200000000000000 06 01000000 78`,
  ]),
];

test('values and messages have the bytes of peer protocol 5', () => {
  for (const [value, digits] of values) {
    assert.equal(hex(encodeValue(value)), hex(bytesOf(digits)));
    assert.deepEqual(readValue(new ByteReader(bytesOf(digits))), value);
  }
  for (const [message, digits] of messages) {
    assert.equal(hex(encode(message)), hex(bytesOf(digits)));
    assert.deepEqual(readMessage(new ByteReader(bytesOf(digits))), message);
  }
});

test('a request leaves out undefined fields, and decoded bytes are copies', () => {
  const encoded = encodeValue({ a: undefined, b: Uint8Array.of(1) }, 'omit');
  const decoded = readValue(new ByteReader(encoded));
  encoded.fill(0);
  assert.deepEqual(decoded, { b: Uint8Array.of(1) });
});

test('values of any size, and thousands of different names, come back unchanged', () => {
  const value = Object.fromEntries(Array.from({ length: 3000 }, (_, at) => [`name${at}`, new Uint8Array(at).fill(at)]));
  assert.deepEqual(readValue(new ByteReader(encodeValue(value))), value);
});

test('what is not plain data is refused at both ends', () => {
  assert.deepEqual(readValue(new ByteReader(encodeValue(nested(VALUE_DEPTH_MAX)))), nested(VALUE_DEPTH_MAX));
  const poisoned: unknown = JSON.parse('{"__proto__": 1}');
  for (const value of [nested(VALUE_DEPTH_MAX + 1), () => 1, Symbol('s'), { ö: 1 }, poisoned, 10n ** 20n])
    assert.throws(() => encodeValue(value), NotPlainError);
  for (const digits of [
    `${'08 01000000'.repeat(VALUE_DEPTH_MAX + 1)} 00`,
    `09 01000000 09 ${hex(Buffer.from('__proto__'))} 00`,
    '05 01 78',
    '06 01000000 ff',
    '07 ffffffff 00',
    '08 ffffffff 00',
    '0a',
  ])
    assert.throws(() => readValue(new ByteReader(bytesOf(digits))), ProtocolError, digits);
});

test('a newer error code keeps its message and says whether the write may have happened', () => {
  const error = new KvorumError('NEWER' as 'INTERNAL', 'x', { mayHaveHappened: true });
  assert.deepEqual(readMessage(new ByteReader(encode({ kind: 'error', id: 1, error }))), {
    kind: 'error',
    id: 1,
    error: new KvorumError('INTERNAL', 'x', { mayHaveHappened: true }),
  });
});

test('cut messages are refused; changed and random ones give a message or a ProtocolError', () => {
  const random = createSeededRandom(29);
  const all = { kind: 'result', id: 1, leader: 1, value: values.map(([value]) => value) } as const;
  const outcomes = new Set<string>();
  const read = (bytes: Uint8Array): string => {
    try {
      return readMessage(new ByteReader(bytes)).kind;
    } catch (error) {
      assert.ok(error instanceof ProtocolError, hex(bytes));
      return 'refused';
    }
  };
  for (const bytes of [all, ...messages.map(([message]) => message)].map(encode)) {
    for (let at = 0; at < bytes.length; at += 1) {
      assert.equal(read(bytes.subarray(0, at)), 'refused');
      for (let round = 0; round < 12; round += 1)
        outcomes.add(read(bytes.with(at, below(random, round < 8 ? 11 : 256))));
      outcomes.add(read(random.bytes(at)));
    }
  }
  assert.equal(outcomes.size, 8);
});
