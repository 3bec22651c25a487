import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, newMessage } from '@kvorum/core/raft/message.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { turnLoopUntil } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Address, Network } from '../env/network.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { CHUNK_QUEUE_BYTES_MAX, ChunkQueue } from './chunk-queue.js';
import { at, Cluster } from './testing/cluster.js';
import { identityOf, makeNode, type TestNode } from './testing/rig.js';
import type { IncomingSnapshot, OutgoingSnapshot } from './transport.js';
import type { TransportOptions } from './transport-options.js';

const LOOPBACK = { host: '127.0.0.1', port: 0 };

/** Two nodes over real sockets. The lower id connects, so the higher one's port must be known first. */
async function pair(
  options: Partial<TransportOptions> = {},
  damage: (frame: Uint8Array) => Uint8Array = (frame) => frame,
): Promise<[TestNode, TestNode]> {
  const env = createRealEnv({ log: silentLog });
  const damaging: Network = {
    ...env.network,
    connect: async (...args) => {
      const connection = await env.network.connect(...args);
      const write = connection.write.bind(connection);
      connection.write = (bytes) => write(damage(bytes));
      return connection;
    },
  };
  const two = makeNode(
    env,
    identityOf(2),
    new Map<number, Address>([
      [1, LOOPBACK],
      [2, LOOPBACK],
    ]),
    options,
  );
  const address = await two.transport.start(two.handler);
  const one = makeNode(
    { ...env, network: damaging },
    identityOf(1),
    new Map([
      [1, LOOPBACK],
      [2, address],
    ]),
    options,
  );
  await one.transport.start(one.handler);
  await turnLoopUntil(() => one.transport.isFormed && two.transport.isFormed);
  await turnLoopUntil(() => two.transport.isConnected(1));
  return [one, two];
}

async function closeAll(...nodes: TestNode[]): Promise<void> {
  await Promise.all(nodes.map(({ transport }) => transport.close()));
}

function snapMessage(): Message {
  const message = newMessage('MsgSnap', 2, 1);
  message.term = 3;
  message.snapshot = { index: 9, term: 3, confState: confStateOf([1, 2]), data: new Uint8Array(0) };
  return message;
}

async function* chunksOf(count: number, bytes: number, onEnd: () => void = () => {}): AsyncGenerator<Uint8Array> {
  try {
    for (let n = 0; n < count; n += 1) yield new Uint8Array(bytes).fill(n);
  } finally {
    onEnd();
  }
}

function snapshot(chunks: AsyncIterable<Uint8Array>): OutgoingSnapshot {
  return { message: snapMessage(), chunks };
}

async function collect(incoming: IncomingSnapshot): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const chunk of incoming.chunks) parts.push(chunk);
  return Buffer.concat(parts);
}

test('a snapshot arrives complete, with its message, over real sockets', async () => {
  const [one, two] = await pair();
  let got: Buffer = Buffer.alloc(0);
  two.handler.snapshotReader = async (incoming) => {
    assert.deepEqual({ ...incoming, chunks: 0 }, { from: 1, shard: 7, message: snapMessage(), chunks: 0 });
    got = await collect(incoming);
    return true;
  };
  assert.equal(await one.transport.sendSnapshot(2, 7, snapshot(chunksOf(20, 700_000))), 'installed');
  const expected = Buffer.concat(Array.from({ length: 20 }, (_, n) => new Uint8Array(700_000).fill(n)));
  assert.ok(got.equals(expected));
  assert.ok(one.transport.isConnected(2));
  await closeAll(one, two);
});

test('an empty snapshot arrives', async () => {
  const [one, two] = await pair();
  two.handler.snapshotReader = async (incoming) => (await collect(incoming)).length === 0;
  assert.equal(await one.transport.sendSnapshot(2, 0, snapshot(chunksOf(0, 0))), 'installed');
  await closeAll(one, two);
});

test('a snapshot refused as outdated ends the stream at once, and its source', async () => {
  const [one, two] = await pair();
  let isEnded = false;
  two.handler.snapshotReader = () => Promise.resolve(false);
  const result = await one.transport.sendSnapshot(2, 0, snapshot(chunksOf(1e9, 100_000, () => (isEnded = true))));
  assert.equal(result, 'refused');
  assert.ok(isEnded);
  await closeAll(one, two);
});

test('at any distance, a refused snapshot of a placed shard sends no data, and an accepted one all', async () => {
  for (const delayMs of [10, 100, 300]) {
    const cluster = new Cluster(2);
    const nodes = await cluster.startAll();
    cluster.network.delayMs = delayMs;
    for (const isAccepted of [false, true]) {
      let isRead = false;
      at(nodes, 1).handler.snapshotReader = async (incoming) => isAccepted && (await collect(incoming)).length === 300;
      const outgoing = { ...snapshot(chunksOf(3, 100, () => (isRead = true))), isPlaced: true };
      const [end] = await Promise.all([at(nodes, 0).transport.sendSnapshot(2, 7, outgoing), cluster.pass(5_000)]);
      assert.deepEqual([end, isRead], [isAccepted ? 'installed' : 'refused', isAccepted], `${delayMs} ms`);
    }
  }
});

