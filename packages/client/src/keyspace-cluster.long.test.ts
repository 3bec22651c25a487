/** A client of keyspaces on real nodes: recipes and adapters while replicas move, stalls, and reused names. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { KvorumRateLimitStore } from './adapters/express-rate-limit.js';
import { kvorumStore } from './adapters/express-session.js';
import { KeyvKvorum } from './adapters/keyv.js';
import kvorumDriver from './adapters/unstorage.js';
import type { ClientDeps } from './base/deps.js';
import type { ClientOptions } from './base/options.js';
import type { Client } from './client.js';
import type { Kv } from './kv-interface.js';
import { failure } from './testing/client-error.js';
import { realCluster } from './testing/real-cluster.js';

const PATIENCE_MS = 60_000;

/** A cluster with the keyspace `app` on one node. */
async function setUp(t: TestContext, size = 3) {
  const { cluster, nodeOf, connectTo } = await realCluster(t, size, { heartbeatMs: 40, electionTimeoutMs: 300 });
  const { shards } = await nodeOf(1).cluster.keyspaces.create('app', { replicas: 1 });
  const holder = shards[0]?.leader ?? assert.fail('no leader');
  const other = (holder % size) + 1;
  /** @param isBehindProxy whether the client can reach only the node without a replica */
  const clientOf = (isBehindProxy: boolean, more: ClientOptions = {}): Client => {
    const seed = nodeOf(other).clientAddress ?? '';
    const open = (deps: ClientDeps, address: string) => {
      if (!isBehindProxy || address === seed) return deps.connections.open(address);
      const refused = Object.assign(new Error('refused'), { code: 14, delivery: 'not_sent' });
      const refuse = (): never => {
        throw refused;
      };
      return { unary: () => Promise.reject(refused), stream: refuse, close: () => Promise.resolve() };
    };
    const options = { timeoutMs: PATIENCE_MS, refreshMs: 200, ...more };
    return connectTo(seed, options, (deps) => ({ connections: { open: (address) => open(deps, address) } }));
  };
  return { cluster, nodeOf, holder, other, connectTo, clientOf, keyspaces: nodeOf(other).cluster.keyspaces };
}

/** Uses each recipe and adapter once. */
async function useAll(kv: Kv, round: number): Promise<void> {
  await kv.withLock('lock', (lock) => lock.guard(kv.txn()).increment('locked').commit(), { ttl: PATIENCE_MS });
  await (await kv.elect('election', 'me', { ttl: PATIENCE_MS })).resign();
  await kv.queue('jobs').add(round);
  const job = await kv.queue('jobs').take();
  assert.equal(job?.value, round);
  await job.done();
  assert.equal((await kv.rateLimit('limit', { limit: 1e6, per: '1h' })).remaining, 1e6 - round);
  const config = await kv.config('config/', { round: 0 });
  await config.set('round', round);
  assert.equal(config.values.round, round);
  config.close();
  const keyv = new KeyvKvorum(kv);
  await keyv.set('a', String(round));
  assert.equal(await keyv.get('a'), String(round));
  const driver = kvorumDriver({ kv, base: 'unstorage' });
  await driver.setItem('a', String(round));
  assert.equal(await driver.getItem('a'), String(round));
  const limiter = new KvorumRateLimitStore(kv);
  limiter.init({ windowMs: 3_600_000 });
  assert.equal((await limiter.increment('ann')).totalHits, round);
  const sessions = kvorumStore({ Store: class {} }, kv);
  await sessions.set('ann', { cookie: {} });
  assert.deepEqual(await sessions.get('ann'), { cookie: {} });
  assert.equal((await kv.list({ prefix: 'locked' }).toArray())[0]?.text(), String(round));
}

test('recipes, adapters and watches work while the replica moves, directly and through a node without one', async (t) => {
  const { nodeOf, holder, other, clientOf } = await setUp(t, 4);
  const direct = clientOf(false);
  let [isMoving, rounds] = [true, 0];
  const run = async (kv: Kv): Promise<void> => {
    const held = await kv.lock('held', { ttl: PATIENCE_MS });
    const watch = kv.watch({ key: 'locked' });
    await watch.started();
    const events = watch.events();
    for (let round = 1, isLast = false; !isLast; round += 1) {
      isLast = !isMoving;
      await useAll(kv, round);
      assert.equal((await events.next()).value?.kv?.text(), String(round));
      rounds += 1;
      assert.equal((await failure(kv.lock('held', { wait: 50 }))).code, 'CONDITION_FAILED');
    }
    assert.equal(held.signal.aborted, false);
  };
  const move = async (): Promise<number> => {
    await waitFor(() => (rounds >= 4 ? true : undefined), 'the first rounds', { timeoutMs: PATIENCE_MS });
    await nodeOf(other).cluster.setWantedVoters(3);
    await nodeOf(other).cluster.demote(holder, PATIENCE_MS);
    const holds = (id: number): boolean =>
      nodeOf(id)
        .status()
        .shards.some(({ keyspace }) => keyspace === 'app');
    await waitFor(() => (holds(holder) ? undefined : true), 'the end of the move', { timeoutMs: PATIENCE_MS });
    return [1, 2, 3, 4].find(holds) ?? assert.fail('no replica');
  };
  const [next] = await Promise.all([
    move().finally(() => {
      isMoving = false;
    }),
    run(direct.keyspace('app').prefix('direct/')),
    run(clientOf(true).keyspace('app').prefix('proxy/')),
  ]);
  const writes = (): number =>
    direct.stats().servers.find(({ address }) => address === nodeOf(next).clientAddress)?.writes ?? 0;
  const before = writes();
  for (const untilMs = Date.now() + PATIENCE_MS; writes() === before;) {
    assert.ok(Date.now() < untilMs, 'the client follows the replica');
    await direct.keyspace('app').set('a', '1');
  }
  assert.equal(await direct.count(), 0);
});

