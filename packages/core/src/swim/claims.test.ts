/** memberlist's rules for each kind of claim, one per row, and which claims are refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { addressOf, alive, EngineHarness, VERSIONS } from './testing/engine-harness.js';
import type { PacketMessage } from './message.js';
import { FIRST_INCARNATION_MAX } from './options.js';
import { CONTRADICTIONS_MAX } from './refutation.js';

const suspect = (node: string, incarnation: number, from = 'x'): PacketMessage => ({
  type: 'suspect',
  node,
  incarnation,
  from,
});
const dead = (node: string, incarnation: number, from = 'x'): PacketMessage => ({
  type: 'dead',
  node,
  incarnation,
  from,
});

/** What `me` tells `b` within one gossip interval. */
function gossiped(engine: EngineHarness): readonly PacketMessage[] {
  engine.said();
  const [packet] = engine
    .pass(200)
    .said()
    .packets.filter(({ messages }) => messages[0]?.type !== 'ping');
  return packet?.messages ?? [];
}

const beforehand: Readonly<Record<string, readonly PacketMessage[]>> = {
  unknown: [],
  alive: [alive('a', 5)],
  suspect: [alive('a', 5), suspect('a', 5)],
  dead: [alive('a', 5), dead('a', 5)],
  left: [alive('a', 5), dead('a', 5, 'a')],
};

/** The state of `a` at incarnation 5, a claim, then the resulting state, incarnation and news. */
const rules: readonly (readonly [
  before: string,
  PacketMessage,
  after: string | undefined,
  at: number | undefined,
  news: string[],
])[] = [
  ['unknown', alive('a', 5), 'alive', 5, ['joined a']],
  ['unknown', suspect('a', 5), undefined, undefined, []],
  ['unknown', dead('a', 5), undefined, undefined, []],
  ['alive', alive('a', 5), 'alive', 5, []],
  ['alive', alive('a', 4), 'alive', 5, []],
  ['alive', alive('a', 6), 'alive', 6, []],
  ['alive', alive('a', 6, { meta: Uint8Array.of(1) }), 'alive', 6, ['updated a']],
  ['alive', suspect('a', 4), 'alive', 5, []],
  ['alive', suspect('a', 5), 'suspect', 5, ['suspected a']],
  ['alive', suspect('a', 6), 'suspect', 6, ['suspected a']],
  ['alive', dead('a', 4), 'alive', 5, []],
  ['alive', dead('a', 5), 'dead', 5, ['died a']],
  ['alive', dead('a', 5, 'a'), 'left', 5, ['left a']],
  ['suspect', alive('a', 5), 'suspect', 5, []],
  ['suspect', alive('a', 6), 'alive', 6, ['recovered a']],
  ['suspect', dead('a', 4), 'suspect', 5, []],
  ['suspect', dead('a', 5), 'dead', 5, ['died a']],
  ['dead', alive('a', 5), 'dead', 5, []],
  ['dead', alive('a', 6), 'alive', 6, ['recovered a']],
  ['dead', suspect('a', 6), 'dead', 5, []],
  ['dead', dead('a', 6, 'a'), 'dead', 5, []],
  ['left', alive('a', 5), 'left', 5, []],
  ['left', alive('a', 6), 'alive', 6, ['joined a']],
  ['left', dead('a', 6), 'left', 5, []],
  // Another address is believed only if the member has left.
  ['alive', alive('a', 6, { address: addressOf('new') }), 'alive', 5, ['nameConflict a']],
  ['suspect', alive('a', 6, { address: addressOf('new') }), 'suspect', 5, ['nameConflict a']],
  ['dead', alive('a', 6, { address: addressOf('new') }), 'dead', 5, ['nameConflict a']],
  ['left', alive('a', 1, { address: addressOf('new') }), 'alive', 1, ['joined a']],
];

