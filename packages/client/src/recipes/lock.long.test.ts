/** Locks with many waiters, with waiters that leave, and beside keys of earlier clients. */
import assert from 'node:assert/strict';
import { once, setMaxListeners } from 'node:events';
import { test } from 'node:test';
import type { Client } from '../client.js';
import { failure } from '../testing/client-error.js';
import { type Programs, programsOnNode, untilCount } from '../testing/programs.js';

const TTL = '1h';
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);

/** Queues the waiters behind a holder, lets every third give up, and serves the others. Resolves with the bytes. */
async function serveLine(
  { start, traffic }: Programs,
  programs: number,
  waiters: number,
  isTogether = false,
): Promise<number> {
  const name = `${programs}-${waiters}`;
  const kv = start();
  const clients = numbers(programs).map(() => start());
  const holder = await kv.lock(name, { ttl: TTL });
  const giveUps = clients.map(() => new AbortController());
  setMaxListeners(0, ...giveUps.map(({ signal }) => signal));
  const served: { at: number; token: number }[] = [];
  const leasesBefore = new Set((await kv.leases()).map(({ id }) => id));
  const bytesBefore = traffic.bytes;
  let holders = 0;
  const calls = numbers(waiters).map((at) => {
    const run = async ({ token }: { token: number }): Promise<void> => {
      assert.equal(++holders, 1);
      served.push({ at, token });
      await new Promise(setImmediate);
      holders -= 1;
    };
    const client = clients[at % programs] ?? assert.fail();
    if (at % 3 === 1) return failure(client.withLock(name, run, { ttl: TTL, signal: giveUps[at % programs]?.signal }));
    return client.withLock(name, run, { ttl: TTL });
  });
  await untilCount(kv, `locks/${name}/`, waiters + 1);
  // If all programs give up together, one race decides whether the others look once or twice, and so the bytes vary.
  if (isTogether) for (const giveUp of giveUps) giveUp.abort();
  for (const [program, giveUp] of giveUps.entries()) {
    giveUp.abort();
    await Promise.all(calls.filter((_, at) => at % 3 === 1 && at % programs === program));
  }
  await holder.release();
  await Promise.all(calls);
  const bytes = traffic.bytes - bytesBefore;
  assert.equal(served.length, numbers(waiters).filter((at) => at % 3 !== 1).length);
  assert.ok(served.every(({ token }, place) => token > (served[place - 1]?.token ?? 0)));
  const inPrograms = served.map(({ at }) => at).toSorted((a, b) => (a % programs) - (b % programs));
  assert.deepEqual(
    inPrograms,
    inPrograms.toSorted((a, b) => (a % programs) - (b % programs) || a - b),
    'the calls of one program keep their order',
  );
  // The holder had found the lock free, so its lease is a spare one now.
  const leases = (await kv.leases()).filter(({ id }) => !leasesBefore.has(id));
  assert.deepEqual([await kv.count(), leases], [0, []]);
  return bytes;
}

for (const [spread, programsFor] of [
  ['in one program', () => 1],
  ['in seven programs', () => 7],
  ['each in its own program', (waiters: number) => waiters],
] as const) {
  test(`ten times the waiters cost ten times the traffic, ${spread}`, async (t) => {
    const programs = await programsOnNode(t);
    const few = await serveLine(programs, programsFor(30), 30);
    const many = await serveLine(programs, programsFor(300), 300);
    assert.ok(many < 13 * few, `${few} and ${many} bytes`);
  });
}

test('the others keep their order if the waiters of many programs give up together', async (t) => {
  assert.ok((await serveLine(await programsOnNode(t), 300, 300, true)) > 0);
});

test('waiters of one program share one lease', async (t) => {
  const kv = (await programsOnNode(t)).start();
  await kv.lock('a', { ttl: TTL });
  for (const _ of numbers(2_500)) kv.lock('a', { ttl: TTL }).catch(() => undefined);
  await untilCount(kv, 'locks/a/', 2_501);
  assert.deepEqual([(await kv.leases()).length, await kv.count({ prefix: 'lock-order/' })], [1, 1]);
});

/** A candidate as earlier clients write it, without an entry in the index. */
async function earlierCandidate(kv: Client, name: string): Promise<() => Promise<void>> {
  const lease = await kv.lease({ ttl: TTL });
  await kv.set(`locks/${name}/${lease.id.toString(16).padStart(16, '0')}`, '', { lease });
  return () => lease.revoke();
}

