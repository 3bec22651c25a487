/** Two transports on a line with a limited rate, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, newMessage } from '@kvorum/core/raft/message.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import * as fc from 'fast-check';
import { FlowControl, WINDOW_MS } from './flow-control.js';
import { FrameType } from './frame.js';
import { RoundTrips } from './round-trips.js';
import { CONTROL_RESERVE_BYTES } from './send-queue.js';
import { Cluster } from './testing/cluster.js';
import { identityOf } from './testing/rig.js';
import type { TransportOptions } from './transport-options.js';
import { ProtocolError } from './wire.js';

const MIB = 1024 * 1024;
const MBIT = 125;

function append(index: number, bytes: number): Message {
  const entries =
    bytes === 0
      ? []
      : [{ term: 1, index: index + 1, type: 'normal' as const, data: new Uint8Array(bytes).fill(index) }];
  return Object.assign(newMessage('MsgApp', 2, 1), { term: 1, index, entries });
}

const heartbeat = (commit: number): Message => Object.assign(newMessage('MsgHeartbeat', 2, 1), { commit });

async function line(rttMs: number, mbit: number, options: Partial<TransportOptions> = {}, protocolMax = 10) {
  const cluster = new Cluster(2, options);
  cluster.network.delayMs = rttMs / 2;
  cluster.network.bytesPerMs = mbit * MBIT;
  const two = await cluster.start(2, { ...identityOf(2), protocolMax });
  const { transport } = await cluster.start(1);
  await cluster.pass(3000);
  return { cluster, transport, handler: two.handler };
}

type Line = Awaited<ReturnType<typeof line>>;

/** Until `isDone`, shard 1 sends heartbeats and shard 2 small appends. Returns the time, and their longest way. */
async function meanwhile({ cluster, transport, handler }: Line, isDone: () => boolean) {
  const { clock } = cluster;
  const startMs = clock.nowMs();
  let slowestMs = 0;
  handler.onAny = () => {
    const { shard, message } = handler.messages.at(-1) ?? assert.fail();
    if (message.type === 'MsgHeartbeat' || shard === 2) slowestMs = Math.max(slowestMs, clock.nowMs() - message.commit);
  };
  while (!isDone()) {
    assert.ok(clock.nowMs() - startMs < 60_000, 'the data does not arrive');
    const commit = Math.floor(clock.nowMs());
    transport.send(2, 1, heartbeat(commit));
    transport.send(2, 2, Object.assign(append(0, 100), { commit }));
    await cluster.pass(50);
  }
  const tookMs = clock.nowMs() - startMs;
  await cluster.pass(1000);
  return { tookMs, slowestMs };
}

const arrived = ({ handler }: Line): number =>
  handler.messages.filter(({ shard, message }) => shard === 1 && message.type === 'MsgApp').length;

for (const mbit of [5, 20]) {
  for (const kind of ['appends', 'forwarded requests', 'a snapshot'] as const) {
    test(`${kind} of 6 MiB can fill a line of ${mbit} Mbit/s, and hold up neither heartbeats nor another shard`, async () => {
      const rig = await line(40, mbit);
      const { transport, handler } = rig;
      let isInstalled = false;
      handler.onForward = () => void handler.forwards.push({ from: 1, requestId: 0, commands: [] });
      handler.snapshotReader = async ({ chunks }) => (await Array.fromAsync(chunks)).length > 0;
      if (kind === 'a snapshot') {
        const chunks = (async function* () {
          yield new Uint8Array(6 * MIB);
        })();
        const message = newMessage('MsgSnap', 2, 1);
        message.snapshot = { index: 9, term: 3, confState: confStateOf([1, 2]), data: new Uint8Array(0) };
        void transport.sendSnapshot(2, 1, { message, chunks }).then(() => (isInstalled = true));
      }
      for (let n = 0; n < 2; n += 1) {
        if (kind === 'appends') transport.send(2, 1, append(n, 3 * MIB));
        if (kind === 'forwarded requests') transport.forward(2, 1, n, [new Uint8Array(3 * MIB)]);
      }
      const isDone = () => isInstalled || arrived(rig) + handler.forwards.length === 2;
      const { tookMs, slowestMs } = await meanwhile(rig, isDone);
      assert.ok(slowestMs < 1.6 * WINDOW_MS, `a message took ${slowestMs} ms`);
      assert.ok(tookMs < (1.05 * 6 * MIB) / (mbit * MBIT) + 400, `the data took ${tookMs} ms`);
      assert.equal(Math.round(transport.roundTripMs(2) ?? 0), 40);
    });
  }
}

test('toward a node of 0.7.0, everything keeps its order', async () => {
  const { cluster, transport, handler } = await line(40, 20, {}, 9);
  const sent = [append(1, MIB), heartbeat(1), append(2, 10)];
  for (const [shard, message] of sent.entries()) transport.send(2, shard, message);
  await cluster.pass(1000);
  assert.deepEqual(
    handler.messages.map(({ shard }) => shard),
    [0, 1, 2],
  );
});

