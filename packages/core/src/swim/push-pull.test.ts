/** Push/pull: what each side merges, and what it refuses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberState, PushedMember, PushPullMessage } from './message.js';
import { addressOf, alive, EngineHarness, VERSIONS } from './testing/engine-harness.js';

function pushed(
  node: string,
  state: MemberState = 'alive',
  incarnation = 1,
  changes: Partial<PushedMember> = {},
): PushedMember {
  const { address, meta, versions } = alive(node);
  return { node, address, meta, versions, incarnation, state, ...changes };
}

function list(isJoin: boolean, ...members: readonly PushedMember[]): PushPullMessage {
  return { type: 'pushPull', isJoin, members, userState: new Uint8Array(0) };
}

test('a join sends the node’s list to each address, and reports each result', () => {
  const engine = new EngineHarness();
  engine.do((nowMs) => engine.swim.join(nowMs, [addressOf('a'), addressOf('b'), addressOf('c')]));
  const { streams } = engine.said();
  assert.deepEqual(
    streams.map(({ to, timeoutMs, message }) => [to, timeoutMs, message]),
    ['a', 'b', 'c'].map((node) => [addressOf(node), 10_000, list(true, pushed('me'))]),
  );
  const [a = 0, b = 0, c = 0] = streams.map(({ id }) => id);
  engine.answer(a, list(true, pushed('a'), pushed('x'))).answer(b, { type: 'error', error: 'no' });
  engine.do((nowMs) => engine.swim.streamFailed(nowMs, c, 'timeout'));
  // A second answer is ignored.
  engine.answer(a, list(true, pushed('z')));
  assert.deepEqual(
    engine.said().news.filter(({ type }) => type.startsWith('join') && type !== 'joined'),
    [
      { type: 'joinAnswered', address: addressOf('a'), members: 2 },
      { type: 'joinFailed', address: addressOf('b'), reason: 'refuses this node: no' },
      { type: 'joinFailed', address: addressOf('c'), reason: 'timeout' },
    ],
  );
  assert.deepEqual(
    engine.swim
      .members()
      .map(({ node }) => node)
      .sort(),
    ['a', 'me', 'x'],
  );
});

test('a node that was alone does not repeat what it learned when it joined, but announces itself', () => {
  const engine = new EngineHarness();
  engine.do((nowMs) => engine.swim.join(nowMs, [addressOf('a')]));
  engine.answer(engine.said().streams[0]?.id ?? 0, list(true, pushed('a'), pushed('x'), pushed('y')));
  const gossiped = engine
    .pass(1_000)
    .said()
    .packets.flatMap(({ messages }) => messages);
  assert.deepEqual(new Set(gossiped.flatMap((one) => (one.type === 'alive' ? [one.node] : []))), new Set(['me']));
});

test('from another list, living members are added as alive, those that left as left, and dead ones as suspected', () => {
  const engine = new EngineHarness().hear(alive('a'), alive('b'), alive('c'), alive('d'));
  engine.said();
  const theirs = [
    pushed('a', 'dead'),
    pushed('b', 'left'),
    pushed('c', 'suspect'),
    pushed('d', 'alive', 2),
    pushed('e'),
    pushed('f', 'dead'),
  ];
  const answer = engine.swim.answerStream(engine.nowMs, list(false, ...theirs, pushed('me', 'dead', 4)));
  assert.ok(answer?.type === 'pushPull' && !answer.isJoin);
  // The answer has what this node knew before.
  assert.deepEqual(answer.members.map(({ node, state }) => `${node} ${state}`).sort(), [
    'a alive',
    'b alive',
    'c alive',
    'd alive',
    'me alive',
  ]);
  const now = engine.swim.members().map(({ node, state, incarnation }) => `${node} ${state} ${incarnation}`);
  assert.deepEqual(now.sort(), ['a suspect 1', 'b left 1', 'c suspect 1', 'd alive 2', 'e alive 1', 'me alive 5']);
});

test('a list with a member of an incompatible version is refused completely, and the sender learns why', () => {
  const engine = new EngineHarness();
  const answerTo = (...members: readonly PushedMember[]): unknown =>
    engine.swim.answerStream(0, list(true, ...members));
  const late = { versions: { ...VERSIONS, protocolMin: 3, protocolCurrent: 3 } };
  assert.deepEqual(answerTo(pushed('a'), pushed('b', 'alive', 1, late)), {
    type: 'error',
    error:
      'one node uses version 2 of the gossip protocol, which the other does not support; run the same version of the program on all nodes',
  });
  assert.equal(engine.swim.members().length, 1);
  // The versions of dead members don't matter.
  assert.ok(answerTo(pushed('a'), pushed('b', 'dead', 1, late)) !== undefined);
  assert.equal(engine.swim.members().length, 2);
});

test('two invented members with incompatible versions do not prevent others from joining', () => {
  const old = { versions: { ...VERSIONS, protocolMax: 2 } };
  const fresh = { versions: { ...VERSIONS, protocolCurrent: 3 } };
  const engine = new EngineHarness().hear(alive('x', 1, old), alive('y', 1, fresh));
  const answer = engine.swim.answerStream(0, list(true, pushed('a')));
  assert.equal(answer?.type, 'pushPull');
  const newcomer = new EngineHarness({ node: 'a', address: addressOf('a') });
  newcomer.do((nowMs) => newcomer.swim.join(nowMs, [addressOf('me')]));
  newcomer.answer(newcomer.said().streams[0]?.id ?? 0, answer);
  assert.equal(newcomer.stateOf('me'), 'alive');
});

test('a node of another cluster learns why it can’t join, and none of its members is added', () => {
  const accepts = ({ meta }: { readonly meta: Uint8Array }): true | string => meta[0] !== 9 || 'this is cluster 1';
  const engine = new EngineHarness({}, { accepts });
  const foreign = { meta: Uint8Array.of(9) };
  const answer = engine.swim.answerStream(0, list(true, pushed('a'), pushed('b', 'alive', 1, foreign)));
  assert.deepEqual(answer, { type: 'error', error: 'this is cluster 1' });
  assert.equal(engine.swim.members().length, 1);
});

/** Waits for the next regular exchange, and returns its id. */
function untilExchange(engine: EngineHarness, node: string): number {
  const stream = engine
    .pass(30_000)
    .said()
    .streams.findLast(({ message }) => message.type === 'pushPull');
  assert.deepEqual(stream?.to, addressOf(node));
  return stream.id;
}

