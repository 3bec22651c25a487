/** How transactions are encoded, and how their results are decoded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { TxnCompareResult } from '@kvorum/protocol/kvorum/v1/txn.js';
import { createClient } from '../client.js';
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
  assert.deepEqual(others, { keyspace: '', session: 1, sequence: 1, firstUnacknowledged: 1 });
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
    [add('if', 'k', 'value', '=', 1), 'value'],
    [add('if', '', 'version', '=', 1), 'key'],
    [add('get', ''), 'key'],
    [add('set', 'k', 7), 'value'],
    [add('set', 'k', 'v', { ifAbsent: true }), 'ifAbsent'],
    [add('list', { prefix: 'a', start: 'b' }), 'prefix'],
    [add('list', { limit: -1 }), 'limit'],
    [add('deletePrefix', undefined), 'prefix'],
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