test('the window soon stops limiting a fast, long line, even if the line was short before', async () => {
  const rig = await line(0, Number.POSITIVE_INFINITY);
  rig.cluster.network.delayMs = 75;
  const { cluster, transport, handler } = rig;
  const times: number[] = [];
  // Like a leader with 8 MiB in flight, which sends more when the acknowledgement is back.
  for (let round = 0; round < 8; round += 1) {
    handler.messages.length = 0;
    const startMs = cluster.clock.nowMs();
    for (let n = 0; n < 8; n += 1) transport.send(2, 1, append(n, MIB));
    transport.flush();
    while (arrived(rig) < 8 && cluster.clock.nowMs() < startMs + 5000) await cluster.pass(5);
    times.push(cluster.clock.nowMs() - startMs);
    await cluster.pass(75);
  }
  assert.ok(Math.max(...times) < 2000, times.join());
  assert.deepEqual(times.slice(-3), [75, 75, 75], times.join());
});

test('data goes on while heartbeats alone fill the window', async () => {
  const rig = await line(40, 1, { windowBytesMin: 1024 });
  rig.transport.send(2, 1, append(1, 20_000));
  for (let ms = 0; ms < 20_000 && arrived(rig) === 0; ms += 10) {
    for (let n = 0; n < 50; n += 1) rig.transport.send(2, 3, heartbeat(n));
    await rig.cluster.pass(10);
  }
  assert.equal(arrived(rig), 1);
});

test('shards that fill the queue do not shut out the small writes of another one', async () => {
  const { transport } = await line(40, 5, { peerQueueBytesMax: MIB });
  for (const bytes of [100_000, 100]) while (transport.send(2, 1, append(0, bytes))) transport.flush();
  assert.ok(transport.send(2, 2, append(0, 100)));
});

test('a short mark, echo or part, and an echo without a mark, are errors of the protocol', () => {
  const shared = { clock: { nowMs: () => 0 }, lag: { ms: 0 }, roundTrips: new RoundTrips(), windowBytesMin: 1024 };
  const flow = new FlowControl({ ...shared, isPaused: () => false }, () => true);
  for (const [type, bytes] of [
    [FrameType.mark, 0],
    [FrameType.echo, 4],
    [FrameType.echo, 5],
    [FrameType.part, 3],
    [FrameType.part, 20],
  ] as const) {
    assert.throws(() => flow.receive(type, new Uint8Array(bytes), 1024, () => true), ProtocolError);
  }
});

const shards = fc.integer({ min: 0, max: 3 });
const steps = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constant('append'),
      shard: shards,
      bytes: fc.constantFrom(0, 1, 900, 9000, 70_000),
    }),
  },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('heartbeat'), shard: shards }) },
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('pass'), ms: fc.constantFrom(1, 10, 100, 500) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constantFrom('cut', 'cut back', 'heal', 'reset') }) },
);

test('a shard gets its appends in order and once, only a lost connection loses any, and the queue keeps its limit', async () => {
  const QUEUE_BYTES = 200_000;
  const lines = fc.tuple(
    fc.constantFrom(0, 40),
    fc.constantFrom(2, 20, Number.POSITIVE_INFINITY),
    fc.constantFrom(256, 32_768),
  );
  const property = fc.asyncProperty(
    lines,
    fc.array(steps, { maxLength: 80, size: 'max' }),
    async ([rttMs, mbit, windowBytesMin], plan) => {
      const options = { windowBytesMin, peerQueueBytesMax: QUEUE_BYTES, idleTimeoutMs: 60_000 };
      const { cluster, transport, handler } = await line(rttMs, mbit, options);
      const connection = (): number => transport.countersOf(2)?.connections ?? 0;
      const sent: { shard: number; message: Message; connection: number }[] = [];
      for (const step of plan) {
        if ('shard' in step) {
          const message = 'bytes' in step ? append(sent.length, step.bytes) : heartbeat(0);
          message.commit = sent.length;
          if (transport.send(2, step.shard, message))
            sent.push({ shard: step.shard, message, connection: connection() });
        } else if ('ms' in step) await cluster.pass(step.ms);
        else if (step.kind === 'cut') cluster.network.cut('n1', 'n2');
        else if (step.kind === 'cut back') cluster.network.cut('n2', 'n1');
        else cluster.network.heal();
        if (step.kind === 'reset') cluster.network.resetLink('n1', 'n2');
        assert.ok((transport.countersOf(2)?.queuedBytes ?? 0) <= QUEUE_BYTES + CONTROL_RESERVE_BYTES);
      }
      cluster.network.heal();
      await cluster.pass(5000);
      // A mark or a keep-alive may be on its way.
      assert.ok((transport.countersOf(2)?.queuedBytes ?? 0) < 50);
      const got = handler.messages.map(({ message }) => message.commit);
      for (const [at, { shard, message }] of handler.messages.entries()) {
        const number = message.commit;
        assert.deepEqual([shard, message], [sent[number]?.shard, sent[number]?.message]);
        assert.equal(got.indexOf(number), at, 'a message came twice');
        // Everything of its connection that it must not overtake has come before it.
        for (const [earlier, other] of sent.slice(0, number).entries()) {
          const isOrdered =
            other.message.type === 'MsgHeartbeat' || (message.type === 'MsgApp' && other.shard === shard);
          if (isOrdered && other.connection === sent[number]?.connection) assert.ok(got.slice(0, at).includes(earlier));
        }
      }
      for (const [number, one] of sent.entries()) assert.ok(one.connection < connection() || got.includes(number));
    },
  );
  await fc.assert(property, { numRuns: 60 });
});