// Beside the keys of longer names, a lock never counts as free.
for (const [seed, longerNames] of [
  [1, 20],
  [2, 20],
  [3, 0],
  [4, 0],
] as const) {
  test(`the oldest key holds the lock, whoever comes, leaves or is an earlier client (seed ${seed})`, async (t) => {
    const { start } = await programsOnNode(t);
    const kv = start();
    const clients = [start(), start(), start()];
    let state = seed;
    const below = (bound: number): number => {
      state = (state * 48_271) % 2_147_483_647;
      return state % bound;
    };
    for (const at of numbers(longerNames)) await kv.set(`locks/a/${at}/of-a-longer-name`, '');
    const line: { leave: () => Promise<unknown>; held?: Promise<unknown>; isHeld: () => boolean }[] = [];
    for (const _ of numbers(150)) {
      if (line.length > 0 && below(9) < (longerNames > 0 ? 4 : 5))
        await line.splice(below(2) * below(line.length), 1)[0]?.leave();
      else if (below(4) === 0) line.push({ leave: await earlierCandidate(kv, 'a'), isHeld: () => false });
      else {
        const giveUp = new AbortController();
        let isHeld = false;
        const held = (clients[below(3)] ?? kv).lock('a', { ttl: TTL, signal: giveUp.signal });
        const ended = held.then(
          (lock) => {
            isHeld = true;
            return lock;
          },
          () => undefined,
        );
        const leave = async (): Promise<void> => {
          giveUp.abort();
          await (await ended)?.release();
        };
        line.push({ leave, held, isHeld: () => isHeld });
      }
      await untilCount(kv, 'locks/a/', longerNames + line.length);
      await line[0]?.held;
      assert.ok(line.slice(1).every(({ isHeld }) => !isHeld()));
    }
  });
}

test('of many simultaneous tries without waiting, exactly one gets the lock', async (t) => {
  const { start } = await programsOnNode(t);
  const tries = numbers(20).flatMap(() => {
    const kv = start();
    return [kv.lock('a', { wait: 0 }), kv.lock('a', { wait: 0 })];
  });
  const ends = await Promise.all(tries.map((call) => call.then(({ name }) => name, String)));
  const refused = 'ClientError: the lock "a" is held by';
  assert.deepEqual(ends.toSorted(), [
    ...numbers(38).map(() => `${refused} another program`),
    `${refused} this program`,
    'a',
  ]);
  assert.equal(await start().count({ prefix: 'locks/' }), 1);
});

test('deleting the key of the holder breaks the lock, and the waiters keep their order', async (t) => {
  const { start } = await programsOnNode(t);
  const [kv, other] = [start(), start()];
  const breakLock = async (token: number): Promise<void> => {
    const rows = await kv.list({ prefix: 'locks/a/' }).toArray();
    await kv.delete(rows.find(({ createRevision }) => createRevision === token)?.key ?? assert.fail());
  };
  const first = await kv.lock('a', { ttl: TTL });
  const second = kv.lock('a', { ttl: TTL });
  await untilCount(kv, 'locks/a/', 2);
  let isThirdHeld = false;
  const third = other.lock('a', { ttl: TTL }).finally(() => (isThirdHeld = true));
  await untilCount(kv, 'locks/a/', 3);
  await breakLock(first.token);
  const { token } = await second;
  assert.deepEqual([first.signal.aborted, isThirdHeld], [true, false]);
  await first.release();
  assert.equal((await second).signal.aborted, false);
  await breakLock(token);
  assert.ok((await third).token > token);
});

test('a release that fails does not keep the lock, and the waiters of its program go on', async (t) => {
  const { start } = await programsOnNode(t);
  let isCut = false;
  const [kv, other] = [start({ session: false }, () => isCut), start()];
  const holder = await kv.lock('a', { ttl: TTL });
  const foreign = other.withLock('a', () => 'foreign', { ttl: TTL });
  await untilCount(other, 'locks/a/', 2);
  const own = kv.withLock('a', () => 'own', { ttl: TTL });
  await untilCount(other, 'locks/a/', 3);
  isCut = true;
  assert.equal((await failure(holder.release())).code, 'UNAVAILABLE');
  isCut = false;
  assert.deepEqual(await Promise.all([foreign, own]), ['foreign', 'own']);
  assert.equal(await other.count(), 0);
});

test('a call that fails beside a holder of the same program leaves it the lock', async (t) => {
  const { start } = await programsOnNode(t);
  let isCut = false;
  const kv = start({ session: false }, () => isCut);
  const holder = await kv.lock('a', { ttl: TTL });
  isCut = true;
  assert.equal((await failure(kv.lock('a', { ttl: TTL }))).code, 'UNAVAILABLE');
  isCut = false;
  assert.equal((await failure(kv.elect('a', 'x'.repeat(2_000_000)))).code, 'REQUEST_TOO_LARGE');
  assert.equal((await failure(start().lock('a', { wait: 0 }))).code, 'CONDITION_FAILED');
  await holder.guard(kv.txn()).commit();
  await holder.release();
  assert.equal(await start().count(), 0);
});

test('when the shared lease runs out, the holder learns it and the waiters queue again in order', async (t) => {
  const { start } = await programsOnNode(t);
  let isCut = false;
  const kv = start({}, () => isCut);
  const holder = await kv.lock('a', { ttl: '1s' });
  const order: number[] = [];
  const calls = numbers(5).map((at) => kv.withLock('a', () => order.push(at), { ttl: '1s' }));
  await untilCount(kv, 'locks/a/', 6);
  isCut = true;
  await once(holder.signal, 'abort');
  isCut = false;
  await Promise.all(calls);
  assert.deepEqual(order, numbers(5));
});

test('a second release does not touch the next holder', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const [first, next] = [kv.lock('a'), kv.lock('a')];
  await (await first).release();
  const second = await next;
  await (await first).release();
  assert.equal((await second.guard(kv.txn()).commit()).succeeded, true);
  assert.equal((await failure((await first).guard(kv.txn()).commit())).code, 'CONDITION_FAILED');
});
