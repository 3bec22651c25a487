import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '@kvorum/server';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import { Deferred } from '../base/deferred.js';
import type { Client } from '../client.js';
import { failure } from '../testing/client-error.js';
import { programsOnNode } from '../testing/programs.js';
import { type Tap, tappedClient } from '../testing/tapped-client.js';
import type { RateLimitOptions } from './rate-limit.js';

const hourly = { limit: 3, per: '1h' };
const daily = { limit: 5, per: '1d' };

/** The result, with times in whole hours. */
async function ask(kv: Pick<Client, 'rateLimit'>, options: RateLimitOptions): Promise<unknown[]> {
  const { allowed, remaining, retryAfterMs, resetMs } = await kv.rateLimit('ann', options);
  return [allowed, remaining, Math.round(retryAfterMs / 3_600_000), Math.round(resetMs / 3_600_000)];
}

async function stored(kv: Client): Promise<string[]> {
  return kv
    .list()
    .map((row) => `${row.keyText()}=${row.text()}`)
    .toArray();
}

test('a call counts as its cost, or not at all', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const results = [];
  for (const cost of [3, 3, 2, 1]) results.push(await ask(kv, { ...daily, cost }));
  assert.deepEqual(results, [
    [true, 2, 0, 24],
    [false, 2, 24, 24],
    [true, 0, 0, 24],
    [false, 0, 24, 24],
  ]);
  assert.deepEqual(await ask(kv, { ...daily, limit: 2 }), [false, 0, 24, 24]);
  for (const cost of [0, -1, 1.5, 6]) assert.equal((await failure(ask(kv, { ...daily, cost }))).field, 'cost');
});

for (const [first, second, keys] of [
  [hourly, daily, ['limit-periods/86400000/ann=5', 'limit-periods/first/ann=3600000', 'limits/ann=3']],
  [daily, hourly, ['limit-periods/3600000/ann=3', 'limit-periods/first/ann=86400000', 'limits/ann=5']],
] as const) {
  test(`two periods under one name both hold in a burst from many programs, ${first.per} first`, async (t) => {
    const { start } = await programsOnNode(t);
    const calls = Array.from({ length: 20 }, () => start()).map((kv) =>
      Promise.all([kv.rateLimit('ann', first), kv.rateLimit('ann', second)]),
    );
    const results = await Promise.all(calls);
    const passed = [0, 1].map((at) => results.filter((pair) => pair[at]?.allowed).length);
    assert.deepEqual(passed, [first.limit, second.limit]);
    assert.deepEqual(await stored(start()), keys);
  });
}

test('the end of a short window leaves the count of the other period alone', async (t) => {
  const { start } = await programsOnNode(t);
  const kv = start();
  const brief = { limit: 1, per: 30 };
  await kv.rateLimit('ann', brief);
  assert.deepEqual(await ask(kv, hourly), [true, 2, 0, 1]);
  while ((await kv.get('limits/ann')) !== undefined) await new Promise(setImmediate);
  assert.deepEqual(await ask(start(), hourly), [true, 1, 0, 1]);
  assert.deepEqual(await kv.rateLimit('ann', brief), { allowed: true, remaining: 0, retryAfterMs: 0, resetMs: 30 });
});

test('the counter of an earlier client is shared, unless it lives longer than the period', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const earlier = () => kv.increment('limits/ann', { max: 5, ttl: '1d' });
  await earlier();
  assert.deepEqual(await ask(kv, hourly), [true, 2, 0, 1]);
  assert.deepEqual(await ask(kv, daily), [true, 3, 0, 24]);
  assert.equal((await earlier()).value, 3);
  assert.deepEqual(await ask(kv, daily), [true, 1, 0, 24]);
});

test('deleting the counter resets the limit, and a counter without a ttl blocks nobody', async (t) => {
  const kv = (await programsOnNode(t)).start();
  for (const cost of [2, 3, 1]) {
    assert.deepEqual(await ask(kv, { ...hourly, cost }), [true, 3 - cost, 0, 1]);
    await kv.delete('limits/ann');
  }
  await kv.set('limits/ann', '3');
  assert.deepEqual(await ask(kv, { ...hourly, cost: 3 }), [true, 0, 0, 1]);
});

test('within a window, an allowed call is one request, and a refused one writes nothing', async (t) => {
  const { start, traffic } = await programsOnNode(t);
  const kv = start();
  await ask(kv, hourly);
  const { requests } = traffic;
  await ask(kv, { ...hourly, cost: 2 });
  assert.equal(traffic.requests - requests, 1);
  const writes = (): number | undefined => kv.stats().servers[0]?.writes;
  const before = writes();
  assert.deepEqual([await ask(kv, hourly), writes()], [[false, 0, 1, 1], before]);
});

test('the first call for a name is one write', async (t) => {
  const kv = await testNode();
  t.after(() => kv.close());
  assert.deepEqual(await ask(kv, { ...daily, cost: 2 }), [true, 3, 0, 24]);
  const [period, counter] = await kv.list().toArray();
  assert.deepEqual([period?.text(), counter?.text(), counter?.modRevision], ['86400000', '2', period?.modRevision]);
  assert.deepEqual(await ask(kv, daily), [true, 2, 0, 24]);
});

test('a window that begins with a costly call keeps its counter from other periods', async (t) => {
  const kv = await testNode();
  t.after(() => kv.close());
  await ask(kv, hourly);
  await kv.advance('50m');
  await kv.delete('limits/ann');
  assert.deepEqual(await ask(kv, { ...hourly, cost: 2 }), [true, 1, 0, 1]);
  await kv.advance('11m');
  assert.deepEqual(await ask(kv, daily), [true, 4, 0, 24]);
  assert.deepEqual(await ask(kv, { ...hourly, cost: 2 }), [false, 1, 1, 1]);
});

/** Starts a call, and holds back the answer to its first read. Resolves with a function that lets the call finish. */
async function afterRead(tap: Tap, call: () => Promise<unknown>): Promise<() => Promise<unknown>> {
  const [read, goOn] = [new Deferred<void>(), new Deferred<void>()];
  tap.onAnswer = (method) => {
    if (method !== 'Batch') return undefined;
    read.resolve();
    return goOn.promise;
  };
  const calling = call();
  await read.promise;
  return () => {
    goOn.resolve();
    return calling;
  };
}

for (const race of ['the later reader counts first', 'the earlier reader counts first', 'a window ends']) {
  test(`all programs agree on a counter when the reservation of another period ends: ${race}`, async (t) => {
    const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
    const [early, late] = [tappedClient(node.clientAddress ?? ''), tappedClient(node.clientAddress ?? '')];
    t.after(async () => {
      await Promise.all([early.client.close(), late.client.close()]);
      await node.close();
    });
    let passed = 0;
    const count = async ({ client }: Tap): Promise<void> => {
      if ((await client.rateLimit('ann', daily)).allowed) passed += 1;
    };
    await node.put('limit-periods/first/ann', '1000');
    if (race === 'a window ends') {
      await early.client.rateLimit('ann', daily);
      await late.client.deletePrefix('limit-periods/');
      await count(late);
    } else {
      const finishEarly = await afterRead(early, () => count(early));
      await node.delete('limit-periods/first/ann');
      const finishLate = await afterRead(late, () => count(late));
      const order = race === 'the later reader counts first' ? [finishLate, finishEarly] : [finishEarly, finishLate];
      for (const finish of order) await finish();
    }
    for (let round = 0; round < daily.limit; round += 1) for (const tap of [early, late]) await count(tap);
    assert.equal(passed, daily.limit);
  });
}
