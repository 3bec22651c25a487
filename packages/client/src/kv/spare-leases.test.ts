/** A free lock takes the lease of a released one, and no failure leaves its key behind. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { startServer } from '@kvorum/server';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import { Deferred } from '../base/deferred.js';
import { connect } from '../connect.js';
import type { Kv } from '../kv-interface.js';
import { failure } from '../testing/client-error.js';
import { untilCount } from '../testing/programs.js';
import { keysOf } from '../testing/sharded-client.js';
import { tappedClient } from '../testing/tapped-client.js';
import { VirtualClock } from '../testing/virtual-clock.js';
import { SpareLeases } from './spare-leases.js';

const TTL = '1h';

/** The tapped client has one spare lease. */
async function setUp(t: TestContext) {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const tap = tappedClient(node.clientAddress ?? '', { refreshMs: 3_600_000 });
  const other = await connect(node.clientAddress ?? '');
  t.after(() => Promise.all([tap.client.close(), other.close()]).then(() => node.close()));
  await tap.client.servers();
  await tap.client.set('warm', '');
  await tap.client.delete('warm');
  tap.skipsTimers = true;
  await tap.client.withLock('warm', () => undefined, { ttl: TTL });
  /** The calls since the last time. The client asks for the servers whenever it likes. */
  const newCalls = (): string[] => tap.calls.splice(0).filter((method) => method !== 'GetServers');
  newCalls();
  /** From now on, writes wait as in the queue of an overloaded node. Calls for leases pass. */
  const stallWrites = (): Record<'reached' | 'resume', Deferred<void>> => {
    const [reached, resume] = [new Deferred<void>(), new Deferred<void>()];
    tap.skipsTimers = false;
    tap.onRequest = (method) => {
      if (!['Txn', 'Batch'].includes(method)) return undefined;
      reached.resolve();
      return resume.promise;
    };
    return { reached, resume };
  };
  return { address: node.clientAddress, tap, kv: tap.client, other, newCalls, stallWrites };
}

test('a free lock is one write and its release another, also with wait and signal, and below a prefix', async (t) => {
  const { kv, other, newCalls } = await setUp(t);
  for (const more of [{}, { wait: 0 }, { wait: '1m', signal: new AbortController().signal }]) {
    for (const view of [kv, kv.prefix('app/')]) {
      const lock = await view.lock('a', { ttl: TTL, ...more });
      assert.deepEqual(newCalls(), ['Txn']);
      await lock.release();
      assert.deepEqual([newCalls(), lock.signal.aborted], [['Txn'], true]);
    }
  }
  assert.deepEqual([await other.count(), (await other.leases()).length], [0, 1]);
});

test('locks of the same turn share a message, and each has its own lease', async (t) => {
  const { kv, other, newCalls } = await setUp(t);
  const takeAll = () => Promise.all(['a', 'b', 'c'].map((name) => kv.lock(name, { ttl: TTL })));
  await Promise.all((await takeAll()).map((lock) => lock.release()));
  newCalls();
  await takeAll();
  assert.deepEqual([newCalls(), (await other.leases()).length], [['Batch'], 3]);
});

// The keys of `setMany` fill fewer than a hundred calls.
for (const [verb, calls, write] of [
  ['set', 20_000, (kv: Kv, at: number) => kv.set(`burst/${at}`, '')],
  ['setMany', 12, (kv: Kv, at: number) => kv.setMany(keysOf(1_000).map((key) => [`${at}/${key}`, '']))],
] as const) {
  test(`a lock and its release do not wait for a burst of ${verb} in its client`, async (t) => {
    const { tap, kv } = await setUp(t);
    const writes = Array.from({ length: calls }, (_, at) => write(kv, at));
    const lock = await kv.lock('a', { ttl: TTL });
    await lock.release();
    const next = await kv.lock('a', { ttl: TTL });
    assert.ok(tap.calls.includes('Txn') && next.token < ((await writes.at(-1))?.revision ?? 0));
    await Promise.all(writes);
  });
}

test('the first lock after a suspension gets a new lease', async (t) => {
  const { tap, kv, newCalls } = await setUp(t);
  tap.aheadMs = 20 * 60_000;
  await kv.lock('a', { ttl: TTL });
  assert.deepEqual(newCalls(), ['GrantLease', 'Txn']);
});