test('a snapshot ends when its receiver has taken no data for two minutes, but not under a low speed limit', async () => {
  for (const [snapshotBytesPerSecond, takesData, expected] of [
    [0, false, /that node takes no more data/],
    [1_000, true, /^installed$/],
  ] as const) {
    const cluster = new Cluster(2, { snapshotBytesPerSecond });
    const nodes = await cluster.startAll();
    at(nodes, 1).handler.snapshotReader = async (incoming) =>
      (await (takesData ? collect(incoming) : new Promise<never>(() => undefined))).length > 0;
    let end = 'running';
    const chunks = takesData ? chunksOf(2, 150_000) : chunksOf(1e9, 100_000);
    at(nodes, 0)
      .transport.sendSnapshot(2, 7, snapshot(chunks))
      .then(
        (result) => (end = result),
        (error: unknown) => (end = String(error)),
      );
    await cluster.pass(119_000);
    assert.equal(end, 'running');
    await cluster.pass(takesData ? 35_000 : 5_000);
    assert.match(end, expected);
  }
});

test('the source is read no faster than the receiver reads', async () => {
  const [one, two] = await pair();
  let produced = 0;
  async function* source(): AsyncGenerator<Uint8Array> {
    for (; produced < 2000; produced += 1) yield new Uint8Array(100_000);
  }
  const { promise: gate, resolve: go } = Promise.withResolvers<void>();
  two.handler.snapshotReader = async (incoming) => {
    await gate;
    return (await collect(incoming)).length === 200_000_000;
  };
  const sending = one.transport.sendSnapshot(2, 0, snapshot(source()));
  let before = -1;
  for (let quiet = 0; quiet < 300; quiet = produced === before ? quiet + 1 : 0) {
    before = produced;
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.ok(produced > 0 && produced < 500, `${produced} chunks read ahead`);
  go();
  assert.equal(await sending, 'installed');
  await closeAll(one, two);
});

test('a receiver that reads nothing keeps the source open until the sender gives up', async () => {
  const [one, two] = await pair();
  let isEnded = false;
  let go = () => {};
  two.handler.snapshotReader = async (incoming) => {
    await new Promise<void>((resolve) => (go = resolve));
    return (await collect(incoming)).length > 0;
  };
  const giveUp = new AbortController();
  const chunks = chunksOf(1e9, 100_000, () => (isEnded = true));
  const sending = one.transport.sendSnapshot(2, 0, { ...snapshot(chunks), signal: giveUp.signal });
  const isLost = assert.rejects(sending, { code: 'SNAPSHOT_LOST' });
  for (let turns = 0; turns < 300; turns += 1) await new Promise((resolve) => setImmediate(resolve));
  assert.equal(isEnded, false);
  giveUp.abort();
  await isLost;
  assert.equal(isEnded, true);
  go();
  await closeAll(one, two);
});

test('a snapshot that was cancelled before it began is not sent', async () => {
  const [one, two] = await pair();
  const signal = AbortSignal.abort();
  const sending = one.transport.sendSnapshot(2, 0, { ...snapshot(chunksOf(1, 10)), signal });
  await assert.rejects(sending, { code: 'SNAPSHOT_LOST' });
  await closeAll(one, two);
});

test('a lost connection fails on both sides; the receiver never takes a part for the whole', async () => {
  const [one, two] = await pair();
  let failure: unknown;
  const { promise: isStarted, resolve: started } = Promise.withResolvers<void>();
  two.handler.snapshotReader = async (incoming) => {
    started();
    try {
      await collect(incoming);
      return true;
    } catch (error) {
      failure = error;
      throw error;
    }
  };
  async function* endless(): AsyncGenerator<Uint8Array> {
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      yield new Uint8Array(1000);
    }
  }
  const sending = one.transport.sendSnapshot(2, 0, snapshot(endless()));
  await isStarted;
  await Promise.all([assert.rejects(sending, { code: 'SNAPSHOT_LOST' }), two.transport.close()]);
  await turnLoopUntil(() => failure !== undefined);
  assert.equal((failure as { code: string }).code, 'SNAPSHOT_LOST');
  await one.transport.close();
});

test('a flipped bit, or a missing chunk, fails on both sides', async () => {
  const faults: ((frame: Uint8Array) => Uint8Array)[] = [
    (frame) => frame.map((byte, at) => (at === 5000 ? byte ^ 4 : byte)),
    () => new Uint8Array(0),
  ];
  for (const fault of faults) {
    let left = 3;
    const damage = (frame: Uint8Array) => {
      if (frame.length > 10_000) left -= 1;
      return left === 0 && frame.length > 10_000 ? fault(frame) : frame;
    };
    const [one, two] = await pair({ windowBytesMin: 1024 * 1024 }, damage);
    let failure: unknown;
    two.handler.snapshotReader = async (incoming) => {
      await collect(incoming).catch((error: unknown) => (failure = error));
      return false;
    };
    await assert.rejects(one.transport.sendSnapshot(2, 0, snapshot(chunksOf(5, 20_000))), { code: 'SNAPSHOT_LOST' });
    await turnLoopUntil(() => failure !== undefined);
    assert.match(String(failure), /wrong frame checksum|part 3 of a snapshot instead of part 2/);
    await closeAll(one, two);
  }
});

