/** Leases against scripted servers, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { Client } from '../client.js';
import { createClient } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { type Fate, FakeCluster } from '../testing/fake-cluster.js';
import type { Lease } from './leases.js';

const addresses = ['a:1', 'b:1', 'c:1'];

interface Rig {
  readonly cluster: FakeCluster;
  readonly client: Client;
  /** The lease calls since `seen` was last called, with their times. */
  readonly seen: () => string[];
  /** How each call ends. */
  fate: (address: string, method: string) => Fate;
}

async function start(): Promise<Rig> {
  const cluster = new FakeCluster(addresses);
  const { clock } = cluster;
  let chance = 0.5;
  // Leases need different ids.
  const random = { next: () => (chance = (chance + 0.618_034) % 1) };
  const client = createClient(addresses, {}, { ...cluster.deps, random });
  await clock.advance(10);
  const calls: { readonly atMs: number; readonly what: string }[] = [];
  let sinceMs = clock.nowMs();
  const rig: Rig = {
    cluster,
    client,
    seen() {
      const reported = calls.splice(0).map(({ atMs, what }) => `${Math.round(atMs - sinceMs)} ${what}`);
      sinceMs = clock.nowMs();
      return reported;
    },
    fate: () => 'ok',
  };
  cluster.fate = ({ address, method }) => {
    if (!method.endsWith('Lease') && method !== 'Batch') return 'ok';
    calls.push({ atMs: clock.nowMs(), what: `${address} ${method}` });
    return rig.fate(address, method);
  };
  return rig;
}

test('a lease is renewed every third of its ttl, until it is revoked', async () => {
  const { cluster, client, seen } = await start();
  const { clock, store } = cluster;
  const lease = await clock.until(client.lease({ ttl: '9s' }));
  assert.deepEqual([[...store.leases], lease.ttlMs, seen()], [[[lease.id, 9_000]], 9_000, ['1 a:1 GrantLease']]);
  await clock.advance(9_000);
  // Counted from when the previous keep-alive was sent. Its answer came a millisecond later.
  assert.deepEqual(seen(), ['2999 a:1 KeepAliveLease', '5999 a:1 KeepAliveLease', '8999 a:1 KeepAliveLease']);
  assert.equal(lease.signal.aborted, false);
  const timers = clock.timers;
  await clock.until(lease.revoke());
  assert.deepEqual([lease.signal.aborted, store.leases.size, seen()], [true, 0, ['0 a:1 RevokeLease']]);
  assert.ok(clock.timers < timers);
  await clock.until(lease.revoke());
  await clock.advance(60_000);
  assert.deepEqual(seen(), ['0 a:1 RevokeLease']);
  await clock.until(client.close());
});

test('if no server answers, the signal aborts a tenth of the ttl before the servers end the lease', async () => {
  const errors = [new KvorumError('INTERNAL', 'a bug'), new KvorumError('INVALID_ARGUMENT', 'not repeated')];
  for (const fate of ['silent', 'lost', 'notSent', ...errors] satisfies Fate[]) {
    for (const ttlMs of [100, 1_000, 10_000]) {
      const rig = await start();
      const { clock } = rig.cluster;
      const sentMs = clock.nowMs();
      const lease = await clock.until(rig.client.lease({ ttl: ttlMs }));
      rig.fate = () => fate;
      await clock.advance(sentMs + ttlMs * 0.9 - 2 - clock.nowMs());
      assert.equal(lease.signal.aborted, false);
      await clock.advance(4);
      assert.equal(lease.signal.aborted, true);
      assert.match(String(lease.signal.reason), /ClientError/);
      assert.doesNotMatch(String(lease.signal.reason), /suspended/, 'the lease has not expired yet');
      rig.seen();
      await clock.advance(ttlMs);
      assert.ok(!rig.seen().some((call) => call.endsWith('KeepAliveLease')), 'nobody renews a lease that is lost');
      await clock.until(rig.client.close());
    }
  }
});