test('after an impossible incarnation the member itself is asked, and believed', () => {
  const engine = new EngineHarness();
  for (const node of ['a', 'b', 'c', 'd', 'e', 'f']) engine.hear(alive(node, 5)).answering.add(node);
  for (const node of ['e', 'b', 'f']) {
    engine.pass(1_000).hear(alive(node, 10 ** 6));
    assert.equal(engine.incarnationOf(node), 5);
    engine.answer(untilExchange(engine, node), list(false, pushed(node, 'alive', 10 ** 6)));
    assert.equal(engine.incarnationOf(node), 10 ** 6);
  }
});

test('an incarnation that was forged before a member was known is replaced by the member’s own', () => {
  const engine = new EngineHarness().hear(alive('a', 2 ** 32 - 1, { meta: Uint8Array.of(9) }));
  for (const node of ['a', 'b', 'c', 'd', 'e', 'f']) engine.hear(alive(node, 5)).answering.add(node);
  assert.equal(engine.incarnationOf('a'), 2 ** 32 - 1);
  engine.answer(untilExchange(engine, 'a'), list(false, pushed('a', 'alive', 5)));
  assert.equal(engine.incarnationOf('a'), 5);
});

test('a join corrects at once what was forged about the member that answers it', () => {
  const engine = new EngineHarness().hear(alive('a', 5, { meta: Uint8Array.of(9) }), alive('b', 5));
  engine.said();
  engine.do((nowMs) => engine.swim.join(nowMs, [addressOf('a')]));
  const id = engine.said().streams[0]?.id ?? 0;
  engine.answer(id, list(true, pushed('a', 'alive', 10 ** 6), pushed('b', 'alive', 10 ** 6)));
  // What a reports about b is not first-hand.
  assert.deepEqual([engine.incarnationOf('a'), engine.incarnationOf('b')], [10 ** 6, 5]);
  assert.deepEqual(engine.swim.members().find(({ node }) => node === 'a')?.meta, pushed('a').meta);
});
