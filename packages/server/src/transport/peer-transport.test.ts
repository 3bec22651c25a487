import { encodeKeepSession, encodePut } from '@kvorum/core/kv/command.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, newMessage } from '@kvorum/core/raft/message.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { FRAME_HEADER_BYTES, FrameType } from './frame.js';
import { PROTOCOL_MAX } from './handshake-codec.js';
import { INTERLEAVED_WRITES_MIN, FRAME_WAIT_MS } from './shared-frames.js';
import { at, Cluster, turn } from './testing/cluster.js';
import { identityOf, incarnationOf, makeNode, type TestNode } from './testing/rig.js';

function append(from: number, to: number, index: number, bytes = 10): Message {
  const message = newMessage('MsgApp', to, from);
  message.term = 1;
  message.index = index;
  message.entries = [{ term: 1, index: index + 1, type: 'normal', data: new Uint8Array(bytes).fill(index) }];
  return message;
}

test('three nodes connect, each pair with one connection, and report their client addresses', async () => {
  const cluster = new Cluster(3);
  const nodes = await cluster.startAll();
  for (const [n, { transport, identities, handler }] of nodes.entries()) {
    const others = [1, 2, 3].filter((id) => id !== n + 1);
    assert.deepEqual(transport.metPeers(), others);
    assert.ok(transport.isFormed);
    for (const other of others) {
      assert.ok(transport.isConnected(other));
      const reported = {
        clientAddress: `client-${other}:2379`,
        zone: `zone-${other}`,
        version: '1.2.3',
        protocolMax: PROTOCOL_MAX,
      };
      assert.deepEqual(transport.introductionOf(other), reported);
      assert.equal(identities.lookup(other), incarnationOf(other));
      assert.equal(transport.countersOf(other)?.connections, 1);
    }
    assert.deepEqual(handler.refusals, []);
  }
});

test('within the window, messages arrive in order and complete, on their shard, including heartbeats and votes', async () => {
  const cluster = new Cluster(2, { windowBytesMin: 1024 * 1024 });
  const [one, two] = (await cluster.startAll()) as [TestNode, TestNode];
  const sent: Message[] = [];
  for (let index = 0; index < 20; index += 1) {
    sent.push(append(1, 2, index, index === 7 ? 200_000 : 100 * index));
    sent.push(newMessage('MsgHeartbeat', 2, 1), newMessage('MsgPreVote', 2, 1));
  }
  for (const [n, message] of sent.entries()) assert.ok(one.transport.send(2, n, message));
  await cluster.pass(20);
  assert.deepEqual(
    two.handler.messages,
    sent.map((message, shard) => ({ from: 1, shard, message })),
  );
});

test('everything sent in a turn, for any number of shards, is one write per peer, beside a mark', async () => {
  const cluster = new Cluster(2);
  const writes: number[] = [];
  const host = cluster.network.host('n1');
  const counted = {
    ...host,
    connect: async (...args: Parameters<typeof host.connect>) => {
      const connection = await host.connect(...args);
      const write = connection.write.bind(connection);
      connection.write = (bytes) => {
        if (bytes[FRAME_HEADER_BYTES - 1] !== FrameType.mark) writes.push(bytes.length);
        return write(bytes);
      };
      return connection;
    },
  };
  const env = { clock: cluster.clock, random: createSeededRandom(2), network: counted };
  const one = makeNode(env, identityOf(1), cluster.addresses);
  const two = await cluster.start(2);
  await one.transport.start(one.handler);
  await cluster.pass(100);
  for (let round = 0; round < 5; round += 1) {
    writes.length = 0;
    for (let shard = 0; shard < 100; shard += 1) {
      one.transport.send(2, shard, newMessage('MsgHeartbeat', 2, 1));
      one.transport.send(2, shard, append(1, 2, 1, 100));
    }
    one.transport.forward(2, 1, 5, [new Uint8Array(10)]);
    if (round === 0) one.transport.flush();
    await turn();
    assert.equal(writes.length, 1);
  }
  assert.equal(two.handler.messages.length, 1000);
});

