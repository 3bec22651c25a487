/** A program keeps running while its node is emptied, restored or recovered at the same address. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failure } from './testing/client-error.js';
import { setUp, testNewHistory } from './testing/replaced-node.js';

testNewHistory('restored with its revision');

test('a write and a read at a revision that first meet the new history are refused, and nothing runs', async (t) => {
  const { kv, replace } = await setUp(t, 'restored with its revision');
  const node = await replace();
  const errors = await Promise.all([
    failure(kv.set('shop/max', 'late', { ifModRevision: 2 })),
    failure(kv.get('shop/max', { revision: 2 })),
    failure(kv.list({ revision: 2 }).toArray()),
  ]);
  assert.deepEqual(
    errors.map(({ code, mayHaveHappened }) => `${code} ${mayHaveHappened}`),
    ['HISTORY_CHANGED true', 'HISTORY_CHANGED false', 'HISTORY_CHANGED false'],
  );
  assert.equal((await node.get('shop/max')).kv?.modRevision, 2);
});

test('restored: the watches and leases of a prefix end, too, and its settings go on', async (t) => {
  const { kv, replace } = await setUp(t, 'restored');
  const shop = kv.prefix('shop/');
  const lease = await shop.lease({ ttl: '1m' });
  const watch = shop.watch();
  await watch.started();
  await using config = await shop.config('', { max: 0 });
  assert.equal(config.values.max, 2);
  const changed = new Promise((resolve) => config.onChange(({ value }) => resolve(value)));
  await replace();
  assert.equal((await failure(watch.next())).code, 'HISTORY_CHANGED');
  assert.deepEqual([lease.signal.reason?.code, await changed], ['HISTORY_CHANGED', 1]);
});
