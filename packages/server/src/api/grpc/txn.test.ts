import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { LEASE_TTL_MS_MAX, TTL_MS_MAX } from '@kvorum/core/kv/command.js';
import { ForeignClient } from './testing/foreign-client.js';
import type { Server } from '../../node/server.js';
import { startServer } from '../../node/start.js';

const KV = 'kvorum.v1.KV';
const bytes = (text: string) => Buffer.from(text);
const key = bytes('k');

/** A node whose cluster has the feature level for all of this. */
async function start(t: TestContext): Promise<{ readonly node: Server; readonly client: ForeignClient }> {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const client = new ForeignClient(Number(node.status().clientAddress?.split(':').at(-1)));
  t.after(async () => {
    client.close();
    await node.close();
  });
  // A single node raises its level at its next tick.
  for (let isReady = false; !isReady;) {
    isReady = await client.call(KV, 'Txn', {}).then(
      () => true,
      (error: { readonly code: number }) => {
        assert.equal(error.code, 14);
        return false;
      },
    );
  }
  return { node, client };
}

test('a transaction compares, writes at one revision and reads its own writes; a retry does not repeat it', async (t) => {
  const { client } = await start(t);
  const { session } = await client.call(KV, 'OpenSession', {});
  const txn = {
    compares: [{ key, result: 'EQUAL', createRevision: 0 }],
    success: [{ set: { key, value: bytes('1') } }, { get: { key } }, { get: { prefix: bytes('k') } }],
    failure: [{ get: { key, keysOnly: true } }, { delete: { start: bytes('\0') } }],
  };
  const first = await client.call(KV, 'Txn', { txn, session, sequence: 1, firstUnacknowledged: 1 });
  const { revision } = first;
  const set = { ok: true, createRevision: revision, version: 1, revision };
  const row = { key, value: bytes('1'), createRevision: revision, modRevision: revision, version: 1, revision };
  const get = {
    keys: [{ ...row, more: false, ttlMs: 0, expiresAtMs: 0, hasLease: false, isBusy: false }],
    more: false,
  };
  assert.deepEqual(first, {
    succeeded: true,
    readsCompacted: false,
    revision,
    results: [{ set }, { get }, { get }],
  });
  await client.call(KV, 'Set', { key, value: bytes('2') });
  assert.deepEqual(await client.call(KV, 'Txn', { txn, session, sequence: 1, firstUnacknowledged: 1 }), first);
  const other = await client.call(KV, 'Txn', { txn });
  assert.deepEqual([other['succeeded'], other['revision']], [false, Number(revision) + 2]);
  const refused = await client.failure(KV, 'Txn', { txn: { success: [txn.success[0], txn.success[0]] } });
  assert.deepEqual([refused.code, refused.error.details.field], [3, 'txn']);
  const vague = await client.failure(KV, 'Txn', { txn: { success: [{ delete: {} }] } });
  assert.deepEqual([vague.code, vague.error.details.field], [3, 'key']);
});

test('a counter can be increased, is readable as text, and stays within its bounds', async (t) => {
  const { client } = await start(t);
  const answers = [];
  for (const by of [0, 41, -50]) answers.push((await client.call(KV, 'Increment', { key, by }))['value']);
  assert.deepEqual(answers, [1, 42, -8]);
  assert.equal(String((await client.call(KV, 'Get', { key }))['value']), '-8');
  const operations = [{ increment: { key, by: 2 } }, { increment: { key, by: -2 } }, { increment: { key, max: -8 } }];
  const batch = await client.call(KV, 'Batch', { operations });
  const results = Array.isArray(batch['results']) ? batch['results'] : [];
  assert.deepEqual(
    results.map(({ increment, error }) => increment?.value ?? error.code),
    [-6, -8, 'OUT_OF_BOUNDS'],
  );
  const low = await client.failure(KV, 'Increment', { key, by: -1, min: -8 });
  assert.deepEqual([low.code, low.error.code], [11, 'OUT_OF_BOUNDS']);
  await client.call(KV, 'Set', { key, value: bytes('eight') });
  const text = await client.failure(KV, 'Increment', { key });
  assert.deepEqual([text.code, text.error.code], [9, 'NOT_A_NUMBER']);
});

