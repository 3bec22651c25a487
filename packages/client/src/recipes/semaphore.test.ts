/** Locks with a limit, and what the value of a lock says. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { hostname } from 'node:os';
import { type TestContext, test } from 'node:test';
import { processIn } from '@kvorum/protocol/internal/lock-value.js';
import { startServer } from '@kvorum/server';
import { readFixture } from '@kvorum/server/internal/testing/fixtures.js';
import { Deferred } from '../base/deferred.js';
import { connect } from '../connect.js';
import type { Kv } from '../kv-interface.js';
import { failure } from '../testing/client-error.js';
import { type Programs, programsOnNode, untilCount } from '../testing/programs.js';
import { tappedClient } from '../testing/tapped-client.js';
import type { LockOptions } from './lock.js';

const TTL = '1h';
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);

/** Whether a caller gets the lock at once. It releases it again. */
function isFree(kv: Kv, options: LockOptions, name = 'a'): Promise<boolean> {
  return kv
    .withLock(name, () => true, { ...options, wait: 0 })
    .catch((error: unknown) => {
      assert.equal(Reflect.get(Object(error), 'code'), 'CONDITION_FAILED');
      return false;
    });
}

test('of many tries without waiting, exactly as many as the limit get the lock', async (t) => {
  const { start } = await programsOnNode(t);
  const tries = [start(), start(), start()].flatMap((kv) => numbers(4).map(() => kv.lock('a', { limit: 5, wait: 0 })));
  const ends = await Promise.all(tries.map((call) => call.then(({ name }) => name, String)));
  const refused = 'ClientError: the lock "a" is held by as many callers as their limits allow';
  assert.deepEqual(ends.toSorted(), [...numbers(7).map(() => refused), ...numbers(5).map(() => 'a')]);
  assert.equal(await start().count({ prefix: 'locks/' }), 5);
});

test('any holder that leaves lets the first waiter in, and loses its guard', async (t) => {
  const { start } = await programsOnNode(t);
  const [kv, other] = [start(), start()];
  const options = { limit: 2, ttl: TTL } as const;
  const first = await kv.lock('a', options);
  let leaving = await kv.lock('a', options);
  const waiters = [];
  for (const [at, client] of [other, kv, other].entries()) {
    waiters.push(client.lock('a', options));
    await untilCount(kv, 'locks/a/', at + 3);
  }
  for (const waiter of waiters) {
    await leaving.release();
    assert.equal((await failure(leaving.guard(kv.txn()).commit())).code, 'CONDITION_FAILED');
    leaving = await waiter;
  }
  assert.equal((await first.guard(kv.txn()).commit()).succeeded, true);
  await Promise.all([first.release(), leaving.release()]);
  assert.equal(await kv.count(), 0);
});

test('a lock never has more holders than the lowest limit among them', async (t) => {
  const { start } = await programsOnNode(t);
  const [kv, other] = [start(), start()];
  const limitsThatFit = async (): Promise<number[]> => {
    const fitting = [];
    for (const limit of [1, 2, 3, 9]) if (await isFree(other, { limit })) fitting.push(limit);
    return fitting;
  };
  const [first, second] = [await kv.lock('a', { limit: 3, ttl: TTL }), await kv.lock('a', { limit: 3, ttl: TTL })];
  assert.deepEqual(await limitsThatFit(), [3, 9]);
  // The entry in the index stands for the first one.
  await first.release();
  assert.deepEqual(await limitsThatFit(), [2, 3, 9]);
  let isPlainHeld = false;
  const plain = start()
    .lock('a', { ttl: TTL })
    .finally(() => (isPlainHeld = true));
  await untilCount(kv, 'lock-order/a/at/', 1);
  assert.deepEqual([await limitsThatFit(), isPlainHeld], [[], false]);
  await second.release();
  await plain;
  assert.deepEqual(await limitsThatFit(), []);
});

test('a key without a value has the limit 1, and keys of longer names do not count', async (t) => {
  const kv = (await programsOnNode(t)).start();
  for (const at of numbers(10)) await kv.set(`locks/a/${at}/of-a-longer-name`, '');
  await kv.set('locks/a/00000000000000ff', '');
  assert.equal(await isFree(kv, { limit: 5 }), false);
  const waiters = numbers(2).map(() => kv.lock('a', { limit: 5, ttl: TTL }));
  await untilCount(kv, 'locks/a/', 13);
  await kv.lock('a/b', { ttl: TTL });
  await kv.delete('locks/a/00000000000000ff');
  await Promise.all(waiters);
  assert.equal(await isFree(kv, { limit: 3 }), true);
});

