/** Repeating jobs with wrong clocks. In virtual time. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { SteppedClock } from '@kvorum/server/internal/env/stepped-clock.js';
import { KvView } from '../../../kv-view.js';
import { numbers, setUp } from '../../../testing/queue-workers.js';
import { nextTick } from './schedule.js';

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000];
const KEY = 'queues/q/repeat/r';
const schedules = [
  [{ every: 1_000 }, 1_000],
  [{ every: HOUR_MS }, HOUR_MS],
  [{ cron: '* * * * *' }, 60_000],
  [{ cron: '30 2 * * *' }, DAY_MS],
] as const;

/** The queue is paused, so the job of each tick stays. */
async function withClocks(t: TestContext) {
  const rig = await setUp(t);
  const { kv, queue } = rig;
  const warn = t.mock.method(process, 'emitWarning', () => undefined);
  const wallMs: (this: SteppedClock) => number = Reflect.get(SteppedClock.prototype, 'wallMs');
  /** How far the clocks of the client and of the node are ahead. */
  const ahead = { client: 0, node: 0 };
  const clocks: SteppedClock[] = [];
  t.mock.method(SteppedClock.prototype, 'wallMs', function (this: SteppedClock) {
    if (clocks.length === 0) clocks.push(this);
    return wallMs.call(this) + (this === clocks[0] ? ahead.client : ahead.node);
  });
  // This call reads the client's clock before it fails, and before the node can read its own.
  await assert.rejects(queue.repeat('r', 0, { cron: '0 0 31 2 *' }), { code: 'INVALID_ARGUMENT' });
  await queue.pause();
  // The tests advance by short times, which must not cross the tick of a cron pattern.
  await rig.node.advance(70_000 - (wallMs.call(clocks[0] ?? assert.fail()) % 60_000));
  const stored = async () => (await kv.get(KEY))?.json<{ nextAtMs: number }>() ?? assert.fail();
  return {
    ...rig,
    ahead,
    warn,
    nowMs: () => wallMs.call(clocks[0] ?? assert.fail()),
    nextAtMs: async () => (await stored()).nextAtMs,
    storeTick: async (nextAtMs: number) => kv.json.set(KEY, { ...(await stored()), nextAtMs }),
    ticks: async () => (await queue.counts()).waiting,
  };
}

for (const [schedule, periodMs] of schedules) {
  const name = JSON.stringify(schedule);

  for (const aheadMs of [DAY_MS, -DAY_MS, 400 * DAY_MS, -400 * DAY_MS]) {
    test(`${name}: a program whose clock is ${aheadMs} ms ahead, and is then corrected, keeps the pace`, async (t) => {
      const { node, queue, start, errors, ahead, warn, nowMs, nextAtMs, ticks } = await withClocks(t);
      ahead.client = aheadMs;
      await queue.repeat('r', 0, schedule);
      const firstMs = nextTick(schedule, nowMs());
      for (const _ of numbers(2)) start(() => undefined);
      await node.advance(3 * periodMs);
      await queue.repeat('r', 0, schedule);
      assert.deepEqual([await ticks(), await nextAtMs()], [3, firstMs + 3 * periodMs]);
      ahead.client = 0;
      await node.advance(3 * periodMs);
      assert.deepEqual([await ticks(), await nextAtMs()], [6, firstMs + 6 * periodMs]);
      assert.deepEqual([warn.mock.callCount(), errors], [0, []]);
    });
  }

  test(`${name}: standbys pull back the tick that a dead worker has moved, each time`, async (t) => {
    const { node, queue, start, errors, warn, nowMs, nextAtMs, storeTick, ticks } = await withClocks(t);
    await queue.repeat('r', 0, schedule);
    for (const _ of numbers(3)) start(() => undefined);
    await node.advance(periodMs);
    await storeTick(nowMs() + 9 * DAY_MS);
    const wantedMs = nextTick(schedule, nowMs());
    await node.advance(600);
    assert.deepEqual([await nextAtMs(), await ticks(), warn.mock.callCount()], [wantedMs, 1, 1]);
    await node.advance(periodMs);
    await storeTick(nowMs() + 9 * DAY_MS);
    await node.advance(periodMs + 600);
    assert.deepEqual([await ticks(), warn.mock.callCount(), errors], [3, 2, []]);
  });

  test(`${name}: a worker of 0.7.0 whose clock stays ahead does not fire without end`, async (t) => {
    const { node, kv, queue, start, nowMs, nextAtMs, storeTick, ticks } = await withClocks(t);
    await queue.repeat('r', 0, schedule);
    for (const _ of numbers(3)) start(() => undefined);
    let fired = 0;
    for (const _ of numbers(10 * 4)) {
      // It fires whenever its own clock has passed the tick. It is asked twice, since a repair can follow at once.
      for (const _ of numbers(2)) {
        const [ownMs, tickMs] = [nowMs() + 9 * DAY_MS, await nextAtMs()];
        if (tickMs <= ownMs) await storeTick(nextTick(schedule, ownMs, tickMs)).then(() => (fired += 1));
        await node.advance(0);
      }
      await node.advance(periodMs / 4);
    }
    const jobs = fired + (await ticks());
    assert.ok(jobs >= 10 && jobs <= 22, `${jobs} jobs in 10 intervals`);
    assert.equal(await kv.count({ prefix: 'queues/q/look/' }), 0);
  });

  test(`${name}: ticks go on after the clocks of the node and the worker were both ahead`, async (t) => {
    const { node, queue, start, ahead, nowMs, nextAtMs, ticks } = await withClocks(t);
    Object.assign(ahead, { client: 9 * DAY_MS, node: 9 * DAY_MS });
    await queue.repeat('r', 0, schedule);
    start(() => undefined);
    // While a lease can expire, the clock of the keep-alives moves, by which the worker looks at the time.
    const dying = node.prefix('other/');
    await dying.lease({ ttl: '1m' });
    await dying.close({ timeoutMs: 0 });
    await node.advance(0);
    Object.assign(ahead, { client: 0, node: 0 });
    await node.advance('21s');
    assert.ok((await nextAtMs()) <= nowMs() + periodMs);
    const before = await ticks();
    await node.advance(3 * periodMs);
    assert.equal(await ticks(), before + 3);
  });
}

