/** A free lock is one key, and behaves as any other lock when a second caller comes. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { leaseOfCandidate } from '@kvorum/protocol/internal/recipe-keys.js';
import { startServer } from '@kvorum/server';
import { readFixture } from '@kvorum/server/internal/testing/fixtures.js';
import { Deferred } from '../base/deferred.js';
import { connect } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { untilCount } from '../testing/programs.js';
import { tappedClient } from '../testing/tapped-client.js';

const TTL = '1h';

async function setUp(t: TestContext, hasSpare: boolean) {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const tap = tappedClient(node.clientAddress ?? '', { refreshMs: 3_600_000 });
  const other = await connect(node.clientAddress ?? '');
  t.after(() => Promise.all([tap.client.close(), other.close()]).then(() => node.close()));
  tap.skipsTimers = true;
  await tap.client.withLock('warm', () => undefined, { ttl: hasSpare ? TTL : '2h' });
  tap.skipsTimers = false;
  const keys = async (): Promise<string[]> => (await other.list().toArray()).map((row) => row.keyText());
  /** Holds back the answer to the next transaction. */
  const holdAnswer = (): Record<'reached' | 'resume', Deferred<void>> => {
    const [reached, resume] = [new Deferred<void>(), new Deferred<void>()];
    tap.onAnswer = (method) => {
      if (method !== 'Txn') return undefined;
      reached.resolve();
      return resume.promise;
    };
    return { reached, resume };
  };
  return { tap, kv: tap.client, other, keys, holdAnswer };
}

for (const hasSpare of [true, false]) {
  const lease = hasSpare ? 'with a spare lease' : 'with a new lease';

  test(`a free lock is one key that names its lease, and its token grows, ${lease}`, async (t) => {
    const { kv, other, keys } = await setUp(t, hasSpare);
    let token = await other.withLock('a', (lock) => lock.token);
    for (const more of [{}, { wait: 0 }, { wait: '1m', signal: new AbortController().signal }]) {
      const lock = await kv.lock('a', { ttl: TTL, ...more });
      const [key = '', ...others] = await keys();
      assert.match(key, /^locks\/a\/[0-9a-f]{16}-0$/);
      assert.deepEqual([others, (await other.get(key))?.createRevision], [[], lock.token]);
      assert.ok((await other.leases()).some(({ id }) => id === leaseOfCandidate(key)) && lock.token > token);
      token = lock.token;
      await lock.release();
      assert.deepEqual([await keys(), lock.signal.reason.message], [[], 'this program has given up the lock']);
    }
  });

  for (const wait of [0, 50]) {
    test(`a caller is refused after a wait of ${wait} ms, and leaves no key, ${lease}`, async (t) => {
      const { kv, other, keys } = await setUp(t, hasSpare);
      await other.lock('a');
      const before = await keys();
      assert.equal(
        (await failure(kv.lock('a', { ttl: TTL, wait }))).message,
        'the lock "a" is held by another program',
      );
      await untilCount(other, '', 1);
      assert.deepEqual(await keys(), before);
    });
  }

  for (const isHeld of [true, false]) {
    const lock = isHeld ? 'a held lock' : 'a free lock';

    test(`a signal cancels the first write for ${lock}, which leaves no key, ${lease}`, async (t) => {
      const { kv, other, holdAnswer } = await setUp(t, hasSpare);
      if (isHeld) await other.lock('a');
      const [{ reached, resume }, cancel] = [holdAnswer(), new AbortController()];
      const taking = failure(kv.lock('a', { ttl: TTL, signal: cancel.signal }));
      await reached.promise;
      cancel.abort();
      assert.equal((await taking).code, 'CANCELLED');
      resume.resolve();
      await untilCount(other, '', Number(isHeld));
    });

    test(`the first caller of ${lock} stays before those who come during its first write, ${lease}`, async (t) => {
      const { kv, other, holdAnswer } = await setUp(t, hasSpare);
      const holder = isHeld ? await other.lock('a') : undefined;
      const { reached, resume } = holdAnswer();
      const order: number[] = [];
      const take = (at: number) => kv.withLock('a', () => order.push(at), { ttl: TTL });
      const calls = [take(0)];
      await reached.promise;
      calls.push(take(1), take(2));
      resume.resolve();
      if (isHeld) await untilCount(other, 'locks/a/', 4);
      await Promise.all([holder?.release(), ...calls]);
      assert.deepEqual([order, await other.count()], [[0, 1, 2], 0]);
    });
  }

  test(`a lock is free although a longer name is held, ${lease}`, async (t) => {
    const { kv, other } = await setUp(t, hasSpare);
    await other.lock('a/b');
    await kv.lock('a', { ttl: TTL, wait: 0 });
    assert.equal((await failure(other.lock('a', { wait: 0 }))).code, 'CONDITION_FAILED');
  });
}

test("other programs see the holder's waiter, also after its one key was deleted", async (t) => {
  const { tap, kv, other, keys } = await setUp(t, true);
  await kv.lock('a', { ttl: TTL });
  const [key = ''] = await keys();
  // Its program cannot notice the delete, and so cannot repair anything.
  const resume = new Deferred<void>();
  tap.onAnswer = (method) => (method === 'Set' ? resume.promise : undefined);
  const waiter = kv.lock('a', { ttl: TTL });
  await untilCount(other, 'locks/a/', 2);
  const third = other.lock('a');
  await untilCount(other, 'locks/a/', 3);
  await other.delete(key);
  // The wait of a fourth caller gives the third the time to look.
  const isOvertaken = await Promise.race([
    third.then(() => true),
    failure(other.lock('a', { wait: 100 })).then(() => false),
  ]);
  resume.resolve();
  const second = await waiter;
  await second.release();
  assert.deepEqual([isOvertaken, (await third).token > second.token], [false, true]);
});

test('a stored lock of one key still counts', async (t) => {
  const { kv, other } = await setUp(t, true);
  const all = JSON.parse(await readFixture('free-lock.json.gz')) as [string, string][];
  const rows = all.filter(([key]) => key.includes('/plain/'));
  await other.setMany(rows);
  assert.deepEqual(
    rows.map(([key]) => typeof leaseOfCandidate(key)),
    ['bigint'],
  );
  assert.equal((await failure(kv.lock('plain', { ttl: TTL, wait: 0 }))).code, 'CONDITION_FAILED');
  const waiter = kv.lock('plain', { ttl: TTL });
  await untilCount(other, 'locks/plain/', 2);
  await other.delete(rows[0]?.[0] ?? '');
  await waiter;
});
