/** The limits of requests against a real node, over each interface: at the limit, and far past it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { Kv } from '@kvorum/client';
import { keyAfter, keyBytesMax, KvorumError, requestBytesMax } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { KvorumNode } from '../embedded/node.js';
import { call, clientsOf, MIB, start, times } from './testing/limits-rig.js';

const longKey = Buffer.alloc(keyBytesMax, 0xfe);
const longValue = Buffer.alloc(requestBytesMax - keyBytesMax, 1);

const revisionOf = async (node: KvorumNode): Promise<number> => (await node.kv.count()).revision;

test('HTTP: a transaction at its limits is executed, and one far past them is refused', async (t) => {
  const node = await start(t);
  const post = async (body: string): Promise<Record<string, Record<string, unknown>>> =>
    JSON.parse(await (await fetch(`http://${node.clientAddress}/txn`, { method: 'POST', body })).text());
  const sets = (value: string): string => JSON.stringify(times(128, (at) => ({ set: `${at}`, value, ttl: '1h' })));
  const compares = JSON.stringify(times(128, () => ({ prefix: 'none/', operator: '=', version: 0 })));
  const punctuation = sets('\\"[{,'.repeat(1_000));
  assert.equal((await post(`{"if":${compares},"then":${punctuation},"else":${punctuation}}`))['succeeded'], true);

  const before = await revisionOf(node);
  const tooMany = /^the transaction is too large; allowed: up to 128 /;
  for (const [body, code, message] of [
    [`{"then":[${'{"delete":"a"},'.repeat(250_000)}{}]}`, 'INVALID_ARGUMENT', tooMany],
    [`{"if":[${'{},'.repeat(1_000_000)}{}]}`, 'INVALID_ARGUMENT', tooMany],
    [`{${times(300_000, (at) => `"${at}":0`).join()}}`, 'INVALID_ARGUMENT', tooMany],
    ['['.repeat(4 * MIB), 'INVALID_ARGUMENT', tooMany],
    [`{"then":[{"get":${'['.repeat(3_000)}${']'.repeat(3_000)}}]}`, 'INVALID_ARGUMENT', /^then\[0\]\.get is \[…\];/],
    [`{"then":${sets('x'.repeat(30_000))}}`, 'REQUEST_TOO_LARGE', /^keys and values of the transaction have 3840274 /],
    [' '.repeat(4 * MIB + 1), 'REQUEST_TOO_LARGE', /^transaction too large/],
  ] as const) {
    const { error = {} } = await post(body);
    assert.deepEqual([error['code'], error['mayHaveHappened']], [code, false], body.slice(0, 30));
    assert.match(String(error['message']), message);
  }
  assert.equal(await revisionOf(node), before);
});

test('gRPC: a message far past a limit is refused with a detail that says that nothing was written', async (t) => {
  const node = await start(t);
  const { set, batch, txn } = kvMethods;
  const key = Buffer.from('k');
  const batchOf = (count: number) => batch.request.encode({ operations: times(count, () => ({ set: { key } })) });
  const { results } = batch.response.decode(await call(node, batch.path, batchOf(1_000)));
  assert.equal(results.filter(({ code }) => code === 0).length, 1_000);

  const before = await revisionOf(node);
  const huge = set.request.encode({ key, value: new Uint8Array(16 * MIB) });
  const nested = (depth: number): object => (depth === 0 ? {} : { success: [{ txn: nested(depth - 1) }] });
  const emptyItems = Buffer.alloc(4 * MIB, Buffer.of(10, 0));
  for (const [path, message, isGzip, code] of [
    [set.path, huge, false, 'REQUEST_TOO_LARGE'],
    [set.path, gzipSync(huge), true, 'REQUEST_TOO_LARGE'],
    [set.path, set.request.encode({ key: new Uint8Array(3 * MIB) }), false, 'KEY_TOO_LARGE'],
    [set.path, set.request.encode({ key, keyspace: 'é'.repeat(MIB) }), false, 'KEYSPACE_NOT_FOUND'],
    [batch.path, batchOf(1_001), false, 'INVALID_ARGUMENT'],
    [batch.path, emptyItems, false, 'INVALID_ARGUMENT'],
    [batch.path, gzipSync(emptyItems), true, 'INVALID_ARGUMENT'],
    [
      txn.path,
      txn.request.encode({ txn: { success: times(60_000, () => ({ delete: { key } })) } }),
      false,
      'INVALID_ARGUMENT',
    ],
    [txn.path, txn.request.encode({ txn: nested(9) }), false, 'INVALID_ARGUMENT'],
    [txn.path, txn.request.encode({ txn: nested(200) }), false, 'INVALID_ARGUMENT'],
  ] as const) {
    const error = await call(node, path, message, isGzip).catch((cause: unknown) => cause);
    assert.ok(error instanceof KvorumError, path);
    assert.deepEqual([error.code, error.details.mayHaveHappened], [code, false], `${path}: ${error.message}`);
  }
  assert.equal(await revisionOf(node), before);
});

test('client and embedded node: the largest requests work, and larger ones are refused at once', async (t) => {
  const node = await start(t);
  const huge = new Uint8Array(20 * MIB);
  const sets = (kv: Kv, count: number, value: Uint8Array) => {
    const txn = kv.txn();
    for (let at = 0; at < count; at += 1) txn.set(String(at).padStart(8), value);
    return txn.commit();
  };
  for (const kv of await clientsOf(t, node)) {
    const { revision } = await kv.set(longKey, longValue);
    const range = { start: longKey, end: keyAfter(longKey) };
    for await (const event of kv.watch({ ...range, fromRevision: revision }).events()) {
      assert.equal(event.kv?.value.length, longValue.length);
      break;
    }
    assert.equal((await kv.list({ prefix: longKey, ...range }).toArray()).length, 1);
    assert.equal((await kv.txn().get(longKey).commit()).results[0]?.value.length, longValue.length);
    assert.equal((await sets(kv, 128, new Uint8Array(requestBytesMax / 128 - 8))).results.length, 128);

    const before = await revisionOf(node);
    for (const [refused, code] of [
      [() => sets(kv, 100_000, new Uint8Array(0)), 'INVALID_ARGUMENT'],
      [() => sets(kv, 128, longValue), 'REQUEST_TOO_LARGE'],
      [() => kv.txn().if('k', 'value', '=', huge).commit(), 'REQUEST_TOO_LARGE'],
      [() => kv.set('k', huge), 'REQUEST_TOO_LARGE'],
      [() => kv.get(huge), 'KEY_TOO_LARGE'],
      [() => kv.count({ end: huge }), 'KEY_TOO_LARGE'],
      [() => kv.deletePrefix(huge), 'KEY_TOO_LARGE'],
      [async () => kv.watch({ prefix: huge }).started(), 'KEY_TOO_LARGE'],
    ] as const) {
      await assert.rejects(refused, { code, mayHaveHappened: false });
    }
    assert.equal(await revisionOf(node), before);
  }
});
