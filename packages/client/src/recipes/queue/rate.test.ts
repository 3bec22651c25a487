/** Workers with a rate. In virtual time. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import { ClientError } from '../../base/errors.js';
import { Deferred } from '../../kv/key-list.js';
import { TxnBuilder } from '../../kv/txn.js';
import type { Job } from './job.js';
import type { QueueOptions, WorkOptions } from './worker.js';

const failure = new Error('no');
const numbers = (length: number, from = 0): number[] => Array.from({ length }, (_, at) => from + at);

async function setUp(t: TestContext, rules: QueueOptions, keyspace?: { shards: number; maxBytes?: string }) {
  const node = await testNode();
  const errors: unknown[] = [];
  t.after(() => node.close().then(() => assert.deepEqual(errors, [])));
  if (keyspace !== undefined) await node.cluster.keyspaces.create('own', keyspace);
  const open = () => node.keyspace(keyspace === undefined ? 'default' : 'own').prefix('app/');
  const runs: number[] = [];
  const start = (options: WorkOptions, run: (job: Job<number>) => unknown = () => undefined) => {
    const own = open();
    const onError = (error: unknown): unknown => error === failure || errors.push(error);
    void own.queue<number>('q', rules).work((job) => runs.push(job.value) && run(job), { onError, ...options });
    return own;
  };
  const runsWithin = async (time: number | string): Promise<number[]> => {
    await node.advance(time);
    return runs.splice(0).sort((a, b) => a - b);
  };
  return { kv: open(), queue: open().queue<number>('q', rules), start, runsWithin };
}

for (const [limit, concurrencies, keyspace] of [
  [1, [1], undefined],
  [5, [1, 3, 50, 50], undefined],
  [150, [200, 7], { shards: 2 }],
] as const) {
  test(`workers with concurrencies of ${concurrencies.join(', ')} share ${limit} jobs per window, in order`, async (t) => {
    const { kv, queue, start, runsWithin } = await setUp(t, { attempts: 1 }, keyspace);
    await queue.addMany(numbers(4 * limit));
    for (const concurrency of concurrencies) start({ concurrency, rate: { limit, per: '10s' } });
    for (const window of numbers(4)) {
      assert.deepEqual(await runsWithin(window === 0 ? 0 : 1), numbers(limit, window * limit));
      assert.deepEqual(await runsWithin(9_999), []);
      assert.deepEqual(await queue.counts(), { waiting: (3 - window) * limit, delayed: 0, active: 0, dead: 0 });
    }
    await runsWithin(1);
    assert.equal(await kv.count(), 0);
  });
}

test('idle and paused workers spend nothing, and a window begins with its first job', async (t) => {
  const { kv, queue, start, runsWithin } = await setUp(t, {});
  for (const _ of numbers(3)) start({ concurrency: 20, rate: { limit: 3, per: '1m' } });
  await runsWithin('90s');
  assert.equal(await kv.count(), 0);
  await queue.pause();
  await queue.add(0);
  assert.deepEqual([await runsWithin('10s'), await kv.get('queues/q/rate/60000')], [[], undefined]);
  await queue.resume();
  assert.deepEqual([await runsWithin('30s'), (await kv.get('queues/q/rate/60000'))?.text()], [[0], '1']);
  await queue.addMany(numbers(9, 1));
  assert.deepEqual(await runsWithin('29s'), [1, 2]);
  await queue.add(99, { priority: 1 });
  assert.deepEqual(await runsWithin('1s'), [3, 4, 99]);
});

test('failing jobs use only their attempts, and the good ones get the rest', async (t) => {
  const { queue, start, runsWithin } = await setUp(t, { attempts: 3, backoff: 100 });
  await queue.addMany(numbers(20));
  const run = ({ value }: Job<number>): unknown => value < 5 && Promise.reject(failure);
  for (const _ of numbers(2)) start({ concurrency: 10, rate: { limit: 5, per: '1s' } }, run);
  const bad = numbers(5).flatMap((value) => [value, value, value]);
  assert.deepEqual(await runsWithin(2_999), bad);
  assert.deepEqual(await runsWithin('3s'), numbers(15, 5));
  assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, dead: 5 });
});

test('a worker that waits for the next window can stop or die, and no job loses an attempt', async (t) => {
  const { queue, start, runsWithin } = await setUp(t, { attempts: 1 });
  const [rate, stop] = [{ limit: 2, per: '1h' }, new AbortController()];
  await queue.addMany(numbers(6));
  const dying = start({ concurrency: 5, rate });
  assert.deepEqual(await runsWithin('1s'), [0, 1]);
  const stopping = queue.work(() => assert.fail(), { concurrency: 5, rate, signal: stop.signal });
  await runsWithin('1s');
  stop.abort();
  await Promise.all([stopping, dying.close()]);
  // Another `per` has its own counter, and a worker without a rate has none.
  start({ rate: { limit: 1, per: '2h' } });
  assert.deepEqual(await runsWithin('1m'), [2]);
  start({});
  assert.deepEqual(await runsWithin(0), [3, 4, 5]);
});

test('a rate works at a full quota, also when the room for leases is used up', async (t) => {
  const { kv, queue, start, runsWithin } = await setUp(t, {}, { shards: 1, maxBytes: '1MiB' });
  await queue.addMany(numbers(6));
  const lease = await kv.lease({ ttl: '1h', key: '{q}' });
  for (let bytes = 1 << 19, key = 0; bytes > 0; key += 1)
    await kv
      .txn()
      .set(`{q}${key}`, 'x'.repeat(bytes), { lease })
      .commit()
      .catch(() => (bytes >>= 1));
  start({ concurrency: 9, rate: { limit: 2, per: '1s' } }, () => new Promise(() => undefined));
  for (const window of numbers(3)) assert.deepEqual(await runsWithin(999), numbers(2, 2 * window));
});

/** Runs `around` in place of the commit of the next claim. */
function onNextClaim(t: TestContext, around: (commit: TxnBuilder['commit']) => ReturnType<TxnBuilder['commit']>): void {
  const { mock } = t.mock.method(
    TxnBuilder.prototype,
    'claim',
    function (this: TxnBuilder, ...step: Parameters<TxnBuilder['claim']>) {
      mock.restore();
      const commit = this.commit.bind(this);
      this.commit = () => around(commit);
      return this.claim(...step);
    },
  );
}

