/** Round trips on lines that are never quiet, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newMessage } from '@kvorum/core/raft/message.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { PAUSE_MS, SAMPLE_MS, SAMPLES_MAX } from './round-trips.js';
import { Cluster } from './testing/cluster.js';
import type { TestNode } from './testing/rig.js';

const MBIT = 125;
const STEP_MS = 10;
const MEASURING_MS = (SAMPLES_MAX + 4) * SAMPLE_MS + 3 * PAUSE_MS;

/** Three nodes that have measured 4 ms. */
async function setUp(mbit: number) {
  const cluster = new Cluster(3, { snapshotBytesPerSecond: 0 });
  Object.assign(cluster.network, { delayMs: 2, bytesPerMs: mbit * MBIT });
  const nodes: TestNode[] = [];
  // The nodes take their samples at different times.
  for (const id of [1, 2, 3]) {
    nodes.push(await cluster.start(id));
    await cluster.pass(1130);
  }
  await cluster.pass(5000);
  const node = (id: number) => nodes[id - 1] ?? assert.fail();
  const pairs = [1, 2, 3].flatMap((from) => [1, 2, 3].flatMap((to) => (from === to ? [] : [[from, to] as const])));
  const seen = { bytes: 0, lastMs: cluster.clock.nowMs(), gapsMs: [] as number[], longestMs: 0 };
  const open = new Map<string, number>();
  for (const [at, { handler }] of nodes.entries()) {
    handler.onAny = () => {
      const message = handler.messages.pop()?.message;
      const bytes = message?.entries[0]?.data.length ?? 0;
      if (bytes === 0) return;
      open.set(`${message?.from} ${at + 1}`, (open.get(`${message?.from} ${at + 1}`) ?? 0) - bytes);
      seen.bytes += bytes;
      if (cluster.clock.nowMs() - seen.lastMs > 500) seen.gapsMs.push(cluster.clock.nowMs() - seen.lastMs);
      seen.lastMs = cluster.clock.nowMs();
    };
  }
  const trips = () => pairs.map(([from, to]) => Math.round(node(from).transport.roundTripMs(to) ?? 0));
  /** Each stream sends `stepBytes` at a time, for as long as less than `openBytes` are on their way. */
  const load = async (ms: number, streams: readonly string[], stepBytes: number, openBytes: number) => {
    const entries = [{ term: 1, index: 1, type: 'normal' as const, data: new Uint8Array(stepBytes) }];
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      for (const stream of streams) {
        if ((open.get(stream) ?? 0) >= openBytes) continue;
        const [from = 0, to = 0] = stream.split(' ').map(Number);
        open.set(stream, (open.get(stream) ?? 0) + stepBytes);
        assert.ok(node(from).transport.send(to, 1, Object.assign(newMessage('MsgApp', to, from), { entries })));
      }
      await cluster.pass(STEP_MS);
      seen.longestMs = Math.max(seen.longestMs, ...trips());
    }
  };
  return { cluster, node, seen, trips, load };
}

for (const [name, rttMs, mbit, stepBytes] of [
  ['under load', 150, 1000, 12_500],
  ['than the smallest window lasts', 400, 1000, 12_500],
  ['and is full', 150, 5, 12_500],
] as const) {
  test(`both ends notice that a line has become longer ${name}, and pause it at most once each`, async () => {
    const { cluster, seen, trips, load } = await setUp(mbit);
    await load(2000, ['1 2'], stepBytes, 1e6);
    cluster.network.delayMs = rttMs / 2;
    await load(MEASURING_MS, ['1 2'], stepBytes, 1e6);
    assert.deepEqual(trips(), Array(6).fill(rttMs));
    const before = seen.bytes;
    await load(20_000, ['1 2'], stepBytes, 1e6);
    assert.ok(seen.bytes - before >= 0.95 * 20_000 * Math.min(stepBytes / STEP_MS, mbit * MBIT), 'the rate is lower');
    assert.ok(seen.gapsMs.length <= 2 && Math.max(0, ...seen.gapsMs) < PAUSE_MS + 4 * rttMs, seen.gapsMs.join());
  });
}

for (const [name, streams, openBytes, queueOf] of [
  ['a sender with a backlog', ['1 2'], 1e6, undefined],
  ['senders that wait for their answers', ['1 2'], 60_000, undefined],
  ['both ends', ['1 2', '2 1'], 1e6, undefined],
  ['a node that sends to two others through one uplink', ['1 2', '1 3'], 1e6, (from: string) => from],
  ['two nodes that send through the downlink of a third', ['1 3', '2 3'], 1e6, (_: string, to: string) => to],
] as const) {
  test(`a line does not become longer when it is filled by ${name}, and keeps its rate`, async () => {
    const { cluster, seen, load } = await setUp(5);
    // The first line begins earlier, so the lines do not pause together by chance.
    await load(4 * SAMPLE_MS, [streams[0]], 12_500, openBytes);
    if (queueOf !== undefined) cluster.network.queueOf = queueOf;
    seen.bytes = 0;
    await load(2 * MEASURING_MS, streams, 12_500, openBytes);
    assert.deepEqual([seen.longestMs, seen.gapsMs], [4, []]);
    // With both directions full, echoes come in bursts, and a window is sometimes too small.
    const rate = queueOf === undefined && streams.length === 2 ? 2 * 0.9 : 0.97;
    assert.ok(seen.bytes > rate * 2 * MEASURING_MS * 5 * MBIT, `${seen.bytes} bytes have arrived`);
  });
}

test('a line does not become longer while a snapshot fills it', async () => {
  const { node, seen, load } = await setUp(5);
  node(2).handler.snapshotReader = async ({ chunks }) => (await Array.fromAsync(chunks)).length > 0;
  const chunks = (async function* () {
    yield new Uint8Array(MEASURING_MS * 5 * MBIT);
  })();
  const message = newMessage('MsgSnap', 2, 1);
  message.snapshot = { index: 9, term: 3, confState: confStateOf([1, 2]), data: new Uint8Array(0) };
  let isSent = false;
  void node(1)
    .transport.sendSnapshot(2, 1, { message, chunks })
    .then(() => (isSent = true));
  await load(1.05 * MEASURING_MS, [], 0, 0);
  assert.deepEqual([seen.longestMs, isSent], [4, true]);
});
