import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { startServer } from '@kvorum/server';
import { tappedClient } from '../testing/tapped-client.js';
import type { Lock } from './lock.js';

for (const [keyspace, shards] of [
  ['plain', undefined],
  ['sharded', 4],
] as const) {
  test(`3,000 held locks share their keep-alives and reads in a ${keyspace} keyspace, and a broken one ends alone`, async (t) => {
    const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
    await node.cluster.keyspaces.create(keyspace, { shards });
    const { client: kv, calls } = tappedClient(node.clientAddress ?? '', { keyspace });
    t.after(() => kv.close().then(() => node.close()));
    const locks: Lock[] = [];
    while (locks.length < 3_000) {
      const names = Array.from({ length: 20 }, (_, at) => `{${locks.length + at}}`);
      locks.push(...(await Promise.all(names.map((name) => kv.lock(name, { ttl: '15s' })))));
    }
    await kv.deletePrefix('locks/{2999}/');
    calls.length = 0;
    // By then, each lock has renewed its lease and read its key: 6,000 calls.
    await once(locks.at(-1)?.signal ?? assert.fail(), 'abort');
    assert.ok(calls.length <= 100, `${calls.length} requests: ${[...new Set(calls)]}`);
    assert.equal(locks.filter(({ signal }) => signal.aborted).length, 1);
  });
}