test('a lease that ran out in an outage is revoked after its whole ttl, as soon as a server answers', async () => {
  for (const [outageMs, earliestMs, latestMs] of [
    [9_100, 10_000, 10_010],
    [60_000, 60_000, 62_000],
  ] as const) {
    const rig = await start();
    const { clock, store } = rig.cluster;
    const sentMs = clock.nowMs();
    const lease = await clock.until(rig.client.lease({ ttl: '10s' }));
    rig.fate = () => (clock.nowMs() < sentMs + outageMs ? 'lost' : 'ok');
    await clock.advance(sentMs + earliestMs - 1 - clock.nowMs());
    assert.deepEqual([lease.signal.aborted, store.leases.size], [true, 1]);
    await clock.advance(latestMs - earliestMs);
    assert.equal(store.leases.size, 0);
    rig.seen();
    await clock.advance(60_000);
    assert.deepEqual(rig.seen(), []);
    await clock.until(rig.client.close());
  }
});

test('close() does not wait until a lease that ran out is revoked', async () => {
  for (const afterMs of [9_500, 11_000]) {
    const rig = await start();
    const { clock } = rig.cluster;
    await clock.until(rig.client.lease({ ttl: '10s' }));
    rig.fate = () => 'silent';
    await clock.advance(afterMs);
    const closingMs = clock.nowMs();
    await clock.until(rig.client.close());
    assert.equal(clock.nowMs(), closingMs);
    rig.seen();
    await clock.advance(60_000);
    assert.deepEqual([rig.seen(), clock.timers], [[], 0]);
  }
});

test('a lease survives the loss of the leader: the keep-alive reaches the next one in time, even for short leases', async () => {
  for (const ttl of ['1s', '10s']) {
    for (const lost of ['silent', 'lost', 'answerLost'] satisfies Fate[]) {
      const rig = await start();
      const { clock } = rig.cluster;
      const lease = await clock.until(rig.client.lease({ ttl }));
      rig.fate = (address) => (address === 'a:1' ? lost : 'ok');
      rig.cluster.leader = 'b:1';
      rig.cluster.term = 2;
      await clock.advance(lease.ttlMs * 5);
      assert.equal(lease.signal.aborted, false, `${ttl}, ${lost}`);
      assert.ok(rig.seen().some((call) => call.endsWith('b:1 KeepAliveLease')));
      await clock.until(rig.client.close());
    }
  }
});

/** From now on, each keep-alive takes this long. A node says so if the attempt was too short for that. */
function slowDown({ cluster }: Rig, takesMs: number): void {
  const { clock } = cluster;
  const open = cluster.open.bind(cluster);
  const pause = (ms: number) => new Promise<void>((resolve) => void clock.schedule(ms, resolve));
  const tooShort = Object.assign(new Error('deadline exceeded'), { code: 4, delivery: 'answered' });
  cluster.open = (address) => {
    const channel = open(address);
    const unary: typeof channel.unary = async (path, request, options) => {
      if (path !== kvMethods.keepAliveLease.path) return channel.unary(path, request, options);
      const limitMs = (options.timeoutMs ?? 0) - (options.answerMarginMs ?? 0);
      await pause(Math.min(takesMs, limitMs));
      if (takesMs > limitMs) throw tooShort;
      return channel.unary(path, request, options);
    };
    return { ...channel, unary };
  };
}

test('a keep-alive that a node calls too short gets twice the time, and counts from when that was sent', async () => {
  const rig = await start();
  const { cluster } = rig;
  const { clock } = cluster;
  slowDown(rig, 1_600);
  const client = createClient(addresses, {}, cluster.deps);
  const lease = await clock.until(client.lease({ ttl: '6s' }));
  await clock.advance(60_000);
  assert.equal(lease.signal.aborted, false);
  let answeredMs = 0;
  rig.fate = () => {
    if (answeredMs > 0) return 'silent';
    answeredMs = clock.nowMs();
    return 'ok';
  };
  await clock.until(new Promise((resolve) => lease.signal.addEventListener('abort', resolve)));
  assert.ok(Math.abs(clock.nowMs() - (answeredMs - 1_600 + 5_400)) <= 2, `${clock.nowMs() - answeredMs}`);
});