test('the counter has exactly the jobs that were taken, however many the claims have asked for', async (t) => {
  const { kv, queue, start, runsWithin } = await setUp(t, {});
  for (const concurrency of [1, 7, 50, 50]) start({ concurrency, rate: { limit: 200, per: '1h' } });
  let added = 0;
  for (const [at, burst] of [1, 5, 37, 3, 90, 2, 61, 9].entries()) {
    await queue.addMany(numbers(burst, added));
    assert.deepEqual(await runsWithin((at % 2) * 1_000), numbers(Math.min(burst, 200 - added), added));
    added += burst;
    assert.equal((await kv.get('queues/q/rate/3600000'))?.text(), String(Math.min(added, 200)));
  }
});

for (const [meanwhile, expected] of [
  ['nothing', undefined],
  ['three jobs', '3'],
  ['a new window', '3'],
  ['a new window in the same key', '3'],
] as const) {
  test(`an empty claim counts nothing, with ${meanwhile} before its answer`, async (t) => {
    const { kv, queue, start, runsWithin } = await setUp(t, {});
    const [key, id, answer] = ['queues/q/rate/1000', await queue.add(0), new Deferred<void>()];
    onNextClaim(t, async (commit) => {
      await queue.remove(id);
      return commit().then((result) => answer.promise.then(() => result));
    });
    start({ rate: { limit: 5, per: '1s' } });
    await runsWithin(900);
    assert.equal((await kv.get(key))?.text(), '1');
    if (meanwhile === 'a new window') await runsWithin(100);
    // That is what an increment makes of a counter that has expired, and is not deleted yet.
    if (meanwhile === 'a new window in the same key') await kv.set(key, '3', { ttl: 1_100 });
    else if (meanwhile !== 'nothing') await kv.increment(key, { by: 3, ttl: '1s' });
    answer.resolve();
    assert.deepEqual([await runsWithin(0), (await kv.get(key))?.text()], [[], expected]);
  });
}

for (const [fate, expected] of [
  ['is lost', undefined],
  ['loses its answer', '3'],
  ['arrives in the next window', '3'],
] as const) {
  test(`an empty claim is given back at most once, and only to its window, if that write ${fate}`, async (t) => {
    const { kv, queue, start, runsWithin } = await setUp(t, {});
    const [key, id] = ['queues/q/rate/60000', await queue.add(0)];
    onNextClaim(t, async (commit) => {
      await queue.remove(id);
      const { mock } = t.mock.method(TxnBuilder.prototype, 'commit', async function (this: TxnBuilder) {
        mock.restore();
        if (fate === 'arrives in the next window') return kv.set(key, '3', { ttl: '2m' }).then(() => this.commit());
        if (fate === 'loses its answer') await this.commit().then(() => kv.increment(key, { by: 3 }));
        throw new ClientError('TIMEOUT', 'no answer', { mayHaveHappened: true });
      });
      return commit();
    });
    start({ rate: { limit: 5, per: '1m' } });
    assert.deepEqual([await runsWithin('5s'), (await kv.get(key))?.text()], [[], expected]);
  });
}

test('a rate works when the quota has room for its counter, but none for a claim', async (t) => {
  const { kv, queue, start, runsWithin } = await setUp(t, {}, { shards: 1, maxBytes: '1MiB' });
  await queue.addMany(numbers(4));
  for (const at of numbers(130)) await kv.txn().set(`queues/{q}/other/dead/${at}`, 'x'.repeat(16_200)).commit();
  const { mock } = t.mock.method(TxnBuilder.prototype, 'claim');
  start({ concurrency: 9, rate: { limit: 2, per: '1s' } });
  assert.deepEqual([await runsWithin(999), mock.callCount()], [[0, 1], 8]);
  assert.deepEqual(await runsWithin(999), [2, 3]);
});
