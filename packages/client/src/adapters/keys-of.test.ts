import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import type { Kv } from '../kv-interface.js';
import { memoryKv } from '../testing/suite-node.js';
import { KvorumRateLimitStore } from './express-rate-limit.js';
import { kvorumStore } from './express-session.js';
import { KeyvKvorum } from './keyv.js';
import kvorumDriver from './unstorage.js';

interface Adapter {
  write(): Promise<unknown>;
  /** Whether it finds exactly what was written. */
  finds(): Promise<boolean>;
  clear(): Promise<void>;
  close(): Promise<void>;
}

const adapters: Readonly<Record<string, (kv: Kv) => Adapter>> = {
  keyv(kv) {
    const store = new KeyvKvorum(kv);
    return {
      write: () => store.set('a', '1'),
      finds: async () => String((await store.iterator().next()).value) === 'a,1',
      clear: () => store.clear(),
      close: () => store.disconnect(),
    };
  },
  'express-session'(kv) {
    const store = kvorumStore({ Store: EventEmitter }, kv);
    return {
      write: () => store.set('a', { cookie: {} }),
      finds: async () => (await store.length()) === 1 && (await store.all())[0]?.id === 'a',
      clear: () => store.clear(),
      close: () => store.close(),
    };
  },
  'express-rate-limit'(kv) {
    const store = new KvorumRateLimitStore(kv);
    store.init({ windowMs: 60_000 });
    return {
      write: () => store.increment('a'),
      finds: async () => (await store.get('a'))?.totalHits === 1,
      clear: () => store.resetAll(),
      close: () => store.close(),
    };
  },
  unstorage(kv) {
    const driver = kvorumDriver({ kv, base: '' });
    return {
      write: () => driver.setItem('a', '1'),
      finds: async () => String(await driver.getKeys()) === 'a',
      clear: () => driver.clear(),
      close: () => driver.dispose(),
    };
  },
};

for (const [name, create] of Object.entries(adapters)) {
  test(`${name} stays below the prefix of its Kv, and leaves it open`, async (t) => {
    const kv = await memoryKv(t);
    const shop = kv.prefix('shop/');
    const [own, other] = [create(shop), create(kv.prefix('blog/'))];
    await other.write();
    assert.equal(await own.finds(), false);
    await own.write();
    assert.deepEqual([await own.finds(), await shop.count(), await kv.count()], [true, 1, 2]);
    await own.clear();
    await own.close();
    assert.deepEqual([await other.finds(), await shop.count(), await kv.count()], [true, 0, 1]);
  });
}