test('after the machine was suspended, lost leases are reported and others renewed at once', async () => {
  for (const [awayMs, isLost] of [
    [5_000, false],
    [8_500, true],
    [86_400_000, true],
    // The clock was set back, which must have no effect.
    [-86_400_000, false],
  ] as const) {
    const cluster = new FakeCluster(addresses);
    const { clock } = cluster;
    let wallMs = 1_000_000_000;
    const counting = {
      nowMs: () => clock.nowMs(),
      wallMs: () => wallMs + clock.nowMs(),
      schedule: (delayMs: number, run: () => void) => clock.schedule(delayMs, run),
    };
    const client = createClient(addresses, {}, { ...cluster.deps, clock: counting });
    const lease = await clock.until(client.lease({ ttl: '10s' }));
    await clock.advance(1_000);
    wallMs += awayMs;
    await clock.advance(300);
    assert.equal(lease.signal.aborted, isLost, `${awayMs} ms`);
    // After a pause that is shorter than the lease, a keep-alive is sent at once.
    const calls = cluster.seen('KeepAliveLease').length;
    assert.equal(calls, awayMs === 5_000 ? 1 : 0, `${awayMs} ms`);
    await clock.advance(20_000);
    assert.equal(lease.signal.aborted, isLost);
    await clock.until(client.close());
    assert.equal(clock.timers, 0);
  }
});

test('a lease that expired in a suspension is reported as expired, whichever timer notices it', async () => {
  for (const fate of ['ok', 'silent', 'lost'] satisfies Fate[]) {
    for (let afterMs = 0; afterMs < 890; afterMs += 20) {
      const cluster = new FakeCluster(addresses);
      const { clock } = cluster;
      let awayMs = 0;
      const jumping = { nowMs: () => clock.nowMs() + awayMs, schedule: clock.schedule.bind(clock) };
      const client = createClient(addresses, {}, { ...cluster.deps, clock: jumping });
      const lease = await clock.until(client.lease({ ttl: '1s' }));
      cluster.fate = () => fate;
      await clock.advance(afterMs);
      awayMs = 1_000;
      await clock.advance(1_000);
      assert.equal(lease.signal.reason?.code, 'LEASE_NOT_FOUND', `${fate}, suspended after ${afterMs} ms`);
      await clock.until(client.close());
    }
  }
});

test('a lease that the servers have ended is lost at once', async () => {
  const { cluster, client } = await start();
  const { clock, store } = cluster;
  const lease = await clock.until(client.lease({ ttl: '9s' }));
  store.leases.clear();
  await clock.advance(3_001);
  assert.equal(lease.signal.reason.code, 'LEASE_NOT_FOUND');
  await clock.until(client.close());
});

test('a lost answer does not create a second lease, and an id that is taken is replaced', async () => {
  const rig = await start();
  const { clock, store } = rig.cluster;
  let isFirst = true;
  rig.fate = () => {
    if (!isFirst) return 'ok';
    isFirst = false;
    return 'answerLost';
  };
  const lease = await clock.until(rig.client.lease({ ttl: '9s' }));
  assert.deepEqual([[...store.leases.keys()], rig.seen().length], [[lease.id], 2]);
  await clock.until(lease.revoke());
  rig.seen();
  isFirst = true;
  rig.fate = () => {
    if (!isFirst) return 'ok';
    isFirst = false;
    return new KvorumError('LEASE_EXISTS', 'taken', { mayHaveHappened: false });
  };
  const other = await clock.until(rig.client.lease({ ttl: '9s' }));
  assert.deepEqual([[...store.leases.keys()], rig.seen().length], [[other.id], 2]);
  await clock.until(rig.client.close());
});

