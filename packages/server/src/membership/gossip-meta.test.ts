import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GOSSIP_META_BYTES_MAX } from '@kvorum/core/swim/message.js';
import * as fc from 'fast-check';
import { decodeGossipMeta, encodeGossipMeta, type GossipMeta } from './gossip-meta.js';

const sample: GossipMeta = {
  nodeId: 7,
  incarnation: '0011223344556677',
  clusterId: '8899aabbccddeeff',
  clusterName: 'orders',
  peerAddress: '10.0.0.1:2380',
  clientAddress: '10.0.0.1:2379',
  zone: 'north',
  version: '1.2.3',
  expectedNodes: 0,
};

test('the layout of metadata never changes', () => {
  const small: GossipMeta = {
    ...sample,
    clusterId: undefined,
    clientAddress: '',
    zone: '',
    version: '',
    expectedNodes: 3,
    role: 'learner',
  };
  assert.equal(
    Buffer.from(encodeGossipMeta(small)).toString('hex'),
    [
      '4b5601',
      '0102000700',
      '0208000011223344556677',
      `040600${Buffer.from('orders').toString('hex')}`,
      `050d00${Buffer.from('10.0.0.1:2380').toString('hex')}`,
      '0902000300',
      '0a02000100',
    ].join(''),
  );
});

const digits = fc.uint8Array({ minLength: 8, maxLength: 8 }).map((bytes) => Buffer.from(bytes).toString('hex'));
const text = (minLength: number, maxLength: number) => fc.string({ minLength, maxLength, unit: 'grapheme-ascii' });
const metas: fc.Arbitrary<GossipMeta> = fc.record(
  {
    nodeId: fc.nat(65_535),
    incarnation: digits,
    clusterId: fc.option(digits, { nil: undefined }),
    clusterName: text(1, 64),
    peerAddress: text(1, 261),
    clientAddress: text(0, 261),
    zone: text(0, 64),
    version: text(0, 64),
    expectedNodes: fc.nat(9),
    role: fc.constant('learner' as const),
  },
  {
    requiredKeys: [
      'nodeId',
      'incarnation',
      'clusterId',
      'clusterName',
      'peerAddress',
      'clientAddress',
      'zone',
      'version',
      'expectedNodes',
    ],
  },
);

test('any metadata fits, and is read back except for fields left out', async () => {
  await fc.assert(
    fc.property(metas, (meta) => {
      const bytes = encodeGossipMeta(meta);
      assert.ok(bytes.length <= GOSSIP_META_BYTES_MAX);
      const back = decodeGossipMeta(bytes);
      assert.ok(back !== undefined);
      const { version, zone, clientAddress } = back;
      assert.deepEqual({ ...meta, version, zone, clientAddress }, back);
      if (clientAddress !== meta.clientAddress) assert.equal(zone + version, '');
      if (zone !== meta.zone) assert.equal(version, '');
    }),
  );
});

test('random, changed and cut bytes are metadata or none, and never an exception', async () => {
  const bytes = encodeGossipMeta(sample);
  for (let at = 0; at < bytes.length; at += 1) {
    decodeGossipMeta(bytes.subarray(0, at));
    for (const value of [0, 1, 0x7f, 0xff]) decodeGossipMeta(bytes.with(at, value));
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 600 }), (random) => {
      decodeGossipMeta(random);
      decodeGossipMeta(Uint8Array.of(...bytes.subarray(0, 3), ...random));
    }),
  );
  assert.equal(decodeGossipMeta(new Uint8Array(0)), undefined);
  assert.equal(decodeGossipMeta(Uint8Array.of(...bytes, 2, 0, 0)), undefined, 'a field twice');
  assert.deepEqual(decodeGossipMeta(Uint8Array.of(...bytes, 200, 1, 0, 9)), sample, 'a field of a later version');
});