for (const [before, message, after, at, news] of rules) {
  const claim = `${message.type} at ${'incarnation' in message ? message.incarnation : ''}`;
  const moved = message.type === 'alive' && message.address.host !== addressOf('a').host ? ' elsewhere' : '';
  const itself = 'from' in message && message.from === 'a' ? ' by itself' : '';
  test(`a member that is ${before} at 5, and is said to be ${claim}${moved}${itself}: ${after} at ${at}`, () => {
    const engine = new EngineHarness().hear(alive('b')).hear(...(beforehand[before] ?? []).slice(0, 1));
    engine.hear(...(beforehand[before] ?? []).slice(1));
    engine.answering.add('a').add('b');
    engine.pass(1_000).said();
    engine.hear(message);
    assert.deepEqual(engine.news(), news);
    assert.equal(engine.stateOf('a'), after);
    assert.equal(engine.incarnationOf('a'), at);
    const isPassedOn = gossiped(engine).some((one) => isDeepStrictEqual(one, message));
    assert.equal(
      isPassedOn,
      (news.length > 0 && news[0] !== 'nameConflict a') || (before === 'alive' && at === 6),
      'told on',
    );
  });
}

/** Returns the question to the old address of `a`, after a claim that it has moved. */
function disputed(claim = alive('a', 6, { address: addressOf('new') })) {
  const engine = new EngineHarness().hear(alive('b'), alive('a', 5));
  engine.said();
  engine.hear(claim, claim);
  const { streams } = engine.said();
  const [question] = streams;
  assert.ok(streams.length === 1 && question?.message.type === 'ping', 'one question, however often it is claimed');
  assert.deepEqual([question.to, question.message.node], [addressOf('a'), 'a']);
  return { engine, id: question.id, seqNo: question.message.seqNo };
}

const addressIn = (engine: EngineHarness, name: string) =>
  engine.swim.members().find(({ node }) => node === name)?.address;

test('a member moves to the address that others report if nobody answers at its old one', () => {
  const { engine, id } = disputed();
  engine.do((nowMs) => engine.swim.streamFailed(nowMs, id, 'ECONNREFUSED'));
  assert.deepEqual(addressIn(engine, 'a'), addressOf('new'));
  const { news } = engine.said();
  assert.deepEqual(
    news.map(({ type }) => type),
    ['joined'],
  );
  assert.ok(
    gossiped(engine.hear()).some((one) => isDeepStrictEqual(one, alive('a', 6, { address: addressOf('new') }))),
  );
});

test('a member that answers at its address keeps its name, even if another address claims it', () => {
  const { engine, id, seqNo } = disputed();
  engine.answer(id, { type: 'ack', seqNo, payload: new Uint8Array(0) });
  assert.deepEqual([addressIn(engine, 'a'), engine.incarnationOf('a')], [addressOf('a'), 5]);
  engine.hear(alive('a', 5, { address: addressOf('new') }));
  assert.equal(engine.said().streams.length, 0, 'an old claim is not looked into');
});

test('an answer about a disputed name is ignored if there was other news of the member', () => {
  const { engine, id } = disputed();
  engine.hear(alive('a', 7));
  engine.do((nowMs) => engine.swim.streamFailed(nowMs, id, 'timeout'));
  assert.deepEqual([addressIn(engine, 'a'), engine.incarnationOf('a')], [addressOf('a'), 7]);
});

test('a node refutes accusations with a higher incarnation, ignores old ones, and each costs health', () => {
  const engine = new EngineHarness({ incarnation: 5 }).hear(alive('b'));
  engine.hear(suspect('me', 4), dead('me', 4));
  assert.deepEqual([engine.incarnationOf('me'), engine.swim.healthScore], [5, 0]);
  engine.hear(suspect('me', 5));
  assert.deepEqual([engine.incarnationOf('me'), engine.swim.healthScore], [6, 1]);
  engine.hear(dead('me', 9));
  assert.deepEqual([engine.incarnationOf('me'), engine.swim.healthScore], [10, 2]);
  assert.equal(engine.stateOf('me'), 'alive');
  assert.ok(gossiped(engine).some((one) => isDeepStrictEqual(one, alive('me', 10))));
});