test('a transaction increments once in a session; a refused increment names its key, and nothing is written', async (t) => {
  const { client } = await start(t);
  const { session } = await client.call(KV, 'OpenSession', {});
  const stamp = (sequence: number) => ({ session, sequence, firstUnacknowledged: 1 });
  const sums = { success: [{ increment: { key, by: -3 } }, { increment: { key: bytes('n') } }] };
  const first = await client.call(KV, 'Txn', { txn: sums, ...stamp(1) });
  const { revision } = first;
  assert.deepEqual(first['results'], [{ increment: { value: -3, revision } }, { increment: { value: 1, revision } }]);
  assert.deepEqual(await client.call(KV, 'Txn', { txn: sums, ...stamp(1) }), first);
  const tooHigh = {
    success: [{ delete: { key } }, { txn: { success: [{ increment: { key: bytes('n'), max: 1 } }] } }],
  };
  const { code, error } = await client.failure(KV, 'Txn', { txn: tooHigh, ...stamp(2) });
  assert.deepEqual(
    [code, error.code, error.details.mayHaveHappened, error.message],
    [
      11,
      'OUT_OF_BOUNDS',
      false,
      'the result for key "n" would be outside the given min and max, so its value stays 1; nothing of the transaction was written',
    ],
  );
  assert.deepEqual(await client.call(KV, 'Count', {}), { count: 2, revision });
  assert.equal((await client.failure(KV, 'Txn', { txn: {}, ...stamp(2) })).error.code, 'SEQUENCE_REFUSED');
  for (const [increment, field] of [
    [{}, 'key'],
    [{ key, ttlMs: TTL_MS_MAX + 1 }, 'ttl_ms'],
  ] as const) {
    const refused = await client.failure(KV, 'Txn', { txn: { success: [{ increment }] } });
    assert.deepEqual([refused.code, refused.error.details.field], [3, field]);
  }
});

test('a key expires after its ttl, a watch reports that, and nobody reads the key afterwards', async (t) => {
  const { client } = await start(t);
  const { revision } = await client.call(KV, 'Set', { key, value: bytes('1'), ttlMs: 60_000 });
  const left = Number((await client.call(KV, 'Get', { key }))['ttlMs']);
  assert.ok(left > 0 && left <= 60_000, `${left} ms left`);
  await client.call(KV, 'Set', { key, ttlMs: 50 });
  const watch = client.watch({ key, fromRevision: Number(revision) + 2 });
  t.after(() => watch.cancel());
  const startMs = performance.now();
  for (;;) {
    const answer = await client.call(KV, 'Get', { key }).catch((error: { readonly code: number }) => error.code);
    if (answer === 5) break;
    assert.equal(typeof answer, 'object');
  }
  assert.ok(performance.now() - startMs < 5_000);
  await watch.until(`delete k@${Number(revision) + 2}`);
  const { events } = watch.responses.at(-1) ?? {};
  assert.ok(Array.isArray(events));
  assert.equal(events[0].expired, true);
});

