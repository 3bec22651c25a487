import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newMessage } from '@kvorum/core/raft/message.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { roundTripsToReport } from '../placement/distances.js';
import { RoundTrips, SAMPLE_MS, SAMPLES_MAX } from './round-trips.js';
import { Cluster } from './testing/cluster.js';
import { identityOf, type TestNode } from './testing/rig.js';

test('only a whole window of undisturbed samples raises the round trip, and any sample lowers it', () => {
  const trips = new RoundTrips();
  const after = (count: number, sampleMs: number, lagMs: number): number | undefined => {
    for (let n = 0; n < count; n += 1) trips.add(sampleMs, lagMs);
    return trips.smallestMs;
  };
  assert.equal(after(20, 80, 50), undefined);
  assert.equal(after(2, 10, 0), undefined);
  assert.equal(after(1, 12, 0), 10);
  assert.equal(after(100, 80, 21), 10);
  assert.equal(after(100, 300, Number.POSITIVE_INFINITY), 10);
  assert.equal(after(SAMPLES_MAX - 1, 80, 20), 10);
  assert.equal(after(1, 80, 20), 80);
  assert.equal(after(1, 30, Number.POSITIVE_INFINITY), 30);
});

test('both nodes measure their round trip, follow a change, and keep it while the other is away', async () => {
  const cluster = new Cluster(2);
  cluster.network.delayMs = 10;
  const [one, two] = (await cluster.startAll()) as [TestNode, TestNode];
  const both = () => [one.transport.roundTripMs(2), two.transport.roundTripMs(1)];
  assert.deepEqual(both(), [undefined, undefined]);
  await cluster.pass(1500);
  assert.deepEqual(both(), [20, 20]);
  cluster.network.delayMs = 70;
  await cluster.pass((SAMPLES_MAX + 2) * SAMPLE_MS);
  assert.deepEqual(both(), [140, 140]);
  cluster.network.delayMs = 20;
  await cluster.pass(SAMPLE_MS + 500);
  assert.deepEqual(both(), [40, 40]);
  await cluster.kill(2, two);
  assert.equal(one.transport.roundTripMs(2), 40);
});

test('a node of 0.7.0 gets no marks, and an idle connection has no more frames with them', async () => {
  const idle = async (protocolMax: number) => {
    const cluster = new Cluster(2);
    const one = await cluster.start(1);
    await cluster.start(2, { ...identityOf(2), protocolMax });
    await cluster.pass(5000);
    const before = one.transport.countersOf(2)?.sentFrames ?? 0;
    await cluster.pass(20_000);
    return { frames: (one.transport.countersOf(2)?.sentFrames ?? 0) - before, ms: one.transport.roundTripMs(2) };
  };
  assert.deepEqual(await idle(9), { frames: 50, ms: undefined });
  assert.deepEqual(await idle(10), { frames: 50, ms: 0 });
});

test('jitter does not keep changing the row of a node, and a longer way still shows', () => {
  const random = createSeededRandom(1);
  const changes = [8, 20, 150].map((wayMs) => {
    const trips = new RoundTrips();
    let row: ReturnType<typeof roundTripsToReport>;
    const changesIn = (samples: number, addedMs: number): number => {
      let count = 0;
      for (let n = 0; n < samples; n += 1) {
        trips.add(wayMs + addedMs + 40 * random.float(), 0);
        const next = roundTripsToReport(row, new Map([[2, trips.smallestMs]]));
        if (next?.[2] !== row?.[2]) count += 1;
        row = next;
      }
      return count;
    };
    changesIn(100, 0);
    const inAnHour = changesIn(1800, 0);
    changesIn(2 * SAMPLES_MAX, 150);
    assert.ok((row?.[2] ?? 0) >= wayMs + 150, String(row?.[2]));
    return inAnHour;
  });
  assert.ok(Math.max(...changes) <= 4, changes.join());
});

for (const [name, rttMs, mbit, loadMbit] of [
  ['a long line under load', 150, 1000, 10],
  ['a line that is longer than the smallest window lasts', 400, 1000, 10],
  ['a short line that is full', 4, 5, 10],
] as const) {
  test(`both ends measure ${name}, even if it has never been quiet`, async () => {
    const cluster = new Cluster(2);
    Object.assign(cluster.network, { delayMs: rttMs / 2, bytesPerMs: 125 * mbit });
    const [one, two] = [await cluster.start(1), await cluster.start(2)];
    const entries = [{ term: 1, index: 1, type: 'normal' as const, data: new Uint8Array(1250 * loadMbit) }];
    for (let ms = 0; ms < 6000; ms += 10) {
      one.transport.send(2, 1, Object.assign(newMessage('MsgApp', 2, 1), { term: 1, entries }));
      await cluster.pass(10);
    }
    assert.equal(one.transport.countersOf(2)?.connections, 1);
    const both = [one.transport.roundTripMs(2), two.transport.roundTripMs(1)];
    assert.deepEqual(
      both.map((ms) => ms && Math.round(ms)),
      [rttMs, rttMs],
    );
  });
}
