/** A slow line or server gets no call twice, and one that hangs is still left in time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { ClientOptions } from './base/options.js';
import type { Client } from './client.js';
import { SlowLine } from './testing/slow-line.js';

type Entries = readonly (readonly [string, Uint8Array])[];

const calls = {
  setMany: async (kv, entries) => (await kv.setMany(entries)).written,
  set: async (kv, entries) => (await Promise.all(entries.map(([key, value]) => kv.set(key, value)))).length,
  getMany: async (kv, entries) => (await kv.getMany(entries.map(([key]) => key))).filter(Boolean).length,
  list: async (kv) => (await kv.list({ prefix: 'k' }).toArray()).length,
  count: (kv) => kv.count({ prefix: 'k' }),
} satisfies Record<string, (kv: Client, entries: Entries) => Promise<number>>;

async function start(megabits: number, count: number, bytes: number, options: ClientOptions = {}) {
  const line = new SlowLine(megabits, options);
  const value = new Uint8Array(bytes);
  const entries = Array.from({ length: count }, (_, at) => [`k${at}`, value] as const);
  for (const [key] of entries)
    line.cluster.store.rows.set(key, { value, createRevision: 1, modRevision: 1, version: 1 });
  await line.clock.until(line.client.set('first', ''));
  return { line, entries, kv: line.client, clock: line.clock };
}

for (const [name, megabits, count, bytes, timeoutMs] of [
  ['setMany', 4, 400, 10_000],
  ['setMany', 4, 1_000, 40_000],
  ['setMany', 20, 10_000, 2_000],
  ['setMany', 0.25, 100, 10_000],
  ['setMany', 4, 5, 1_500_000],
  ['set', 4, 400, 10_000],
  ['set', 0.25, 1, 1_000_000, 60_000],
  ['getMany', 4, 1_000, 10_000],
  ['getMany', 0.25, 1, 1_000_000, 60_000],
  ['list', 4, 1_000, 10_000],
  ['list', 1, 3, 1_000_000],
] as const) {
  test(`${name} of ${count} × ${bytes} bytes at ${megabits} Mbit/s sends them once, and a lease stays`, async () => {
    const { line, entries, kv, clock } = await start(megabits, count, bytes, { timeoutMs });
    const lease = await clock.until(kv.lease({ ttl: timeoutMs ?? 10_000 }));
    const beganMs = clock.nowMs();
    assert.equal(await clock.until(calls[name](kv, entries)), count);
    const [load, time] = [line.sentBytes, (clock.nowMs() - beganMs) * megabits * 125].map((sum) => sum / count / bytes);
    assert.ok(Number(load) < 1.02 && Number(time) < 1.25, `${load} times the bytes, ${time} times their time`);
    assert.equal(lease.signal.aborted, false);
  });
}

for (const [lists, megabits] of [
  [1, 0.125],
  [50, 8],
] as const) {
  test(`${lists} lists of 600 kB at ${megabits} Mbit/s all end, because their pages are small enough`, async () => {
    const { entries, kv, clock } = await start(megabits, 600, 1_000);
    const counts = await clock.until(Promise.all(Array.from({ length: lists }, () => calls.list(kv))));
    assert.deepEqual(new Set(counts), new Set([entries.length]));
  });
}

for (const [name, workMs, attempts, probeMs = 0] of [
  ['count', 4_000, 2, 2_000],
  ['list', 4_000, 2, 2_000],
  ['count', 9_000, 1],
  ['list', 9_000, 1],
  ['set', 5_000, 2],
  ['getMany', 5_000, 2],
] as const) {
  test(`${name} that takes the server ${workMs} ms succeeds with attempt ${attempts}`, async () => {
    const { line, entries, kv, clock } = await start(100, 1, 1);
    let begun = 0;
    line.workMsOf = (method, request) => {
      const isProbe = method === 'count' && kvMethods.count.request.decode(request).end.length > 0;
      if (isProbe) return probeMs;
      if (!name.startsWith(method.replace('listPage', 'list'))) return 0;
      begun += 1;
      return workMs;
    };
    assert.deepEqual([await clock.until(calls[name](kv, entries)), begun], [1, attempts]);
  });
}

for (const trouble of ['is frozen', 'answers only pings'] as const) {
  test(`a server that ${trouble} costs each kind of call one attempt of 3 s`, async () => {
    for (const [name, call] of Object.entries(calls)) {
      const { line, entries, kv, clock } = await start(100, 1, 1);
      const [beganMs, result] = [clock.nowMs(), call(kv, entries)];
      line.isFrozen = trouble === 'is frozen';
      line.workMsOf = () => (clock.nowMs() - beganMs < 2_900 ? 60_000 : 0);
      const attempts = (): number => kv.stats().servers.reduce((sum, { reads, writes }) => sum + reads + writes, -1);
      await clock.advance(2_900);
      line.isFrozen = false;
      assert.equal(attempts(), 1, name);
      await clock.advance(500);
      assert.deepEqual([attempts(), await clock.until(result)], [2, 1], name);
    }
  });
}

test('timeoutMs, a signal and a given attemptTimeoutMs end a call whose data is still on the way', async () => {
  for (const [options, abortMs, code, endMs, retries] of [
    [{ timeoutMs: 5_000 }, 60_000, 'TIMEOUT', 5_000, 0],
    [{}, 4_000, 'CANCELLED', 4_000, 0],
    [{ attemptTimeoutMs: 3_000, timeoutMs: 5_000 }, 60_000, 'TIMEOUT', 5_000, 1],
  ] as const) {
    const { kv, clock } = await start(1, 0, 0, options);
    const [beganMs, stop] = [clock.nowMs(), new AbortController()];
    clock.schedule(abortMs, () => stop.abort());
    await assert.rejects(clock.until(kv.set('k', new Uint8Array(1_000_000), { signal: stop.signal })), { code });
    assert.deepEqual([Math.round(clock.nowMs() - beganMs), kv.stats().retries], [endMs, retries]);
  }
});
