/** Workers with a rate. In virtual time. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Deferred } from '../../../base/deferred.js';
import { ClientError } from '../../../base/errors.js';
import { TxnBuilder } from '../../../kv/txn.js';
import type { Job } from '../running/job.js';
import { failure, numbers, setUp } from '../../../testing/rate-rig.js';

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