test('a node ignores echoes of itself, and contradicts its earlier life and another node with its name', () => {
  const engine = new EngineHarness({ incarnation: 5 }).hear(alive('b'));
  engine.said();
  engine.hear(alive('me', 5), alive('me', 4, { meta: Uint8Array.of(1) }));
  assert.equal(engine.incarnationOf('me'), 5);
  engine.hear(alive('me', 5, { meta: Uint8Array.of(1) }));
  assert.equal(engine.incarnationOf('me'), 6);
  engine.hear(alive('me', 8));
  assert.equal(engine.incarnationOf('me'), 9);
  engine.hear(alive('me', 8, { address: addressOf('other') }));
  assert.equal(engine.incarnationOf('me'), 9, 'everybody believes this one already');
  for (const incarnation of [20, 22, 24]) engine.hear(alive('me', incarnation, { address: addressOf('other') }));
  assert.equal(engine.incarnationOf('me'), 25);
  assert.deepEqual(engine.news(), ['nameConflict me', 'nameConflict me', 'nameConflict me']);
});

test('a node contradicts other addresses 16 times, and ignores incarnations that can’t have been reached', () => {
  const engine = new EngineHarness({ incarnation: 5 });
  const claim = (incarnation: number): void =>
    void engine.hear(alive('me', incarnation, { address: addressOf('other') }));
  for (let times = 0; times < 2 * CONTRADICTIONS_MAX; times += 1) claim(2 ** 32 - 1);
  assert.equal(engine.incarnationOf('me'), 5);
  for (let times = 1; times <= CONTRADICTIONS_MAX; times += 1) {
    claim(10 * times);
    assert.equal(engine.incarnationOf('me'), 10 * times + 1);
  }
  claim(1_000);
  assert.equal(engine.incarnationOf('me'), 10 * CONTRADICTIONS_MAX + 1);
});

test('nobody believes a forged highest incarnation, and the next real accusation is still refuted', () => {
  const highest = 2 ** 32 - 1;
  const engine = new EngineHarness({ incarnation: 5 }).hear(alive('a', 5));
  engine.said();
  const forged = [suspect, dead].flatMap((claim) => [claim('a', highest), claim('me', highest)]);
  for (const claim of [...forged, alive('a', highest), alive('me', highest)]) engine.hear(claim);
  assert.deepEqual(
    engine.news(),
    Array.from({ length: 6 }, () => 'refused'),
  );
  assert.deepEqual([engine.incarnationOf('a'), engine.incarnationOf('me')], [5, 5]);
  engine.hear(suspect('me', 5));
  assert.equal(engine.incarnationOf('me'), 6);
  // Incarnations that can have been reached are believed: 65,536 at once, and 10 more per second.
  engine.hear(dead('me', 5 + 65_536));
  assert.equal(engine.incarnationOf('me'), 5 + 65_537);
  engine.hear(dead('me', 5 + 65_537));
  assert.equal(engine.incarnationOf('me'), 5 + 65_537);
  engine.pass(100).hear(dead('me', 5 + 65_537));
  assert.equal(engine.incarnationOf('me'), 5 + 65_538);
});

test('an IPv4 address in 16 bytes is passed on in 16 bytes, and equals the same address in 4', () => {
  const address = { ...addressOf('a'), isMapped: true };
  const engine = new EngineHarness().hear(alive('b'));
  const news = gossiped(engine.hear(alive('a', 5, { address })));
  assert.deepEqual(
    news.find((message) => message.type === 'alive' && message.node === 'a'),
    alive('a', 5, { address }),
  );
  const listed = () => {
    const answer = engine.swim.answerStream(0, {
      type: 'pushPull',
      isJoin: false,
      members: [],
      userState: new Uint8Array(0),
    });
    return answer?.type === 'pushPull' ? answer.members.find(({ node }) => node === 'a')?.address : undefined;
  };
  assert.deepEqual(listed(), address);
  engine.hear(alive('a', 5));
  assert.deepEqual(listed(), address, 'older versions make 4 bytes of it');
  engine.hear(alive('a', 6));
  assert.deepEqual(listed(), addressOf('a'), 'the member says it otherwise now');
  engine.hear(alive('a', 6, { address }));
  assert.deepEqual(listed(), address);
  assert.ok(!engine.said().news.some(({ type }) => type === 'nameConflict'));
});

