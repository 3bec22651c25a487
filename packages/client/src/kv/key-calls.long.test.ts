/** `expire` against a real node with a disk. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { requestBytesMax } from '@kvorum/protocol';
import { startServer } from '@kvorum/server';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import type { Client } from '../client.js';
import { connect } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { TTL_MS_MAX } from './call-options.js';

async function open(t: TestContext, dataDir?: string): Promise<{ client: Client; close: () => Promise<void> }> {
  const storage = dataDir === undefined ? ({ storage: 'memory' } as const) : { dataDir, diskReserveBytes: 0 };
  const node = await startServer({ ...storage, clientAddress: '127.0.0.1:0' });
  const client = await connect(node.clientAddress ?? '', { timeoutMs: 60_000 });
  const close = (): Promise<void> => client.close().then(() => node.close());
  t.after(close);
  return { client, close };
}

test('a watch sees the new version with the old value, and then the expiry', async (t) => {
  const { client } = await open(t);
  await client.set('a', 'kept');
  assert.deepEqual(await client.expire('a', '20ms'), { existed: true, revision: 3 });
  const seen: unknown[] = [];
  for await (const { type, revision, kv } of client.watch({ fromRevision: 3 }).events()) {
    seen.push([type, revision, kv?.text(), kv?.createRevision, kv?.version]);
    if (type === 'delete') break;
  }
  assert.deepEqual(seen, [
    ['put', 3, 'kept', 2, 2],
    ['delete', 4, undefined, undefined, undefined],
  ]);
  assert.deepEqual(await client.expire('a', 'never'), { existed: false, revision: 4 });
});

test('the ttl has the limits of set, and a forgotten one is not taken as never', async (t) => {
  const { client } = await open(t);
  await client.set('a', '');
  assert.equal((await client.expire('a', TTL_MS_MAX)).existed, true);
  for (const ttl of [TTL_MS_MAX + 1, 0, -1, -0.2, Number.NaN, '', 'soon', undefined, null]) {
    const { code, message } = await failure(client.expire('a', ttl as number));
    assert.equal(code, 'INVALID_ARGUMENT');
    assert.match(message, /^ttl is .*; allowed: 1 ms to 100 years, .*, or 'never'$/);
  }
});

test('calls of one turn share a batch, keep their order, and fail alone', async (t) => {
  const { client } = await open(t);
  await client.set('leased', '', { lease: await client.lease({ ttl: '1m' }) });
  const keys = Array.from({ length: 1_000 }, (_, at) => `key/${at}`);
  const refused = failure(client.expire('leased', '1h'));
  const pairs = await Promise.all(keys.map((key) => Promise.all([client.set(key, key), client.expire(key, '1h')])));
  assert.ok(pairs.every(([set, { existed, revision }]) => existed && revision > set.revision));
  assert.equal((await refused).code, 'KEY_HAS_LEASE');
  for (const found of await client.getMany(keys))
    assert.ok(found?.text() === found?.keyText() && found?.ttlMs !== undefined);
});

test('the largest values, read from the disk for many callers at once, stay whole and keep their ttl after a restart', async (t) => {
  const dataDir = await temporaryDirectory();
  const values = ['a', 'b'].map((key) => ({ key, value: Buffer.alloc(requestBytesMax - 1, `${key}12`) }));
  const first = await open(t, dataDir);
  for (const { key, value } of values) await first.client.set(key, value);
  await first.close();
  const second = await open(t, dataDir);
  await Promise.all(values.flatMap(({ key }) => Array.from({ length: 15 }, () => second.client.expire(key, '1h'))));
  assert.ok(second.client.stats().retries > 0, 'one entry does not copy them all');
  await second.close();
  const { client } = await open(t, dataDir);
  for (const { key, value } of values) {
    const found = (await client.get(key)) ?? assert.fail(key);
    assert.deepEqual([value.equals(found.value), found.version], [true, 16]);
    assert.ok(found.ttlMs !== undefined && found.ttlMs > 3_000_000 && found.ttlMs <= 3_600_000);
  }
});