test('the ttl of a slowly created lease counts from the attempt that was answered', async () => {
  const rig = await start();
  const { clock, store } = rig.cluster;
  const fromMs = clock.nowMs();
  rig.fate = () => (clock.nowMs() < fromMs + 5_000 ? 'lost' : 'ok');
  const lease = await clock.until(rig.client.lease({ ttl: '1s' }));
  assert.ok(clock.nowMs() >= fromMs + 5_000);
  await clock.advance(3_000);
  assert.deepEqual([lease.signal.aborted, [...store.leases.keys()]], [false, [lease.id]]);
  await clock.until(rig.client.close());
});

test('a lease that is gone ends alone, although its keep-alive shares a message', async () => {
  const { cluster, client, seen } = await start();
  const leases = await cluster.clock.until(Promise.all([1, 2, 3].map(() => client.lease({ ttl: '9s' }))));
  cluster.store.leases.delete(leases[1]?.id ?? 0n);
  seen();
  await cluster.clock.advance(6_010);
  assert.deepEqual(seen(), ['2999 a:1 Batch', '5999 a:1 Batch']);
  assert.deepEqual(
    leases.map(({ signal }) => signal.reason?.code),
    [undefined, 'LEASE_NOT_FOUND', undefined],
  );
  await cluster.clock.until(client.close());
});

test('a short lease leaves a silent server in time, although a long one is due with it', async () => {
  const rig = await start();
  const { clock } = rig.cluster;
  const grant = (ttl: string) => clock.until(Promise.all([1, 2].map(() => rig.client.lease({ ttl }))));
  // Both are due 30 s after the start of the clock.
  await grant(`${3 * (30_000 - clock.nowMs())}ms`);
  await clock.advance(29_700 - clock.nowMs());
  const short = await grant('900ms');
  rig.seen();
  rig.fate = (address) => (address === 'a:1' ? 'silent' : 'ok');
  await clock.advance(2_000);
  assert.deepEqual(
    short.map(({ signal }) => signal.aborted),
    [false, false],
  );
  await clock.until(rig.client.close());
});

test('leases that were granted at different times share their timers and messages', async () => {
  const { cluster, client, seen } = await start();
  const { clock } = cluster;
  const before = clock.timers;
  const leases: Lease[] = [];
  for (let at = 0; at < 1_000; at += 1) {
    leases.push(await clock.until(client.lease({ ttl: '9s' })));
    await clock.advance(2);
  }
  seen();
  await clock.advance(9_000);
  const messages = seen();
  assert.ok(messages.length <= 33 && clock.timers <= before + 14, `${messages}; ${clock.timers} timers`);
  assert.ok(leases.every(({ signal }) => !signal.aborted));
  await clock.until(client.close());
  assert.ok(leases.every(({ signal }) => signal.aborted));
  assert.equal(leases[0]?.signal.reason.message, 'the client is closed');
  assert.equal(clock.timers, 0);
});

test('an invalid ttl is refused, and so is a lease after close()', async () => {
  const { cluster, client } = await start();
  for (const ttl of [99, 0.5, '', '10 parsecs', '101y', '36600d', Number.NaN]) {
    const { code, field, message } = await failure(client.lease({ ttl }));
    assert.deepEqual([code, field], ['INVALID_ARGUMENT', 'ttl']);
    assert.match(message, /allowed: 100 ms to 100 years, in milliseconds or like '30s'/);
  }
  await cluster.clock.until(client.close());
  assert.equal((await failure(client.lease({ ttl: '9s' }))).code, 'CANCELLED');
  assert.equal(cluster.seen(kvMethods.grantLease.path.split('/').at(-1) ?? '').length, 0);
});