test('a member that has been dead for 30 s can return at another address, with any incarnation', () => {
  const engine = new EngineHarness().hear(alive('a', 5)).hear(dead('a', 5)).pass(29_000);
  const elsewhere = alive('a', 1, { address: addressOf('new') });
  assert.equal(engine.hear(elsewhere).stateOf('a'), 'dead');
  assert.equal(engine.pass(1_000).hear(elsewhere).stateOf('a'), 'alive');
});

test('malformed claims, other protocols, refused members and too many members do not enter the list', () => {
  const accepts = ({ meta }: { readonly meta: Uint8Array }): true | string => meta[0] !== 9 || 'cluster 9';
  const engine = new EngineHarness({ membersMax: 3 }, { accepts });
  const reasonOf = (node: string, changes: Parameters<typeof alive>[2]): string => {
    engine.said();
    engine.hear(alive(node, 1, changes));
    assert.equal(engine.stateOf(node), undefined);
    const [event] = engine.said().news;
    return event?.type === 'refused' ? `${event.reason}: ${event.detail}` : 'nothing';
  };
  const long = 'n'.repeat(129);
  assert.equal(reasonOf('', {}), 'malformed: invalid name');
  assert.equal(reasonOf(long, {}), 'malformed: invalid name');
  assert.equal(reasonOf('ü'.repeat(65), {}), 'malformed: invalid name');
  assert.equal(reasonOf('a', { meta: new Uint8Array(513) }), 'malformed: invalid metadata');
  assert.equal(reasonOf('a', { address: { host: '10.0.0.1', port: 0 } }), 'malformed: invalid address');
  assert.equal(
    reasonOf('a', { versions: { ...VERSIONS, protocolMin: 0 } }),
    'versions: invalid protocol versions; run the same version of the program on all nodes',
  );
  assert.equal(
    reasonOf('a', { versions: { ...VERSIONS, protocolMin: 3 } }),
    'versions: one node uses version 2 of the gossip protocol, which the other does not support; run the same version of the program on all nodes',
  );
  assert.equal(
    reasonOf('a', { versions: { ...VERSIONS, delegateCurrent: 1, delegateMax: 1 } }),
    'versions: one node uses the gossip protocol "serf", and the other uses "memberlist": gossipProtocol must be the same on all nodes',
  );
  assert.equal(reasonOf('a', { meta: Uint8Array.of(9) }), 'foreign: cluster 9');
  engine.hear(alive('a')).hear(alive('b'));
  assert.equal(
    reasonOf('c', {}),
    'full: gossip member limit reached (3 other nodes): check whether nodes from outside this cluster have joined its gossip',
  );
  const accused = engine.hear(suspect('a', 1, long)).said().news;
  assert.deepEqual(accused, [
    {
      type: 'refused',
      node: 'a',
      address: addressOf('a'),
      reason: 'malformed',
      detail: 'invalid name of the node that reports a failure',
    },
  ]);
  // Dead members are removed to make room, but not each time: otherwise anyone could cause much work by inventing
  // names.
  assert.equal(engine.hear(dead('a', 1)).hear(alive('c')).stateOf('c'), undefined);
  assert.equal(engine.pass(1_000).hear(alive('c')).stateOf('c'), 'alive');
  assert.equal(engine.stateOf('a'), undefined);
  // A known member can be refused later, too.
  engine.hear(alive('b', 2, { meta: Uint8Array.of(9) }));
  assert.equal(engine.incarnationOf('b'), 1);
});

test('a node refutes across 2^31, which its first incarnation reaches in 2038, and from the highest first one', () => {
  for (const first of [2 ** 31 - 1, FIRST_INCARNATION_MAX]) {
    const engine = new EngineHarness({ incarnation: first }).hear(alive('a', first));
    engine.hear(suspect('me', first)).hear(alive('a', first + 1));
    assert.deepEqual([engine.incarnationOf('me'), engine.incarnationOf('a')], [first + 1, first + 1]);
  }
});