test('a forwarded request is answered; a lost connection is reported', async () => {
  const cluster = new Cluster(2);
  const [one, two] = (await cluster.startAll()) as [TestNode, TestNode];
  assert.ok(two.transport.forward(1, 1, 42, [Uint8Array.of(1), Uint8Array.of(2, 3)]));
  await cluster.pass(10);
  assert.deepEqual(one.handler.forwards, [
    { from: 2, requestId: 42, commands: [Uint8Array.of(1), Uint8Array.of(2, 3)] },
  ]);
  one.transport.answer(2, 1, 42, { kind: 'accepted', index: 7, term: 3, offset: 1 });
  await cluster.pass(10);
  assert.deepEqual(two.handler.answers, [
    { requestId: 42, answer: { kind: 'accepted', index: 7, term: 3, offset: 1 } },
  ]);
  await cluster.kill(1, one);
  assert.deepEqual(two.handler.events, ['connected 1', 'disconnected 1', 'refused dial 1']);
  assert.equal(two.transport.forward(1, 1, 43, []), false);
  assert.equal(two.transport.send(1, 1, newMessage('MsgAppResp', 1, 2)), false);
  assert.equal(two.transport.countersOf(1)?.droppedForwards, 1);
  assert.equal(two.transport.countersOf(1)?.droppedMessages, 1);
});

test('a lost connection is retried with growing pauses until it works', async () => {
  const cluster = new Cluster(2);
  const [one, two] = (await cluster.startAll()) as [TestNode, TestNode];
  await cluster.kill(2, two);
  one.handler.events.length = 0;
  await cluster.pass(10_000);
  const dials = one.handler.events.length;
  assert.ok(dials >= 10 && dials <= 25, `${dials} dials in 10 s`);
  const again = await cluster.start(2, identityOf(2), two.identities);
  await cluster.pass(1100);
  assert.ok(one.transport.isConnected(2));
  assert.ok(again.transport.isConnected(1));
  assert.equal(at(one.handler.events, one.handler.events.length - 1), 'connected 2');
});

test('a half-open connection is detected by its silence and replaced', async () => {
  const cluster = new Cluster(2);
  const [one, two] = (await cluster.startAll()) as [TestNode, TestNode];
  cluster.network.cut('n1', 'n2');
  cluster.network.cut('n2', 'n1');
  await cluster.pass(2500);
  assert.ok(one.transport.isConnected(2));
  await cluster.pass(1000);
  assert.equal(one.transport.isConnected(2), false);
  assert.equal(two.transport.isConnected(1), false);
  cluster.network.heal();
  await cluster.pass(2500);
  assert.ok(one.transport.isConnected(2) && two.transport.isConnected(1));
});

test('a new connection replaces one that the other side has given up', async () => {
  const cluster = new Cluster(2, { idleTimeoutMs: 60_000 });
  const [one, two] = (await cluster.startAll()) as [TestNode, TestNode];
  cluster.network.cut('n1', 'n2');
  await cluster.kill(1, one);
  assert.ok(two.transport.isConnected(1));
  cluster.network.heal();
  const again = await cluster.start(1, identityOf(1), one.identities);
  await cluster.pass(100);
  assert.ok(two.transport.isConnected(1));
  assert.deepEqual(two.handler.events, ['connected 1', 'disconnected 1', 'connected 1']);
  assert.ok(again.transport.send(2, 0, newMessage('MsgVote', 2, 1)));
  await cluster.pass(20);
  assert.equal(two.handler.messages.length, 1);
});

test('a pause of this node does not count as silence of the peer', async () => {
  const cluster = new Cluster(2, { idleTimeoutMs: 60_000 });
  const stalling = new ManualClock();
  const env = { clock: stalling, random: createSeededRandom(3), network: cluster.network.host('n1') };
  const one = makeNode(env, identityOf(1), cluster.addresses, { idleTimeoutMs: 3000 });
  const two = await cluster.start(2);
  await one.transport.start(one.handler);
  await cluster.pass(100);
  for (let stall = 0; stall < 20; stall += 1) {
    // Nothing is read while the loop is blocked; then an interval fires once, before the sockets are read.
    cluster.network.cut('n2', 'n1');
    await cluster.pass(5000);
    stalling.advance(200);
    cluster.network.heal();
    await cluster.pass(10);
  }
  assert.deepEqual(one.handler.events, ['connected 2']);
  assert.deepEqual(two.handler.events, ['connected 1']);
});

