/** The counter of a rate, with many workers or much data. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TxnBuilder } from '../../../kv/txn.js';
import { numbers, setUp } from '../../../testing/rate-rig.js';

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

test('a rate works when the quota has room for its counter, but none for a claim', async (t) => {
  const { kv, queue, start, runsWithin } = await setUp(t, {}, { shards: 1, maxBytes: '1MiB' });
  await queue.addMany(numbers(4));
  const asWorker = () => kv.txn().if('queues/{q}/other/marks/0', 'version', '=', 0);
  for (const at of numbers(130)) await asWorker().set(`queues/{q}/other/dead/${at}`, 'x'.repeat(16_200)).commit();
  const { mock } = t.mock.method(TxnBuilder.prototype, 'claim');
  start({ concurrency: 9, rate: { limit: 2, per: '1s' } });
  assert.deepEqual([await runsWithin(999), mock.callCount()], [[0, 1], 8]);
  assert.deepEqual(await runsWithin(999), [2, 3]);
});