test('a deleted key aborts only the signal of its own holder', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const options = { limit: 2, ttl: '3s' } as const;
  const [broken, kept] = [await kv.lock('a', options), await kv.lock('a', options)];
  const aborted = once(broken.signal, 'abort');
  const rows = await kv.list({ prefix: 'locks/a/' }).toArray();
  await kv.delete(rows.find(({ createRevision }) => createRevision === broken.token)?.key ?? assert.fail());
  await aborted;
  await kv.lock('a', options);
  assert.deepEqual([kept.signal.aborted, await isFree(kv, options)], [false, false]);
});

test('a release that fails frees its place, while the other holders of its program keep theirs', async (t) => {
  const { tap, leaving, checkOnePlaceIsFree } = await withBothPlaces(t, '3s', 2_000);
  tap.onRequest = (method) => {
    if (method !== 'KeepAliveLease') throw Object.assign(new Error('connection lost'), { code: 14 });
  };
  await failure(leaving.release());
  await checkOnePlaceIsFree();
});

test('a take whose answer is lost frees its place beside a holder of the same program', async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const tap = tappedClient(node.clientAddress ?? '', { session: false });
  const kv = tap.client;
  t.after(() => kv.close().then(() => node.close()));
  const kept = await kv.lock('a', { limit: 2, ttl: TTL });
  tap.onAnswer = (method) => {
    if (method !== 'Txn') return;
    tap.onAnswer = () => undefined;
    throw Object.assign(new Error('connection lost'), { code: 14, delivery: 'unknown' });
  };
  assert.equal((await failure(kv.lock('a', { limit: 2, ttl: TTL }))).code, 'UNAVAILABLE');
  await kv.lock('a', { limit: 2, ttl: TTL });
  assert.equal((await kept.guard(kv.txn()).commit()).succeeded, true);
});

/** The tapped client holds both places of a semaphore. It has asked for them in one turn, so they began on one lease. */
async function withBothPlaces(t: TestContext, ttl: string, timeoutMs = 10_000) {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const tap = tappedClient(node.clientAddress ?? '', { timeoutMs });
  const [kv, other, options] = [tap.client, await connect(node.clientAddress ?? ''), { limit: 2, ttl }];
  const resume = new Deferred<void>();
  t.after(() => (resume.resolve(), Promise.all([kv.close(), other.close()]).then(() => node.close())));
  const [kept, leaving] = await Promise.all([kv.lock('a', options), kv.lock('a', options)]);
  /** From now on, its calls on keys wait as in the queue of an overloaded node. Resolves when the first one does. */
  const overload = (): Promise<void> =>
    new Promise((resolve) => {
      tap.onRequest = (method) =>
        ['Txn', 'Batch', 'Set', 'Delete'].includes(method) ? (resolve(), resume.promise) : 0;
    });
  const checkOnePlaceIsFree = async (): Promise<void> => {
    await other.lock('a', options);
    assert.deepEqual([kept.signal.aborted, (await kept.guard(other.txn()).commit()).succeeded], [false, true]);
  };
  return { tap, kv, other, options, leaving, overload, checkOnePlaceIsFree };
}

test('under overload, a release frees its place, and no other', async (t) => {
  const { leaving, overload, checkOnePlaceIsFree } = await withBothPlaces(t, TTL);
  void overload();
  await leaving.release();
  await checkOnePlaceIsFree();
});

test('under overload, a cancelled waiter leaves the line, also if another one of its program stays', async (t) => {
  const { kv, other, options, leaving, overload, checkOnePlaceIsFree } = await withBothPlaces(t, '3s');
  const cancel = new AbortController();
  const cancelled = failure(kv.lock('a', { ...options, signal: cancel.signal }));
  void failure(kv.lock('a', options));
  await untilCount(other, 'locks/a/', 4);
  void overload();
  cancel.abort();
  await Promise.all([cancelled, leaving.release()]);
  await checkOnePlaceIsFree();
});

for (const code of ['CANCELLED', 'TIMEOUT']) {
  test(`under overload, a take that ends with ${code} after its turn has come frees its place`, async (t) => {
    const { kv, other, options, leaving, overload, checkOnePlaceIsFree } = await withBothPlaces(t, TTL);
    await leaving.release();
    const blocker = await other.lock('a', options);
    const cancel = new AbortController();
    const more = code === 'TIMEOUT' ? { wait: '1s' } : { signal: cancel.signal };
    const takes = numbers(2).map(() => failure(kv.lock('a', { ...options, ...more })));
    await untilCount(other, 'locks/a/', 4);
    await Promise.all([overload(), blocker.release()]);
    cancel.abort();
    assert.equal((await takes[0])?.code, code);
    await checkOnePlaceIsFree();
  });
}

