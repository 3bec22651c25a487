/** Further cases of `forgotten-connections.long.test.ts`. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { behindNat } from './testing/nat.js';

describe('with default options, forgotten connections cost nothing but time', { concurrency: true }, () => {
  test('a write and its watch, on three nodes', async (t) => {
    const { client, forget } = await behindNat(t, 3);
    const watch = client.watch({ key: 'k' });
    await watch.started();
    forget();
    assert.equal((await client.set('k', 'after')).version, 2);
    assert.equal((await watch.next()).value?.events[0]?.kv?.text(), 'after');
  });

  test('busy writers, each write once', async (t) => {
    const { client, forget } = await behindNat(t, 1);
    const writers = Array.from({ length: 20 }, async (_, writer) => {
      for (let count = 0; count < 10; count += 1) {
        if (writer === 0 && count === 5) forget();
        await client.increment('count');
      }
    });
    await Promise.all(writers);
    assert.equal((await client.get('count'))?.text(), '200');
  });
});

// Alone, because the nodes of other tests would block this process during the second in which the lock can be renewed.
test('a lock outlives its ttl after its connection was forgotten', async (t) => {
  const { client, forget } = await behindNat(t, 1);
  const lock = await client.lock('report', { ttl: '3s' });
  await client.set('later', '', { ttl: '4s' });
  const watch = client.watch({ key: 'later' });
  await watch.started();
  forget();
  assert.equal((await watch.next()).value?.events[0]?.expired, true);
  assert.equal(lock.signal.reason, undefined);
});

test('opening and closing watches keeps the connection', async (t) => {
  const { client, connections } = await behindNat(t, 1);
  const loops = Array.from({ length: 50 }, async () => {
    for (let count = 0; count < 50; count += 1) {
      const watch = client.watch({ key: 'k' });
      await watch.started();
      await watch.close();
    }
  });
  await Promise.all(loops);
  assert.equal(connections(), 1);
});