test('a lease is granted, kept alive and listed with its keys, which end with it', async (t) => {
  const { client } = await start(t);
  const lease = 2 ** 40;
  assert.deepEqual(await client.call(KV, 'GrantLease', { lease, ttlMs: 60_000 }), { lease, ttlMs: 60_000 });
  const again = await client.failure(KV, 'GrantLease', { lease, ttlMs: 1 });
  assert.equal(again.error.code, 'LEASE_EXISTS');
  for (const name of ['b', 'a']) await client.call(KV, 'Set', { key: bytes(name), lease });
  assert.deepEqual(await client.call(KV, 'KeepAliveLease', { lease }), { ttlMs: 60_000 });
  const { keys, remainingMs } = await client.call(KV, 'GetLease', { lease, keys: true });
  assert.deepEqual(keys, [{ key: bytes('a') }, { key: bytes('b') }]);
  assert.ok(Number(remainingMs) > 0 && Number(remainingMs) <= 60_000);
  const { leases } = await client.call(KV, 'ListLeases', {});
  assert.ok(Array.isArray(leases) && leases.length === 1);
  assert.equal((await client.call(KV, 'RevokeLease', { lease }))['deleted'], 2);
  const gone = await client.failure(KV, 'Set', { key, lease });
  assert.deepEqual([gone.code, gone.error.code], [5, 'LEASE_NOT_FOUND']);
});

test('a batch keeps many leases alive, and each can fail alone', async (t) => {
  const { client } = await start(t);
  for (const lease of [1, 2]) await client.call(KV, 'GrantLease', { lease, ttlMs: lease * 60_000 });
  const operations = [2, 3, 0, 1].map((lease) => ({ keepAliveLease: { lease } }));
  const { results } = await client.call(KV, 'Batch', { operations });
  assert.ok(Array.isArray(results));
  assert.deepEqual(
    results.map(({ keepAliveLease, error }) => keepAliveLease?.ttlMs ?? error.code),
    [120_000, 'LEASE_NOT_FOUND', 'INVALID_ARGUMENT', 60_000],
  );
});

test('counters and times to live work at their limits, and are refused one beyond', async (t) => {
  const { client } = await start(t);
  for (const by of [1, -1]) {
    const edge = by * Number.MAX_SAFE_INTEGER;
    await client.call(KV, 'Set', { key, value: bytes(`${edge - by}`) });
    assert.equal((await client.call(KV, 'Increment', { key, by }))['value'], edge);
    assert.equal((await client.failure(KV, 'Increment', { key, by })).error.code, 'OUT_OF_BOUNDS');
    assert.equal(String((await client.call(KV, 'Get', { key }))['value']), `${edge}`);
  }
  for (const [method, request, ttlMs] of [
    ['Set', { key }, TTL_MS_MAX],
    ['Increment', { key: bytes('n') }, TTL_MS_MAX],
    ['GrantLease', {}, LEASE_TTL_MS_MAX],
  ] as const) {
    await client.call(KV, method, { ...request, ttlMs });
    assert.equal((await client.failure(KV, method, { ...request, ttlMs: ttlMs + 1 })).error.code, 'INVALID_ARGUMENT');
  }
});

test('Expire takes either a ttl or never, and happens once in a session', async (t) => {
  const { client } = await start(t);
  const { session } = await client.call(KV, 'OpenSession', {});
  await client.call(KV, 'Set', { key, value: bytes('kept') });
  const request = { key, ttlMs: TTL_MS_MAX, session, sequence: 1, firstUnacknowledged: 1 };
  assert.deepEqual(await client.call(KV, 'Expire', request), { existed: true, revision: 3 });
  assert.deepEqual(await client.call(KV, 'Expire', { key, never: true }), { existed: true, revision: 4 });
  assert.deepEqual(await client.call(KV, 'Expire', request), { existed: true, revision: 3 });
  for (const [wrong, field] of [
    [{}, 'ttl_ms'],
    [{ ttlMs: TTL_MS_MAX + 1 }, 'ttl_ms'],
    [{ ttlMs: 1, never: true }, 'never'],
  ] as const) {
    const { code, error } = await client.failure(KV, 'Expire', { key, ...wrong });
    assert.deepEqual([code, error.details.field], [3, field]);
  }
  const { value, ttlMs, modRevision } = await client.call(KV, 'Get', { key });
  assert.deepEqual([value, ttlMs, modRevision], [bytes('kept'), 0, 4]);
});
