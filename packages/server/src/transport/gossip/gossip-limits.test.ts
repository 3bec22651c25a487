import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamMessage } from '@kvorum/core/swim/message.js';
import { encodeStreamMessage } from '@kvorum/core/swim/wire/stream-message.js';
import type { Connection } from '../../env/network.js';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { MemoryNetwork } from '../../env/testing/memory-network.js';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import { gossipLimits } from './gossip-limits.js';
import { GossipStreams } from './gossip-streams.js';
import { KeyRing } from './key-ring.js';
import { GossipRefusals } from './refusals.js';
import { Seal } from './seal.js';
import { SourceLimits } from './source-limits.js';

const { packetsBurst, packetsPerSecond, sourcesMax, streamBytesMax, streamsMax, streamsPerSourceMax, streamTimeoutMs } =
  gossipLimits;

test('a source can send a burst and then at its rate, without delaying others', () => {
  const clock = new ManualClock();
  const limits = new SourceLimits(clock);
  const taken = (host: string, of: number): number =>
    Array.from({ length: of }, () => limits.take(host)).filter(Boolean).length;
  assert.equal(taken('a', packetsBurst + 10), packetsBurst);
  assert.equal(taken('b', 10), 10);
  clock.advance(100);
  assert.equal(taken('a', packetsBurst), packetsPerSecond / 10);
});

test('further sources share one limit, until others fall silent', () => {
  const clock = new ManualClock();
  const limits = new SourceLimits(clock);
  for (let n = 0; n < sourcesMax; n += 1) limits.take(`s${n}`);
  const taken = Array.from({ length: packetsBurst + 5 }, (_, n) => limits.take(`forged ${n}`)).filter(Boolean);
  assert.equal(taken.length, packetsBurst);
  assert.ok(limits.take('s1'));
  clock.advance(60_000);
  for (let n = 0; n < packetsBurst; n += 1) assert.ok(limits.take('new'));
  assert.ok(limits.take('newer'));
});

test('each reason is logged once in a while, with its count and what to do', () => {
  const clock = new ManualClock();
  const lines: unknown[] = [];
  const refusals = new GossipRefusals({ clock, log: { warn: (message, fields) => lines.push([message, fields]) } });
  for (let n = 0; n < 5; n += 1) refusals.add('label', '10.0.0.1', 'set a label');
  refusals.add('malformed', '10.0.0.2', 'tag 7');
  clock.advance(gossipLimits.refusalLogMs);
  refusals.add('label', '10.0.0.3', 'set a label');
  const label = { reason: 'label', detail: 'set a label' };
  assert.deepEqual(lines, [
    ['ignored gossip from 10.0.0.1: set a label', { ...label, from: '10.0.0.1', sinceLastLine: 1 }],
    [
      'ignored malformed gossip from 10.0.0.2; this is harmless if it is rare. If it happens often, check which program on that host sends to the gossip port',
      { reason: 'malformed', from: '10.0.0.2', detail: 'tag 7', sinceLastLine: 1 },
    ],
    ['ignored gossip from 10.0.0.3: set a label', { ...label, from: '10.0.0.3', sinceLastLine: 5 }],
  ]);
  assert.deepEqual(
    [...refusals.counts],
    [
      ['label', 6],
      ['malformed', 1],
    ],
  );
});

/** Streams of one node, and a function to open connections to it from any host. */
async function makeStreams(answer = (message: StreamMessage): StreamMessage => message) {
  const clock = new ManualClock();
  const network = new MemoryNetwork(clock);
  const refusals = new GossipRefusals({ clock, log: silentLog });
  const options = { label: '', verifyIncoming: true, verifyOutgoing: true };
  const seal = new Seal({ random: createSeededRandom(1), keyRing: new KeyRing([]) }, options);
  const streams = new GossipStreams({ clock, network: network.host('me'), seal, refusals, answer });
  const address = { host: 'me', port: 1 };
  await network.host('me').listen(address, (connection) => void streams.accept(connection));
  const settle = () => new Promise(setImmediate);
  const open = async (host: string) => {
    const connection: Connection = await network.host(host).connect(address, 1000);
    const state = { isClosed: false, got: 0 };
    connection.setHandler({
      onData: (chunk) => (state.got += chunk.length),
      onDrain: () => undefined,
      onClose: () => (state.isClosed = true),
    });
    return { connection, state };
  };
  return { clock, network, refusals, streams, open, settle };
}