test('a lock works after somebody has revoked the spare leases', async (t) => {
  const { address, kv, other, newCalls } = await setUp(t);
  await Promise.all(['a', 'b', 'c'].map((name) => kv.withLock(name, () => undefined, { ttl: TTL })));
  for (const { id } of await other.leases())
    assert.equal((await fetch(`http://${address}/leases/${id}`, { method: 'DELETE' })).ok, true);
  newCalls();
  await kv.lock('a', { ttl: TTL, wait: 0 });
  assert.deepEqual(
    newCalls().filter((method) => method !== 'RevokeLease'),
    ['Txn', 'GrantLease', 'Txn'],
  );
});

test('a spare lease expires, and one that a lock has taken is kept alive', async (t) => {
  const kv = await testNode();
  t.after(() => kv.close());
  await Promise.all(['a', 'b'].map((name) => kv.withLock(name, () => undefined)));
  await kv.advance('3s');
  const lock = await kv.lock('a');
  await kv.advance('1m');
  assert.deepEqual([lock.signal.aborted, (await kv.leases()).length], [false, 1]);
  await lock.release();
  await kv.advance('11s');
  assert.deepEqual(await kv.leases(), []);
});

test('closing a view ends its lock on a spare lease, and no other', async (t) => {
  const { kv } = await setUp(t);
  const view = kv.prefix('app/');
  const [ofView, ofClient] = [await view.lock('a', { ttl: TTL }), await kv.lock('a', { ttl: TTL })];
  await view.close();
  assert.deepEqual([ofView.signal.aborted, ofClient.signal.aborted], [true, false]);
});

test('a release passes the writes that wait, and leaves other locks alone', async (t) => {
  const { kv, other, stallWrites } = await setUp(t);
  const [released, kept] = [await kv.lock('a', { ttl: TTL }), await kv.lock('b', { ttl: TTL })];
  const { resume } = stallWrites();
  await released.release();
  await other.lock('a', { wait: 0 });
  resume.resolve();
  assert.equal((await kept.guard(kv.txn()).commit()).succeeded, true);
  assert.equal((await failure(kv.lock('a', { ttl: TTL, wait: 0 }))).code, 'CONDITION_FAILED');
});

test('on a cluster whose writes all take 300 ms, a release still leaves its lease to the next lock', async (t) => {
  const { tap, kv, newCalls } = await setUp(t);
  tap.onRequest = () => setTimeout(300);
  for (const name of ['a', 'b']) {
    const lock = await kv.lock(name, { ttl: TTL });
    tap.skipsTimers = false;
    await lock.release();
  }
  assert.deepEqual(newCalls(), ['Txn', 'Txn', 'Txn', 'Txn']);
  tap.onRequest = () => undefined;
});

test('a hand-over that has to wait frees the lock, and its waiter queues again', async (t) => {
  const { kv, other, stallWrites } = await setUp(t);
  const first = await kv.lock('a', { ttl: '2s' });
  const next = kv.withLock('a', () => 'served', { ttl: '2s' });
  await untilCount(other, 'lock-order/a/at/', 1);
  const { resume } = stallWrites();
  await first.release();
  await other.withLock('a', () => resume.resolve(), { wait: 0 });
  assert.equal(await next, 'served');
});

test('a take that arrives after it was cancelled writes nothing', async (t) => {
  const { tap, kv, other, stallWrites } = await setUp(t);
  const { reached, resume } = stallWrites();
  const cancel = new AbortController();
  const taking = failure(kv.lock('a', { ttl: TTL, signal: cancel.signal }));
  await reached.promise;
  cancel.abort();
  assert.equal((await taking).code, 'CANCELLED');
  resume.resolve();
  await kv.withLock('b', () => undefined, { ttl: TTL });
  assert.deepEqual([await other.count(), tap.calls.includes('RevokeLease')], [0, true]);
});

test('spare leases are limited in number, ttl and age', () => {
  const clock = new VirtualClock();
  const spares = new SpareLeases(clock);
  assert.deepEqual([spares.wants(3_600_000), spares.wants(3_600_001)], [true, false]);
  for (let id = 1n; id <= 1_001n; id += 1n) spares.add({ id, ttlMs: 900, lived: { ms: 0, wallMs: 0 } });
  clock.block(299);
  assert.deepEqual([spares.wants(900), spares.take(901), spares.take(900)?.id], [false, undefined, 1_000n]);
  clock.block(1);
  assert.deepEqual([spares.take(900), spares.wants(900)], [undefined, true]);
});
