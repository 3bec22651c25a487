/** Random messages, as members may send them. */
import * as fc from 'fast-check';
import type {
  AckMessage,
  GossipAddress,
  PacketMessage,
  PingMessage,
  PingSource,
  ProtocolVersions,
  StreamMessage,
} from '../message.js';

/** Records that compare equal to object literals. */
function record<T>(model: { [Key in keyof T]: fc.Arbitrary<T[Key]> }): fc.Arbitrary<T> {
  return fc.record(model, { noNullPrototype: true });
}

const u8 = fc.integer({ min: 0, max: 0xff });
const u16 = fc.integer({ min: 0, max: 0xffff });
const u32 = fc.oneof(fc.integer({ min: 0, max: 300 }), fc.integer({ min: 0, max: 0xffff_ffff }));
const node = fc.oneof(fc.string({ maxLength: 40 }), fc.string({ unit: 'grapheme', maxLength: 12 }));
const bytes = fc.uint8Array({ maxLength: 40 });

const host = fc.oneof(
  fc.ipV4(),
  fc.constantFrom('::', '::1', '2001:db8::1', '1:0:0:2::3', 'fe80::1:0:0:1', '1:2:3:4:5:6:7:8'),
);

const address: fc.Arbitrary<GossipAddress> = record({ host, port: u16 });
/** An address as members announce their own. Only there the number of bytes matters. */
const memberAddress: fc.Arbitrary<GossipAddress> = fc.oneof(
  address,
  record({ host: fc.ipV4(), port: u16, isMapped: fc.constant(true) }),
);

const source: fc.Arbitrary<PingSource | undefined> = fc.option(
  record({ host, port: fc.integer({ min: 1, max: 0xffff }), node }),
  { nil: undefined },
);

const versions: fc.Arbitrary<ProtocolVersions> = record({
  protocolMin: u8,
  protocolMax: u8,
  protocolCurrent: u8,
  delegateMin: u8,
  delegateMax: u8,
  delegateCurrent: u8,
});

const ping: fc.Arbitrary<PingMessage> = record({ type: fc.constant('ping'), seqNo: u32, node, source });
const ack: fc.Arbitrary<AckMessage> = record({ type: fc.constant('ack'), seqNo: u32, payload: bytes });
const meta = fc.uint8Array({ maxLength: 512 });

/** Any message of a datagram. */
export const packetMessage: fc.Arbitrary<PacketMessage> = fc.oneof(
  ping,
  ack,
  record({
    type: fc.constant('indirectPing'),
    seqNo: u32,
    target: address,
    node,
    wantsNack: fc.boolean(),
    source,
  }),
  record({ type: fc.constant('nack'), seqNo: u32 }),
  record({ type: fc.constantFrom('suspect', 'dead'), incarnation: u32, node, from: node }),
  record({ type: fc.constant('alive'), incarnation: u32, node, address: memberAddress, meta, versions }),
  record({ type: fc.constant('user'), payload: bytes }),
);

/** Any message of a stream. */
export const streamMessage: fc.Arbitrary<StreamMessage> = fc.oneof(
  ping,
  ack,
  record({ type: fc.constant('user'), payload: fc.uint8Array({ maxLength: 300 }) }),
  record({ type: fc.constant('error'), error: node }),
  record({
    type: fc.constant('pushPull'),
    isJoin: fc.boolean(),
    userState: bytes,
    members: fc.array(
      record({
        node,
        address: memberAddress,
        meta,
        incarnation: u32,
        state: fc.constantFrom('alive', 'suspect', 'dead', 'left'),
        versions,
      }),
      { maxLength: 5 },
    ),
  }),
);