test('a drop ends what is open, and the same Kv works when the name is in use again', async (t) => {
  const { clientOf, keyspaces } = await setUp(t);
  const ended = /^(KEYSPACE_NOT_FOUND|HISTORY_CHANGED)$/;
  const users = await Promise.all(
    [false, true].map(async (isBehindProxy) => {
      const kv = clientOf(isBehindProxy).keyspace('app');
      const lock = await kv.lock(`lock-${isBehindProxy}`, { ttl: PATIENCE_MS });
      const watch = kv.watch({ key: 'quiet' });
      await watch.started();
      const waiting = [watch.next(), kv.lock(`lock-${isBehindProxy}`), kv.queue('jobs').take()].map(failure);
      return { kv, lock, waiting, lost: once(lock.signal, 'abort') };
    }),
  );
  await keyspaces.drop('app');
  for (const { kv, lock, waiting, lost } of users) {
    for (const call of [kv.get('a'), kv.set('a', '1'), kv.count(), kv.lease({ ttl: '1s' }), kv.list().toArray()].map(
      failure,
    )) {
      const { code, message } = await call;
      assert.equal(code, 'KEYSPACE_NOT_FOUND');
      assert.match(message, /kvorum keyspace create app/);
    }
    for (const { code } of await Promise.all(waiting)) assert.match(code, ended);
    await lost;
    assert.match(lock.signal.reason.code, ended);
  }
  await keyspaces.create('app', { replicas: 1 });
  for (const [at, { kv }] of users.entries()) await useAll(kv.prefix(`${at}/`), 1);
});

test('a write that is delayed past a drop and a create is not acknowledged', async (t) => {
  const { nodeOf, other, keyspaces, connectTo } = await setUp(t);
  const seed = nodeOf(other).clientAddress ?? '';
  for (const session of [true, false]) {
    const options = { session, timeoutMs: PATIENCE_MS, refreshMs: 3_600_000 };
    let delay: Promise<unknown> = Promise.resolve();
    const open = (deps: ClientDeps, address: string) => {
      const channel = deps.connections.open(address);
      const unary: typeof channel.unary = (...args) => delay.then(() => channel.unary(...args));
      return { unary, stream: channel.stream.bind(channel), close: () => channel.close() };
    };
    const client = connectTo(seed, options, (deps) => ({ connections: { open: (address) => open(deps, address) } }));
    const app = client.keyspace('app');
    await app.set('a', 'old');
    delay = keyspaces.drop('app').then(() => keyspaces.create('app', { replicas: 1 }));
    assert.equal((await failure(app.set('late', '1'))).code, 'HISTORY_CHANGED');
    await app.set('a', 'new');
    assert.deepEqual((await app.list().toArray()).map(String), ['a=new']);
    await client.close();
  }
});

test('calls of a keyspace without a majority fill a connection, and other keyspaces still answer first', async (t) => {
  const { cluster, nodeOf, clientOf, other, keyspaces } = await setUp(t);
  const { shards } = await keyspaces.create('stalled', { replicas: 2 });
  const victim = shards[0]?.replicas.find((id) => id !== other) ?? assert.fail('no replica');
  await nodeOf(other).cluster.keyspaces.create('healthy');
  // No attempt ends just because the machine is slow.
  const client = clientOf(true, { attemptTimeoutMs: PATIENCE_MS / 2 });
  const stalled = client.keyspace('stalled');
  await Promise.all([stalled.set('a', '1'), client.keyspace('healthy').set('a', '1')]);
  await cluster.stop(victim);
  await Promise.all([client.set('a', '1'), client.keyspace('healthy').set('a', '1')]);
  const before = client.stats().retries;
  const calls = Array.from({ length: 300 }, () => [stalled.txn().set('a', '2').commit(), stalled.lease({ ttl: '1m' })]);
  const settled = Promise.allSettled(calls.flat());
  await new Promise(setImmediate);
  await Promise.all([client.get('a'), client.keyspace('healthy').get('a')]);
  assert.equal(client.stats().retries, before, 'no stalled call had to make room');
  await stalled.close();
  assert.ok((await settled).every(({ status }) => status === 'rejected'));
});
