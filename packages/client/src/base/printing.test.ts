import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { inspect } from 'node:util';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import type { Kv } from '../kv-interface.js';
import { inspectSymbol } from './printing.js';

async function open(t: TestContext): Promise<Kv> {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  return node;
}

/** In a template string, as JSON, and in `console.log`. */
function prints(value: unknown): string[] {
  return [String(value), JSON.stringify(value), inspect(value, { breakLength: Number.POSITIVE_INFINITY })];
}

const META_JSON = '"createRevision":2,"modRevision":2,"version":1,"revision":2';
const META = 'createRevision: 2, modRevision: 2, version: 1, revision: 2';

test('a row prints as its key and value, wherever it comes from', async (t) => {
  const kv = await open(t);
  await kv.set('größe', '[1]');
  const { results } = await kv.txn().get('größe').list().commit();
  const { value: event } = await kv.watch({ fromRevision: 1 }).events().next();
  for (const row of [
    await kv.get('größe'),
    (await kv.list().next()).value,
    results[0],
    results[1]?.rows[0],
    event?.kv,
  ]) {
    assert.deepEqual(prints(row), [
      'größe=[1]',
      `{"key":"größe","value":"[1]",${META_JSON}}`,
      `KeyValue { key: 'größe', value: '[1]', ${META} }`,
    ]);
  }
  assert.deepEqual(prints(await kv.json.get('größe')), [
    'größe=[1]',
    `{"key":"größe","value":[1],${META_JSON}}`,
    `JsonValue { key: 'größe', value: [ 1 ], ${META} }`,
  ]);
});

test('bytes that are not UTF-8 print as base64, and nothing is lost', async (t) => {
  const kv = await open(t);
  const key = Uint8Array.of(0xff);
  await kv.set(key, Uint8Array.of(0x61, 0xc3));
  assert.deepEqual(prints(await kv.get(key)), [
    'base64:/w===base64:YcM=',
    `{"keyBase64":"/w==","valueBase64":"YcM=",${META_JSON}}`,
    `KeyValue { keyBase64: '/w==', valueBase64: 'YcM=', ${META} }`,
  ]);
  const large = Buffer.alloc(1_000_000, Uint8Array.of(0xff, 0, 7));
  await kv.set('large', large);
  assert.equal(JSON.parse(JSON.stringify(await kv.get('large'))).valueBase64, large.toString('base64'));
  await kv.set('text', '\ufeff\ufffd\0');
  assert.equal(String(await kv.get('text')), 'text=\ufeff\ufffd\0');
});

test('a change prints its type and its rows, also deep inside a batch', async (t) => {
  const kv = await open(t);
  await kv.set('a', '1');
  await kv.delete('a');
  const { value: batch } = await kv.watch({ fromRevision: 1, prevKv: true }).next();
  const [rowJson, row] = [`{"key":"a","value":"1",${META_JSON}}`, `KeyValue { key: 'a', value: '1', ${META} }`];
  assert.deepEqual(batch?.events.map(prints), [
    [
      'put a=1',
      `{"type":"put","key":"a","revision":2,"kv":${rowJson},"expired":false}`,
      `WatchEvent { type: 'put', key: 'a', revision: 2, kv: ${row}, prevKv: undefined, expired: false }`,
    ],
    [
      'delete a',
      `{"type":"delete","key":"a","revision":3,"prevKv":${rowJson},"expired":false}`,
      `WatchEvent { type: 'delete', key: 'a', revision: 3, kv: undefined, prevKv: ${row}, expired: false }`,
    ],
  ]);
  assert.match(inspect(batch), /value: '1'/);
  assert.equal(String((await kv.json.watch({ fromRevision: 1 }).events().next()).value), 'put a=1');
});

test('rows also print for a test library that does not pass util.inspect', async (t) => {
  const kv = await open(t);
  await kv.set('a', '1');
  const { value: event } = await kv.watch({ fromRevision: 1 }).events().next();
  for (const [name, row] of Object.entries({
    KeyValue: await kv.get('a'),
    JsonValue: await kv.json.get('a'),
    WatchEvent: event,
  })) {
    assert.equal(row?.[inspectSymbol](2, {}), `${name} ${JSON.stringify(row)}`);
  }
});

test('only a key that expires has ttlMs, also in json.get', async (t) => {
  const kv = await open(t);
  await kv.json.set('expires', 1, { ttl: '1h' });
  await kv.json.set('stays', 1);
  for (const view of [kv, kv.json]) {
    const row = await view.get('expires');
    assert.equal(Math.ceil((row?.ttlMs ?? 0) / 60_000), 60);
    assert.equal(JSON.parse(JSON.stringify(row)).ttlMs, row?.ttlMs);
    assert.equal('ttlMs' in ((await view.get('stays')) ?? assert.fail()), false);
  }
});

test('the id of a lease is text in JSON, which has no bigint', async (t) => {
  const kv = await open(t);
  const lease = await kv.lease({ ttl: '1m' });
  assert.deepEqual(prints(lease).slice(0, 2), [`lease ${lease.id}`, `{"id":"${lease.id}","ttlMs":60000}`]);
  const listed = await kv.leases();
  const remainingMs = listed[0]?.remainingMs;
  assert.deepEqual(listed, [{ id: lease.id, ttlMs: 60_000, remainingMs }]);
  assert.equal(JSON.stringify(listed), `[{"id":"${lease.id}","ttlMs":60000,"remainingMs":${remainingMs}}]`);
});