for (const nodeAheadMs of [9 * DAY_MS, -9 * DAY_MS]) {
  test(`one follower whose clock is ${nodeAheadMs} ms ahead moves no tick`, async (t) => {
    const { node, queue, start, ahead, warn, nowMs, nextAtMs, ticks } = await withClocks(t);
    const list: KvView['list'] = Reflect.get(KvView.prototype, 'list');
    // The wrong follower answers the first list for the time, and then every second one.
    t.mock.method(KvView.prototype, 'list', function (this: KvView, options: Parameters<typeof list>[0]) {
      if (options?.prefix === 'queues/q/look/now') ahead.node = nodeAheadMs - ahead.node;
      return list.call(this, options);
    });
    await queue.repeat('r', 0, { every: HOUR_MS });
    const firstMs = nowMs() + HOUR_MS;
    start(() => undefined);
    await node.advance(3 * HOUR_MS);
    assert.deepEqual([await ticks(), await nextAtMs(), warn.mock.callCount()], [3, firstMs + 3 * HOUR_MS, 0]);
  });

  test(`a node whose clock jumps by ${nodeAheadMs} ms moves no tick of a running worker`, async (t) => {
    const { node, queue, start, ahead, warn, nowMs, nextAtMs, ticks } = await withClocks(t);
    await queue.repeat('r', 0, { every: DAY_MS });
    const firstMs = nowMs() + DAY_MS;
    start(() => undefined);
    // While a lease can expire, the clock of the keep-alives moves.
    const dying = node.prefix('other/');
    await dying.lease({ ttl: '3h' });
    await dying.close({ timeoutMs: 0 });
    ahead.node = nodeAheadMs;
    await node.advance('2h');
    assert.deepEqual([await ticks(), await nextAtMs(), warn.mock.callCount()], [0, firstMs, 0]);
  });
}

test('at a quota, a worker reads the time and empties the queue, and then adds the tick', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('small', { maxBytes: 1 << 20 });
  const kv = node.keyspace('small');
  const queue = kv.queue<string>('q');
  await queue.add('x'.repeat(10_000));
  // With `repeat`, the client would know the time already.
  await kv.json.set(KEY, { every: HOUR_MS, priority: 0, nextAtMs: Date.now() - HOUR_MS / 2, value: 'tick' });
  for (let at = 0, bytes = 100_000; bytes >= 1; at += 1)
    await kv.set(`fill/${at}`, 'x'.repeat(bytes)).catch(() => (bytes = Math.floor(bytes / 2)));
  const [stop, lengths, codes] = [new AbortController(), [] as number[], new Set<unknown>()];
  const onError = (error: unknown) => codes.add(Object(error).code);
  const working = queue.work(({ value }) => void lengths.push(value.length), { signal: stop.signal, onError });
  await node.advance('1m');
  stop.abort();
  await working;
  assert.deepEqual([lengths, codes.difference(new Set(['NO_SPACE'])).size], [[10_000, 4], 0]);
});

test('a worker leaves the second tick of a yearly schedule alone, and finds one wrong tick among many', async (t) => {
  const { node, queue, start, warn, nowMs, storeTick, ticks } = await withClocks(t);
  const yearly = { cron: '0 0 1 1 *' };
  for (const name of ['r', ...numbers(50).map((at) => `s${at}`)]) await queue.repeat(name, 0, yearly);
  const firstMs = nextTick(yearly, nowMs());
  const secondMs = nextTick(yearly, firstMs);
  await storeTick(secondMs);
  await node.json.set('app/queues/q/repeat/z', { ...yearly, timeZone: 'UTC', nextAtMs: secondMs + DAY_MS, value: 0 });
  start(() => undefined);
  await node.advance('1s');
  const stored = (await queue.repeating()).map(({ nextAtMs }) => nextAtMs);
  assert.deepEqual([stored, await ticks(), warn.mock.callCount()], [[secondMs, ...Array(51).fill(firstMs)], 0, 1]);
});

test('a client asks for the time once, and not at all for a schedule that is stored already', async (t) => {
  const { node, queue, start, ahead, ticks } = await withClocks(t);
  const { mock } = t.mock.method(KvView.prototype, 'set');
  start(() => undefined);
  await node.advance('30d');
  assert.equal(mock.callCount(), 0);
  await queue.repeat('r', 0, { every: '1d' });
  await node.advance('30d');
  ahead.client = 5_000;
  await queue.repeat('r', 0, { every: '1d' });
  assert.deepEqual([mock.callCount(), await ticks()], [1, 30]);
});