test('a failing source fails on both sides', async () => {
  const [one, two] = await pair();
  let failure: unknown;
  const { promise: isStarted, resolve: started } = Promise.withResolvers<void>();
  two.handler.snapshotReader = async (incoming) => {
    started();
    await collect(incoming).catch((error: unknown) => (failure = error));
    return false;
  };
  async function* broken(): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(10);
    await isStarted;
    throw new Error('disk');
  }
  await assert.rejects(one.transport.sendSnapshot(2, 0, snapshot(broken())), { code: 'SNAPSHOT_FAILED' });
  await turnLoopUntil(() => failure !== undefined);
  await closeAll(one, two);
});

test('a failing receiver, or one that reports success before it has read everything, is a failure', async () => {
  const [one, two] = await pair();
  two.handler.snapshotReader = () => Promise.reject(new Error('disk'));
  await assert.rejects(one.transport.sendSnapshot(2, 0, snapshot(chunksOf(3, 10))), { code: 'SNAPSHOT_FAILED' });
  two.handler.snapshotReader = () => Promise.resolve(true);
  await assert.rejects(one.transport.sendSnapshot(2, 0, snapshot(chunksOf(3, 10))), { code: 'SNAPSHOT_FAILED' });
  await closeAll(one, two);
});

test('the number of snapshots sent and received at a time is limited', async () => {
  const [one, two] = await pair({ snapshotsMax: 1 });
  const { promise: gate, resolve: go } = Promise.withResolvers<void>();
  two.handler.snapshotReader = async (incoming) => {
    await gate;
    await collect(incoming);
    return true;
  };
  const first = one.transport.sendSnapshot(2, 0, snapshot(chunksOf(1, 10)));
  await assert.rejects(one.transport.sendSnapshot(2, 0, snapshot(chunksOf(1, 10))), { code: 'SNAPSHOT_BUSY' });
  go();
  assert.equal(await first, 'installed');
  assert.equal(await one.transport.sendSnapshot(2, 0, snapshot(chunksOf(1, 10))), 'installed');
  await closeAll(one, two);
});

test('the rate of a snapshot can be limited', async () => {
  const [one, two] = await pair({ snapshotBytesPerSecond: 1_000_000 });
  two.handler.snapshotReader = async (incoming) => (await collect(incoming)).length > 0;
  const start = performance.now();
  assert.equal(await one.transport.sendSnapshot(2, 0, snapshot(chunksOf(11, 10_000))), 'installed');
  const ms = performance.now() - start;
  assert.ok(ms >= 99, `${ms} ms for 110 kB at 1 MB/s, of which the last chunk waits for nothing`);
  await closeAll(one, two);
});

test('messages over real sockets arrive in order during a snapshot', async () => {
  const [one, two] = await pair();
  two.handler.snapshotReader = async (incoming) => (await collect(incoming)).length > 0;
  const sending = one.transport.sendSnapshot(2, 0, snapshot(chunksOf(100, 200_000)));
  for (let index = 0; index < 500; index += 1) {
    const message = newMessage('MsgApp', 2, 1);
    message.index = index;
    message.entries = [{ term: 1, index: index + 1, type: 'normal', data: new Uint8Array(20_000).fill(index) }];
    while (!one.transport.send(2, 0, message)) await new Promise((resolve) => setImmediate(resolve));
    if (index % 7 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  await turnLoopUntil(() => two.handler.messages.length === 500);
  for (const [n, { message }] of two.handler.messages.entries()) {
    assert.equal(message.index, n);
    assert.ok(message.entries[0]?.data.every((byte) => byte === (n & 0xff)));
  }
  assert.equal(await sending, 'installed');
  await closeAll(one, two);
});

test('a chunk queue reports when it is full, keeps the order, ends once, and is empty after return', async () => {
  const pauses: boolean[] = [];
  const queue = new ChunkQueue((isPaused) => pauses.push(isPaused));
  queue.push(new Uint8Array(CHUNK_QUEUE_BYTES_MAX - 1));
  assert.deepEqual(pauses, []);
  queue.push(Uint8Array.of(1));
  assert.deepEqual(pauses, [true]);
  assert.equal((await queue.next()).value?.length, CHUNK_QUEUE_BYTES_MAX - 1);
  assert.deepEqual(pauses, [true, false]);
  const [last, end] = [queue.next(), queue.next()];
  queue.finish('complete');
  queue.finish(new Error('late'));
  assert.deepEqual(await last, { done: false, value: Uint8Array.of(1) });
  assert.deepEqual(await end, { done: true, value: undefined });
  assert.ok(queue.isDrained);
  const left = new ChunkQueue(() => {});
  left.push(Uint8Array.of(1));
  await left.return();
  left.push(Uint8Array.of(2));
  assert.deepEqual(await left.next(), { done: true, value: undefined });
  assert.equal(left.queuedBytes, 0);
  left.finish('complete');
  assert.equal(left.isDrained, false);
});
