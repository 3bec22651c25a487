/** How transactions are encoded, and how their results are decoded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { TxnCompareResult } from '@kvorum/protocol/kvorum/v1/txn.js';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { createClient } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import type { Txn } from './txn.js';
import type { SetResult } from './key-calls.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const { request, response } = kvMethods.txn;

/** Returns the encoded transaction without running it. */
async function sent(build: (txn: Txn<[], [], 'then'>) => Pick<Txn, 'commit'>): Promise<unknown> {
  const cluster = new FakeCluster(['a:1']);
  const { clock } = cluster;
  const client = createClient(['a:1'], {}, cluster.deps);
  cluster.fate = ({ method }) => (method === 'Txn' ? new KvorumError('INVALID_ARGUMENT', 'enough') : 'ok');
  await clock.until(failure(build(client.txn()).commit()));
  const call = cluster.calls.find(({ method }) => method === 'Txn');
  await clock.until(client.close());
  const { txn, ...others } = request.decode(call?.request ?? assert.fail('nothing was sent'));
  assert.deepEqual(others, { keyspace: '', session: 1, sequence: 1, firstUnacknowledged: 1, after: [] });
  return txn;
}

/** As it is after encoding and decoding. */
const asSent = (txn: NonNullable<Parameters<typeof request.encode>[0]['txn']>): unknown =>
  request.decode(request.encode({ txn })).txn;

test('each call is encoded as documented', async () => {
  const [k, v, p] = ['k', 'v', 'p/'].map(bytes);
  const { EQUAL, NOT_EQUAL, LESS, GREATER } = TxnCompareResult;
  const rows: [Parameters<typeof sent>[0], Parameters<typeof asSent>[0]][] = [
    [(txn) => txn, {}],
    [
      (txn) =>
        txn
          .if('k', 'value', '=', 'v')
          .if('k', 'version', '!=', 0)
          .if('k', 'createRevision', '<', 7)
          .if('k', 'modRevision', '>', 8),
      {
        compares: [
          { key: k, result: EQUAL, value: v },
          { key: k, result: NOT_EQUAL, version: 0 },
          { key: k, result: LESS, createRevision: 7 },
          { key: k, result: GREATER, modRevision: 8 },
        ],
      },
    ],
    [
      (txn) => txn.get('k').list({ prefix: 'p/', limit: 2, keysOnly: true }).list({ end: 'k' }).list(),
      {
        success: [
          { get: { key: k } },
          { get: { prefix: p, limit: 2, keysOnly: true } },
          { get: { start: new Uint8Array(1), end: k } },
          { get: { start: new Uint8Array(1) } },
        ],
      },
    ],
    [
      (txn) =>
        txn
          .else()
          .set('k', 'v', { ttl: '2s' })
          .set('k', 'v', { ttl: 'keep' })
          .set('k', 'v', { lease: { id: 9n } }),
      {
        failure: [
          { set: { key: k, value: v, ttlMs: 2_000 } },
          { set: { key: k, value: v, keepTtl: true } },
          { set: { key: k, value: v, lease: 9n } },
        ],
      },
    ],
    [
      (txn) => txn.increment('k').json.get('k').else().increment('k', { by: -2, min: 0, max: 9, ttl: '1s' }),
      {
        success: [{ increment: { key: k, by: 1 } }, { get: { key: k } }],
        failure: [{ increment: { key: k, by: -2, min: 0, max: 9, ttlMs: 1_000 } }],
      },
    ],
    [
      (txn) => txn.json.set('k', ['v'], { ttl: 5 }),
      { success: [{ set: { key: k, value: bytes('["v"]'), ttlMs: 5 } }] },
    ],
    [
      (txn) => txn.delete('k').deletePrefix('p/').else().deletePrefix(''),
      {
        success: [{ delete: { key: k } }, { delete: { prefix: p } }],
        failure: [{ delete: { start: new Uint8Array(1) } }],
      },
    ],
  ];
  for (const [build, expected] of rows) assert.deepEqual(await sent(build), asSent(expected));
});