test('streams are limited for each source and in total; a silent one ends at its deadline', async () => {
  const { clock, refusals, open, settle } = await makeStreams();
  const opened = [];
  for (let n = 0; n < streamsPerSourceMax; n += 1) opened.push(await open('a'));
  const tooMany = await open('a');
  for (let n = streamsPerSourceMax; n < streamsMax; n += 1) opened.push(await open(`h${n % 90}`));
  const oneMore = await open('b');
  clock.advance(1);
  await settle();
  clock.advance(1);
  assert.ok(tooMany.state.isClosed && oneMore.state.isClosed);
  assert.ok(opened.every(({ state }) => !state.isClosed));
  assert.equal(refusals.counts.get('streams'), 2);
  clock.advance(streamTimeoutMs);
  await settle();
  clock.advance(1);
  await settle();
  assert.ok(opened.every(({ state }) => state.isClosed));
  assert.equal(refusals.counts.get('silence'), streamsMax);
  const message = encodeStreamMessage({ type: 'user', payload: Uint8Array.of(1) });
  const again = await open('a');
  again.connection.write(message);
  for (let n = 0; n < 5; n += 1) {
    clock.advance(1);
    await settle();
  }
  assert.deepEqual(again.state, { isClosed: true, got: message.length });
});

test('the data waiting on all streams together is limited', async () => {
  const { clock, refusals, open, settle } = await makeStreams();
  const user = encodeStreamMessage({ type: 'user', payload: new Uint8Array(16 * 1024 * 1024) });
  const count = Math.ceil(streamBytesMax / (user.length - 1));
  for (let n = 0; n <= count; n += 1) {
    const { connection } = await open(`h${n}`);
    connection.write(user.subarray(0, -1));
    clock.advance(1);
    await settle();
  }
  assert.ok((refusals.counts.get('streams') ?? 0) >= 1);
});

test("data held back by outsiders does not affect this node's own requests", async () => {
  const { clock, network, streams, open, settle } = await makeStreams();
  const answer = encodeStreamMessage({ type: 'ack', seqNo: 7, payload: new Uint8Array(0) });
  const other = { host: 'other', port: 1 };
  await network.host('other').listen(other, (connection) => {
    connection.setHandler({
      onData: () => connection.write(answer),
      onDrain: () => undefined,
      onClose: () => undefined,
    });
  });
  const user = encodeStreamMessage({ type: 'user', payload: new Uint8Array(16 * 1024 * 1024) });
  for (let heldBytes = 0; heldBytes <= streamBytesMax; heldBytes += user.length - 1) {
    const { connection } = await open(`h${heldBytes}`);
    connection.write(user.subarray(0, -1));
    clock.advance(1);
    await settle();
  }
  const asked = streams.ask(other, { type: 'ping', seqNo: 7, node: '', source: undefined }, 1000);
  for (let turn = 0; turn < 5; turn += 1) {
    await settle();
    clock.advance(1);
  }
  assert.equal((await asked).type, 'ack');
});

test('unread answers are limited, too', async () => {
  const payload = new Uint8Array(8 * 1024 * 1024);
  const { clock, open, settle } = await makeStreams(() => ({ type: 'user', payload }));
  const question = encodeStreamMessage({ type: 'ping', seqNo: 1, node: '', source: undefined });
  const askers = [];
  for (let n = 0; n < 10; n += 1) {
    const asker = await open(`h${n}`);
    asker.connection.pause();
    asker.connection.write(question);
    askers.push(asker);
    clock.advance(1);
    await settle();
  }
  clock.advance(1);
  const kept = askers.filter(({ state }) => !state.isClosed).length;
  assert.equal(kept, Math.floor(streamBytesMax / payload.length) - 1);
});