test('a waiter keeps its place while a write is slow, also after the one before it has got its turn', async (t) => {
  const { tap, kv, other, options, leaving } = await withBothPlaces(t, '3s');
  const first = kv.lock('a', options);
  void failure(kv.lock('a', options));
  await untilCount(other, 'locks/a/', 4);
  const keys = async () => (await other.list({ prefix: 'locks/a/' }).toArray()).map((row) => row.createRevision);
  const waiter = Math.max(...(await keys()));
  const isStalled = new Deferred<void>();
  tap.onRequest = (method) => (method === 'Set' ? new Promise(() => isStalled.resolve()) : 0);
  void failure(kv.lock('a', options));
  await isStalled.promise;
  await Promise.all([leaving.release(), first]);
  // It expires after the half of the ttl in which a key that has left must be gone.
  await other.set('later', '', { ttl: '1700ms' });
  await untilCount(other, 'later', 0);
  assert.ok((await keys()).includes(waiter));
});

test('a plain lock waits for holders whose keys have moved to their own leases after it came', async (t) => {
  const { kv, other, options, leaving } = await withBothPlaces(t, TTL);
  const both = await Promise.all([other.lock('b', options), other.lock('b', options), leaving.release()]);
  const waiters = numbers(2).map(() => kv.lock('b', options));
  await untilCount(other, 'locks/b/', 4);
  let isPlainHeld = false;
  const plain = other.lock('b', { ttl: TTL }).finally(() => (isPlainHeld = true));
  await untilCount(other, 'locks/b/', 5);
  await Promise.all([both[0].release(), both[1].release()]);
  const holders = await Promise.all(waiters);
  for (const holder of holders) {
    assert.deepEqual([await isFree(other, { ttl: TTL }, 'b'), isPlainHeld], [false, false]);
    await holder.release();
  }
  await plain;
});

/** Resolves with the bytes of the traffic. */
async function serve({ start, traffic }: Programs, callers: number): Promise<number> {
  const clients = [start(), start(), start()];
  const bytesBefore = traffic.bytes;
  let [holders, most] = [0, 0];
  const run = async (): Promise<void> => {
    most = Math.max(most, (holders += 1));
    await new Promise(setImmediate);
    holders -= 1;
  };
  await Promise.all(clients.flatMap((kv) => numbers(callers).map(() => kv.withLock('a', run, { limit: 4, ttl: TTL }))));
  assert.deepEqual([most <= 4, await start().count()], [true, 0]);
  return traffic.bytes - bytesBefore;
}

test('ten times the callers of a semaphore cost ten times the traffic', async (t) => {
  const programs = await programsOnNode(t);
  const [few, many] = [await serve(programs, 30), await serve(programs, 300)];
  assert.ok(many < 13 * few, `${few} and ${many} bytes`);
});

test('the limit is a positive integer, and only locks have one', async (t) => {
  const kv = (await programsOnNode(t)).start();
  for (const limit of [0, 1.5, Number.POSITIVE_INFINITY]) {
    assert.equal((await failure(kv.lock('a', { limit }))).message, `limit is ${limit}; allowed: a positive integer`);
  }
  const options: LockOptions = { limit: 2 };
  assert.equal((await failure(kv.elect('a', '', options))).message, 'unknown option limit; allowed: signal, ttl, wait');
});

test("a lock's value names its process and the time of the call, and an election's does not", async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const tap = Object.assign(tappedClient(node.clientAddress ?? ''), { stoppedAtMs: 1_000 });
  const kv = tap.client;
  t.after(() => kv.close().then(() => node.close()));
  await kv.lock('a');
  await kv.elect('a', 'ann');
  const rowsOf = async (prefix: string) =>
    (await kv.list({ prefix }).toArray()).map((row) => [row.text(), row.version]);
  const value = { limit: 1, host: hostname(), pid: process.pid, askedAt: '1970-01-01T00:00:01.000Z' };
  assert.deepEqual([await rowsOf('locks/'), await rowsOf('elections/')], [[[JSON.stringify(value), 1]], [['ann', 1]]]);
});

test('stored keys with a limit still count', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const rows = JSON.parse(await readFixture('locks.json.gz')) as [string, string][];
  await kv.setMany(rows);
  assert.deepEqual(new Set(rows.map(([, value]) => processIn(value))), new Set([undefined, 'web-1 pid 4711']));
  assert.equal(await isFree(kv, { limit: 9 }, 'plain'), false);
  assert.deepEqual([await isFree(kv, {}, 'three'), await isFree(kv, { limit: 2 }, 'three')], [false, false]);
  await kv.lock('three', { limit: 9, wait: 0 });
  assert.equal(await isFree(kv, { limit: 9 }, 'three'), false);
});
