import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '@kvorum/server';
import type { Client } from './client.js';
import { createClient } from './connect.js';

test('a client opens no connection and starts no timer before its first call', async () => {
  const before = process.getActiveResourcesInfo();
  const kv = createClient('https://127.0.0.1:1', { user: 'ann', password: 'secret' });
  kv.keyspace('shop').prefix('app/').queue('mail');
  assert.deepEqual(process.getActiveResourcesInfo(), before);
  await kv.close();
  await assert.rejects(kv.get('a'), { code: 'CANCELLED' });
});

test('any call can be the first, also under fake timers', async (t) => {
  t.mock.timers.enable();
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.cluster.keyspaces.create('shop', { shards: 2 });
  const firstCalls: [(kv: Client) => Promise<unknown>, unknown][] = [
    [(kv) => kv.getMany(['a', 'b']), [undefined, undefined]],
    [(kv) => kv.list().toArray(), []],
    [
      (kv) =>
        kv
          .watch()
          .started()
          .then(() => 'started'),
      'started',
    ],
    [(kv) => kv.withLock('a', () => 'held'), 'held'],
    [(kv) => kv.set('a', '1').then(({ version }) => version), 1],
  ];
  for (const keyspace of ['default', 'shop']) {
    for (const [call, expected] of firstCalls) {
      const kv = createClient(node.clientAddress, { keyspace });
      try {
        assert.deepEqual(await call(kv), expected);
      } finally {
        await kv.close();
      }
    }
  }
});
