/** Runs the suites of all adapters again, in a sharded keyspace. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { slotCount, slotOf } from '@kvorum/protocol';
import { Deferred } from '../base/deferred.js';
import { ClientError } from '../base/errors.js';
import { memoryKv, suite } from '../testing/suite-node.js';
import { KvorumRateLimitStore } from './express-rate-limit.js';
import { kvorumStore } from './express-session.js';
import { KeyvKvorum } from './keyv.js';
import kvorumDriver from './unstorage.js';

suite.keyspace = 'sharded';
const names = Array.from({ length: 40 }, (_, at) => `item${at}`);

test('each adapter, and the rate limiter, spreads its keys over all shards', async (t) => {
  const kv = await memoryKv(t);
  const limits = new KvorumRateLimitStore(kv);
  limits.init({ windowMs: 60_000 });
  const writes: Readonly<Record<string, (name: string) => Promise<unknown>>> = {
    'keyv/': (name) => new KeyvKvorum(kv).set(name, '1'),
    'session/': (name) => kvorumStore({ Store: EventEmitter }, kv).set(name, { cookie: {} }),
    'unstorage:': (name) => kvorumDriver({ kv, base: 'unstorage' }).setItem(name, '1'),
    'rate-limit/': (name) => limits.increment(name),
    'limit-periods/': (name) => kv.rateLimit(name, { limit: 1, per: '1h' }),
  };
  for (const [prefix, write] of Object.entries(writes)) {
    await Promise.all(names.map(write));
    const shards = kv.list({ prefix }).map(({ key }) => Math.floor((4 * slotOf(key)) / slotCount));
    assert.equal(new Set(await shards.toArray()).size, 4, prefix);
  }
});

test('a watch of unstorage reports the changes of all shards, in order for each item', async (t) => {
  const driver = kvorumDriver({ kv: await memoryKv(t), base: 'unstorage' });
  const seen: (readonly [string, string])[] = [];
  const all = new Deferred<void>();
  await driver.watch((event, key) => seen.push([key, event]) === 2 * names.length && all.resolve());
  await driver.setItems(names.map((key) => ({ key, value: '1' })));
  await driver.clear();
  await all.promise;
  await driver.dispose();
  for (const name of names) {
    assert.deepEqual(
      seen.filter(([key]) => key === name).map(([, event]) => event),
      ['update', 'remove'],
    );
  }
});

test('a watch of unstorage warns if it has to skip changes', async (t) => {
  const kv = await memoryKv(t);
  const driver = kvorumDriver({ kv, base: 'unstorage' });
  const opened = t.mock.method(kv, 'watch');
  await driver.watch(() => undefined);
  const warned = once(process, 'warning');
  opened.mock.calls[0]?.result?.fail(new ClientError('COMPACTED', 'forgotten', { field: 'cursor' }));
  assert.match(String((await warned)[0]), /read cached items again/);
  assert.equal(opened.mock.callCount(), 2);
  await driver.dispose();
});

await import('./express-rate-limit.test.js');
await import('./express-session.test.js');
await import('./keys-of.test.js');
await import('./keyv.test.js');
await import('./socket-io.test.js');
await import('./unstorage.test.js');
