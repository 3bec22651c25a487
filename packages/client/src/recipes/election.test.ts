import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Deferred } from '../base/deferred.js';
import { failure } from '../testing/client-error.js';
import { programsOnNode, untilCount } from '../testing/programs.js';
import type { Leadership } from './election.js';

const HOUR_MS = 3_600_000;

test('leaders() reports the candidates in order, except those that gave up', async (t) => {
  const { start } = await programsOnNode(t);
  const kv = start();
  const giveUp = new AbortController();
  const calls: Promise<Leadership | undefined>[] = [];
  for (const value of ['a', 'b', 'gone', 'c']) {
    const signal = value === 'gone' ? giveUp.signal : undefined;
    calls.push((value === 'b' ? start() : kv).elect('boss', value, { signal }).catch(() => undefined));
    await untilCount(kv, 'elections/boss/', calls.length);
  }
  const leaders = kv.leaders('boss');
  const seen = [(await leaders.next()).value?.value];
  giveUp.abort();
  await calls[2];
  for (const call of calls.toSpliced(2, 1)) {
    await (await call)?.resign();
    seen.push((await leaders.next()).value?.value);
  }
  assert.deepEqual(seen, ['a', 'b', 'c', undefined]);
});

const endings: Readonly<Record<string, (leadership: Leadership) => Promise<unknown>>> = {
  returns: ({ signal }) => once(signal, 'abort'),
  'rejects with an AbortError': ({ signal }) => sleep(HOUR_MS, undefined, { signal }),
  'throws the reason': ({ signal }) => once(signal, 'abort').then(() => signal.throwIfAborted()),
};

for (const [ending, work] of Object.entries(endings)) {
  test(`withLeadership outlasts an outage and ends quietly, if the work ${ending}`, async (t) => {
    const { start } = await programsOnNode(t);
    let isCut = false;
    let refusals = 0;
    // Each outage lasts for several of the client's timeouts.
    const kv = start({ timeoutMs: 50 }, () => (isCut && ++refusals % 15 !== 0 ? true : (isCut = false)));
    isCut = true;
    const stop = new AbortController();
    const tokens: number[] = [];
    const run = (leadership: Leadership): Promise<unknown> => {
      if (tokens.push(leadership.token) === 1) isCut = true;
      else queueMicrotask(() => stop.abort(new Error('shutting down')));
      return work(leadership);
    };
    assert.equal(await kv.withLeadership('boss', run, { signal: stop.signal, ttl: 200 }), undefined);
    assert.deepEqual([tokens.length, (tokens[1] ?? 0) > (tokens[0] ?? 0)], [2, true]);
    await untilCount(start(), 'election', 0);
  });
}

test('after the signal, the leadership lasts until the work has ended; a waiting candidate ends at once', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const stop = new AbortController();
  const began = new Deferred<void>();
  const run = async (leadership: Leadership): Promise<void> => {
    began.resolve();
    await once(leadership.signal, 'abort');
    await waiting;
    assert.equal((await kv.leaders('boss').next()).value?.value, 'ann');
    await leadership.guard(kv.txn()).set('saved', 'yes').commit();
  };
  const leading = kv.withLeadership('boss', run, { signal: stop.signal, value: 'ann' });
  const waiting = kv.withLeadership('boss', () => assert.fail('never leads'), { signal: stop.signal });
  await began.promise;
  await untilCount(kv, 'elections/', 2);
  stop.abort();
  await leading;
  await kv.withLeadership('boss', () => assert.fail('never leads'), { signal: stop.signal });
  assert.deepEqual(
    (await kv.list().toArray()).map((row) => row.keyText()),
    ['saved'],
  );
});

test('a guarded write that meets the loss first leads to the next campaign', async (t) => {
  const kv = (await programsOnNode(t)).start();
  let terms = 0;
  await kv.withLeadership('boss', async (leadership) => {
    if (++terms === 1) await kv.deletePrefix('elections/');
    await leadership.guard(kv.txn()).set('term', `${terms}`).commit();
  });
  assert.equal((await kv.get('term'))?.text(), '2');
});

test('work that ends, resigns or fails ends the campaign; its own errors are never hidden', async (t) => {
  const kv = (await programsOnNode(t)).start();
  assert.equal((await failure(kv.withLeadership('boss', Object('work')))).field, 'run');
  assert.equal((await failure(kv.withLeadership('boss', () => 1, Object({ wait: 0 })))).field, 'wait');
  await kv.withLeadership('boss', () => undefined);
  await kv.withLeadership('boss', (leadership) => leadership.resign());
  const conflict = kv.withLeadership('boss', () => kv.delete('a', { ifModRevision: 1 }));
  assert.equal((await failure(conflict)).code, 'CONDITION_FAILED');
  const stop = new AbortController();
  const buggy = (): never => {
    stop.abort();
    throw new TypeError('a bug');
  };
  await assert.rejects(kv.withLeadership('boss', buggy, { signal: stop.signal }), /a bug/);
  assert.equal(await kv.count(), 0);
  const closed = failure(kv.withLeadership('boss', () => kv.close()));
  assert.equal((await closed).code, 'CANCELLED');
});

test('elect() without a value is refused, and writes nothing', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const { code, field } = await failure(kv.elect('boss', Object({}).missing));
  assert.deepEqual([code, field, await kv.count(), await kv.leases()], ['INVALID_ARGUMENT', 'value', 0, []]);
});

test('a call of the work that meets an outage before the lease does leads to the next campaign', async (t) => {
  const { start } = await programsOnNode(t);
  let refusalsLeft = 0;
  const kv = start({ session: false }, () => refusalsLeft-- > 0);
  let terms = 0;
  const run = async (): Promise<void> => {
    // The write, and the check whether this program still leads.
    if (++terms === 1) refusalsLeft = 2;
    await kv.set('term', `${terms}`);
  };
  await kv.withLeadership('boss', run, { ttl: '1h' });
  assert.equal((await kv.get('term'))?.text(), '2');
  const elsewhere = start({ timeoutMs: 10 }, () => true);
  assert.equal((await failure(kv.withLeadership('boss', () => elsewhere.get('a')))).code, 'TIMEOUT');
});