test('an invalid argument throws in the method that receives it', () => {
  const cluster = new FakeCluster(['a:1']);
  const client = createClient(['a:1'], {}, cluster.deps);
  const add = (name: string, ...args: unknown[]) => {
    const txn = client.txn();
    return () => Reflect.apply(Reflect.get(txn, name), txn, args);
  };
  const rows: [() => unknown, string][] = [
    [add('if', 'k', 'mod_revision', '=', 1), 'target'],
    [add('if', 'k', 'version', '==', 1), 'operator'],
    [add('if', 'k', 'version', 'toString', 1), 'operator'],
    [add('if', 'k', 'version', '=', undefined), 'version'],
    [add('if', 'k', 'version', '=', '1'), 'version'],
    [add('if', 'k', 'modRevision', '=', -1), 'modRevision'],
    [add('if', 'k', 'value', '=', 1e21), 'value'],
    [add('if', '', 'version', '=', 1), 'key'],
    [add('get', ''), 'key'],
    [add('set', 'k', 7), 'value'],
    [add('set', 'k', 'v', { ifAbsent: true }), 'ifAbsent'],
    [add('list', { prefix: 'a', start: 'b' }), 'prefix'],
    [add('list', { limit: -1 }), 'limit'],
    [add('deletePrefix', undefined), 'prefix'],
    [add('increment', 'k', { by: 0.5 }), 'by'],
    [add('increment', 'k', { timeoutMs: 5 }), 'timeoutMs'],
    [() => client.txn().json.set('k', undefined), 'value'],
  ];
  for (const [call, field] of rows) assert.throws(call, { code: 'INVALID_ARGUMENT', field });
  return client.close();
});

test('if a transaction was committed but its reads are lost, the error says so', async () => {
  const cluster = new FakeCluster(['a:1']);
  const { clock, store } = cluster;
  const client = createClient(['a:1'], {}, cluster.deps);
  const answers = [
    [{ readsCompacted: true, succeeded: true, revision: 7, results: [{ get: {} }] }, 'COMPACTED'],
    [{ succeeded: true, revision: 7, results: [{ get: { more: true } }] }, 'REQUEST_TOO_LARGE'],
  ] as const;
  for (const [answer, expected] of answers) {
    store.txn = () => response.encode(answer);
    const { code, mayHaveHappened, revision } = await clock.until(failure(client.txn().get('k').commit()));
    assert.deepEqual([code, mayHaveHappened, revision], [expected, true, 7]);
  }
  await clock.until(client.close());
});

test('a transaction that is built in a loop has one result per operation', async () => {
  const cluster = new FakeCluster(['a:1']);
  const { clock, store } = cluster;
  const client = createClient(['a:1'], {}, cluster.deps);
  const txn: Txn<SetResult[]> = client.txn();
  for (const key of ['a', 'b', 'c']) txn.set(key, key);
  const set = { ok: true, revision: 7, createRevision: 7, version: 1 };
  store.txn = () => response.encode({ succeeded: true, revision: 7, results: [{ set }, { set }, { set }] });
  const { results } = await clock.until(txn.commit());
  assert.deepEqual(results, Array(3).fill({ revision: 7, createRevision: 7, version: 1 }));
  await clock.until(client.close());
});

test('concurrent orders take exactly the stock, and a refused one writes nothing', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  const kv = node.prefix('shop/');
  await kv.set('stock', '50');
  const order = (id: number) =>
    kv
      .txn()
      .json.set(`order/${id}`, { id })
      .increment('stock', { by: -1, min: 0 })
      .json.get<{ id: number }>(`order/${id}`);
  const left: number[] = [];
  const ids = Array.from({ length: 50 }, (_, id) => id);
  const place = async (id: number): Promise<void> => {
    const result = await order(id).commit();
    assert.ok(result.succeeded);
    const [, stock, read] = result.results;
    assert.deepEqual([stock.revision, read?.keyText(), read?.value.id], [result.revision, `order/${id}`, id]);
    left.push(stock.value);
  };
  const [refused] = await Promise.all([
    Promise.all(ids.map(place)).then(() => failure(order(50).commit())),
    failure(kv.txn().set('order/text', '').increment('stock', { by: -51, min: 0 }).commit()),
  ]);
  assert.deepEqual([refused.code, refused.mayHaveHappened], ['OUT_OF_BOUNDS', false]);
  assert.deepEqual(
    left.toSorted((a, b) => a - b),
    ids,
  );
  assert.equal(await node.count({ prefix: 'shop/order/' }), 50);
});

test('a value that is not JSON fails the reads of a transaction, and the error says that it was committed', async (t) => {
  const kv = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => kv.close());
  assert.deepEqual((await kv.txn().json.get('k').commit()).results, [undefined]);
  const { code, mayHaveHappened, message } = await failure(kv.txn().set('k', 'text').json.get('k').commit());
  assert.deepEqual(
    [code, mayHaveHappened, message],
    [
      'INVALID_ARGUMENT',
      true,
      'the transaction was committed at revision 2, but its reads failed: the value of key "k" is not JSON. Do not send it again; read the keys separately',
    ],
  );
});

test('a transaction lists the same keys as list(), also with the lowest key as a bound', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  for (const kv of [node, node.prefix('app/')]) {
    await kv.setMany({ '\0': '', '\0\0': '', '\u0001': '', b: '' });
    for (const range of [{ end: '\0' }, { start: '\0', end: '\0' }, { start: 'a', end: '\0' }, { end: '\0\0' }]) {
      const { results } = await kv.txn().list(range).commit();
      assert.deepEqual(results[0]?.rows.map(String), (await kv.list(range).toArray()).map(String));
    }
  }
});