test('a peer that reads nothing costs no more than its queue; control messages and priority commands have a reserve', async () => {
  const cluster = new Cluster(2, { peerQueueBytesMax: 1_000_000 });
  const [one, two] = (await cluster.startAll()) as [TestNode, TestNode];
  cluster.network.cut('n1', 'n2');
  let sent = 0;
  while (one.transport.send(2, 0, append(1, 2, sent, 10_000))) {
    sent += 1;
    if (sent % 10 === 0) await turn();
    assert.ok(sent < 200);
  }
  assert.ok(sent >= 95, `${sent} sent`);
  assert.equal(one.transport.countersOf(2)?.droppedMessages, 1);
  assert.equal(one.transport.forward(2, 0, 1, [new Uint8Array(10_000)]), false);
  const put = encodePut(new Uint8Array(1), new Uint8Array(0));
  while (one.transport.forward(2, 0, 2, [put]));
  assert.equal(one.transport.forward(2, 0, 3, [encodeKeepSession(1), put]), false);
  assert.ok(one.transport.forward(2, 0, 4, [encodeKeepSession(1)]));
  assert.ok(one.transport.send(2, 0, newMessage('MsgHeartbeat', 2, 1)));
  assert.ok((one.transport.countersOf(2)?.queuedBytes ?? 0) <= 1_000_200);
  cluster.network.heal();
  await cluster.pass(50);
  assert.equal(two.handler.messages.length, sent + 1);
  const appends = two.handler.messages.filter(({ message }) => message.type === 'MsgApp');
  assert.ok(appends.length === sent && appends.every(({ message }, n) => message.index === n));
  assert.equal(one.transport.countersOf(2)?.queuedBytes, 0);
});

test('a message above the frame limit is dropped, the connection stays', async () => {
  const cluster = new Cluster(2);
  const [one] = (await cluster.startAll()) as [TestNode, TestNode];
  assert.equal(one.transport.send(2, 0, append(1, 2, 0, 32 << 20)), false);
  assert.ok(one.transport.send(2, 0, append(1, 2, 0, 31 << 20)));
  await cluster.pass(20);
  assert.ok(one.transport.isConnected(2));
});

test('close sends queued data, ends every connection, and is idempotent', async () => {
  const cluster = new Cluster(2);
  const [one, two] = (await cluster.startAll()) as [TestNode, TestNode];
  one.transport.send(2, 0, append(1, 2, 1));
  const closing = Promise.all([one.transport.close(), one.transport.close()]);
  await cluster.pass(20);
  await closing;
  assert.equal(two.handler.messages.length, 1);
  assert.deepEqual(one.handler.events, ['refused dial 2', 'connected 2', 'disconnected 2']);
  await assert.rejects(one.transport.sendSnapshot(2, 0, { message: newMessage('MsgSnap', 2, 1), chunks: none() }), {
    code: 'TRANSPORT_CLOSED',
  });
});

async function* none(): AsyncGenerator<Uint8Array> {}

test('a node that comes back is connected at once, however long its peer meant to pause', async () => {
  const cluster = new Cluster(2, { redialMsMin: 4000, redialMsMax: 4000 });
  const two = await cluster.start(2);
  const one = await cluster.start(1);
  await cluster.pass(100);
  await cluster.kill(2, two);
  const again = await cluster.start(2, identityOf(2), two.identities);
  await cluster.pass(100);
  assert.deepEqual([one.transport.isConnected(2), one.transport.countersOf(2)?.connections], [true, 2]);
  assert.deepEqual([one.handler.refusals, again.handler.refusals], [[], []]);
});

for (const { name, shards, gapMs, waits } of [
  { name: 'close writes to several shards', shards: 2, gapMs: 1, waits: true },
  { name: 'close writes to one shard', shards: 1, gapMs: 1, waits: false },
  { name: 'rare writes to several shards', shards: 2, gapMs: FRAME_WAIT_MS, waits: false },
]) {
  test(`after ${name}, a notice ${waits ? 'waits for the next frame, but not for long' : 'leaves at once'}`, async () => {
    const cluster = new Cluster(2);
    const [{ transport }, two] = (await cluster.startAll()) as [TestNode, TestNode];
    const sent: Message[] = [];
    /** Returns the number of frames that have left. */
    const send = (isNotice: boolean): number => {
      const before = transport.countersOf(2)?.sentFrames ?? 0;
      const message = append(1, 2, sent.length, 1);
      transport.send(2, sent.push(message) % shards, message, isNotice);
      transport.flush();
      return (transport.countersOf(2)?.sentFrames ?? 0) - before;
    };
    for (let write = 0; write <= INTERLEAVED_WRITES_MIN; write += 1) {
      await cluster.pass(gapMs);
      assert.equal(send(false), 1);
    }
    assert.deepEqual([true, false, true].map(send), waits ? [0, 1, 0] : [1, 1, 1]);
    await cluster.pass(2 * FRAME_WAIT_MS);
    assert.deepEqual(
      two.handler.messages.map(({ message }) => message),
      sent,
    );
  });
}
