/**
 * What an application sees of its own node: metadata, its own messages and leaving. Also what is true for any input.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { PacketMessage } from './message.js';
import { timingPresets } from './options.js';
import { ack, addressOf, alive, EngineHarness } from './testing/engine-harness.js';

test('new metadata is announced with the next incarnation', () => {
  const engine = new EngineHarness().hear(alive('a'));
  engine.answering.add('a');
  engine.pass(5_000).said();
  engine.do((nowMs) => engine.swim.setMeta(nowMs, Uint8Array.of(1, 2)));
  const [packet] = engine.pass(200).said().packets;
  assert.deepEqual(packet?.messages.at(-1), alive('me', 2, { meta: Uint8Array.of(1, 2) }));
});

test('messages of the application are sent as often as claims, and refused if they don’t fit in a packet', () => {
  const engine = new EngineHarness().hear(alive('a'));
  engine.answering.add('a');
  engine.pass(5_000).said();
  engine.do((nowMs) => {
    assert.equal(engine.swim.broadcastUser(nowMs, new Uint8Array(1_384)), true);
    assert.equal(engine.swim.broadcastUser(nowMs, new Uint8Array(1_400)), false);
  });
  const gossiped = engine
    .pass(5_000)
    .said()
    .packets.flatMap(({ messages }) => messages);
  assert.equal(gossiped.filter(({ type }) => type === 'user').length, 4);
  const payload = Uint8Array.of(7);
  assert.deepEqual(engine.hear({ type: 'user', payload }).said().news, [{ type: 'user', payload }]);
});

test('a leave is done once it was sent often enough, and nothing afterwards brings the node back', () => {
  const engine = new EngineHarness().hear(alive('a'));
  engine.answering.add('a');
  engine.pass(5_000).said();
  engine.do((nowMs) => engine.swim.leave(nowMs));
  assert.deepEqual(engine.said().news, []);
  engine.hear({ type: 'suspect', node: 'me', incarnation: 3, from: 'a' }, alive('me', 4));
  const { news, packets } = engine.pass(1_000).said();
  assert.deepEqual(news, [{ type: 'leaveDone' }]);
  const said = packets.flatMap(({ messages }) => messages).filter(({ type }) => type !== 'ping');
  assert.deepEqual(
    said,
    Array.from({ length: 4 }, () => ({ type: 'dead', node: 'me', incarnation: 1, from: 'me' })),
  );
  assert.equal(engine.stateOf('me'), 'left');
});

test('a node that leaves tells each living member itself', () => {
  const names = ['a', 'b', 'c', 'd', 'e', 'f'];
  const engine = new EngineHarness().hear(...names.map((name) => alive(name)));
  engine.hear({ type: 'dead', node: 'f', incarnation: 1, from: 'a' }).said();
  const { packets } = engine.do((nowMs) => engine.swim.leave(nowMs)).said();
  const farewell = { type: 'dead', node: 'me', incarnation: 1, from: 'me' };
  assert.deepEqual(
    packets.map(({ messages }) => messages),
    Array.from({ length: 5 }, () => [farewell]),
  );
  assert.equal(new Set(packets.map(({ to }) => JSON.stringify(to))).size, 5);
});

test('a leave is done at once without other members, and after at most 5 s', () => {
  const alone = new EngineHarness();
  assert.deepEqual(alone.do((nowMs) => alone.swim.leave(nowMs)).news(), ['leaveDone']);
  const engine = new EngineHarness({ timings: { ...timingPresets.lan, retransmitMult: 100 } }).hear(alive('a'));
  engine.answering.add('a');
  engine.do((nowMs) => engine.swim.leave(nowMs)).said();
  assert.deepEqual(engine.pass(4_999).said().news, []);
  assert.deepEqual(engine.pass(1).said().news, [{ type: 'leaveDone' }]);
});

const nodes = ['me', 'a', 'b', 'c'];
const claim = fc.record({
  node: fc.constantFrom(...nodes),
  from: fc.constantFrom(...nodes),
  incarnation: fc.oneof(fc.integer({ min: 1, max: 12 }), fc.constantFrom(2 ** 32 - 1, 2 ** 31, 65_537)),
  meta: fc.uint8Array({ maxLength: 512 }),
  address: fc.oneof({ weight: 5, arbitrary: fc.constant(undefined) }, fc.constantFrom(...nodes)),
});
const message: fc.Arbitrary<PacketMessage> = fc.oneof(
  claim.map(({ node, incarnation, meta, address }) =>
    alive(node, incarnation, { meta, address: addressOf(address ?? node) }),
  ),
  claim.map(({ node, from, incarnation }): PacketMessage => ({ type: 'suspect', node, from, incarnation })),
  claim.map(({ node, from, incarnation }): PacketMessage => ({ type: 'dead', node, from, incarnation })),
  fc.nat(9).map(ack),
  fc.uint8Array({ maxLength: 2_000 }).map((payload): PacketMessage => ({ type: 'user', payload })),
);

test('for any input, packets stay within their size, a node never declares itself dead, and its incarnation only rises', async () => {
  const step = fc.record({ messages: fc.array(message, { maxLength: 6 }), ms: fc.integer({ min: 0, max: 3_000 }) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), fc.integer({ min: 1_000, max: 1_400 }), (steps, packetBytesMax) => {
      const engine = new EngineHarness({ packetBytesMax, incarnation: 4 });
      let incarnation = 4;
      for (const { messages, ms } of steps) {
        engine.hear(...messages).do((nowMs) => engine.swim.broadcastUser(nowMs, new Uint8Array(ms % 1_300)));
        for (const { bytes, messages: gossiped } of engine.pass(ms).said().packets) {
          assert.ok(bytes <= packetBytesMax);
          for (const one of gossiped) assert.ok(one.type !== 'dead' || one.node !== 'me');
        }
        const own = engine.incarnationOf('me') ?? 0;
        assert.ok(own >= incarnation && engine.stateOf('me') === 'alive');
        incarnation = own;
      }
    }),
  );
});

test('for any input, the incarnation of a member never falls while its address is the same', async () => {
  const atHome = message.map((one) => (one.type === 'alive' ? { ...one, address: addressOf(one.node) } : one));
  await fc.assert(
    fc.property(fc.array(atHome, { maxLength: 60 }), (messages) => {
      const engine = new EngineHarness();
      const seen = new Map<string, number>();
      for (const one of messages) {
        engine.hear(one);
        for (const { node, incarnation } of engine.swim.members()) {
          assert.ok(incarnation >= (seen.get(node) ?? 0));
          seen.set(node, incarnation);
        }
      }
    }),
  );
});

test('a packet causes at most one answer, however many questions and accusations it has', () => {
  const engine = new EngineHarness({ incarnation: 2 }).hear(alive('a'));
  engine.said();
  const many = (message: PacketMessage): readonly PacketMessage[] => Array.from({ length: 200 }, () => message);
  const answersTo = (message: PacketMessage) => engine.hear(...many(message)).said().packets.length;
  assert.equal(answersTo({ type: 'ping', seqNo: 1, node: 'me', source: undefined }), 1);
  const target = { target: addressOf('a'), node: 'a' };
  assert.equal(answersTo({ type: 'indirectPing', seqNo: 1, ...target, wantsNack: true, source: undefined }), 1);
  assert.equal(answersTo({ type: 'suspect', node: 'me', incarnation: 1, from: 'a' }), 1);
});
