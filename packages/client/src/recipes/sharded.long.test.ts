/** Recipes in a sharded keyspace. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { connect } from '../connect.js';
import type { Kv } from '../kv-interface.js';
import { failure } from '../testing/client-error.js';
import { untilCount } from '../testing/programs.js';
import { memoryNode, shardedKeyspace } from '../testing/suite-node.js';

const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);

/** Two programs: one in the node's process, and a client. */
async function setUp(t: TestContext) {
  const node = await memoryNode(t);
  const kv = await shardedKeyspace(node);
  const client = await connect(node.clientAddress ?? '');
  t.after(() => client.close());
  return { node, kv, other: client.keyspace('sharded') };
}

function keysOf(kv: Kv, prefix = ''): Promise<string[]> {
  return kv
    .list({ prefix })
    .map((row) => row.keyText())
    .toArray();
}

const places = [
  ['', 'a', '{a}'],
  ['', 'a/b%ü', '{a/b%ü}'],
  ['', 'x/{t/u}/y', 'x/{t/u}/y'],
  ['shop/', 'b', '{b}'],
  ['{shop}/', 'c', 'c'],
  ['{shop}/', '{}/d}', '{}/d}'],
] as const;

test('locks and elections have the tag of their name, serve in order, and leave no keys', async (t) => {
  const programs = await setUp(t);
  for (const [prefix, name, stored] of places) {
    const [kv, other] = [programs.kv.prefix(prefix), programs.other.prefix(prefix)];
    const first = await kv.lock(name);
    const served = [{ at: -1, token: first.token }];
    const waiting: Promise<unknown>[] = [];
    for (const at of numbers(4)) {
      waiting.push((at % 2 === 0 ? other : kv).withLock(name, ({ token }) => served.push({ at, token })));
      await untilCount(kv, `locks/${stored}/`, at + 2);
    }
    assert.equal((await failure(other.lock(name, { wait: 0, ttl: '1m' }))).code, 'CONDITION_FAILED');
    await first.release();
    await Promise.all(waiting);
    assert.deepEqual(
      served.map(({ at }) => at),
      [-1, 0, 1, 2, 3],
    );
    assert.ok(served.every(({ token }, place) => token > (served[place - 1]?.token ?? 0)));
    const leaders = other.leaders(name);
    assert.equal((await leaders.next()).value, undefined);
    const leadership = await kv.elect(name, 'me');
    assert.deepEqual((await leaders.next()).value, { value: 'me', token: leadership.token });
    await leaders.return(undefined);
    await leadership.resign();
    await untilCount(programs.kv, '', 0);
  }
});

test('a lock guards the keys with its tag, and no others', async (t) => {
  const { kv } = await setUp(t);
  const lock = await kv.lock('a');
  await lock.guard(kv.txn()).set('{a}report', '1').commit();
  assert.equal((await failure(lock.guard(kv.txn()).set('report', '1').commit())).code, 'CROSS_SLOT');
  await lock.release();
  assert.equal((await failure(lock.guard(kv.txn()).set('{a}report', '2').commit())).code, 'CONDITION_FAILED');
  assert.deepEqual(await keysOf(kv), ['{a}report']);
});

test('braces that are no tag are refused, but only with shards, and not by rate limits', async (t) => {
  const { node, kv } = await setUp(t);
  const names = ['{}', 'a}', '{a', '{}{a}'].map((name) => ['', name, 'name'] as const);
  for (const [prefix, name, field] of [...names, ['{x/', 'a', 'prefix'], ['{}/', '{a}', 'prefix']] as const) {
    const view = kv.prefix(prefix);
    const queue = view.queue(name);
    const calls = [view.lock(name), view.leaders(name).next(), queue.add(1), queue.take(), queue.counts()];
    for (const error of await Promise.all(calls.map((call) => failure(call)))) {
      assert.deepEqual([error.code, error.field], ['INVALID_ARGUMENT', field], prefix + name);
    }
    const ask = async (): Promise<boolean> => (await view.rateLimit(name, { limit: 1, per: '1h' })).allowed;
    assert.deepEqual([await ask(), await ask()], [true, false]);
    await node.prefix(prefix).withLock(name, () => undefined);
  }
});

test('a queue runs many jobs once each, with ranges, ids, delays and dead letters', async (t) => {
  const programs = await setUp(t);
  for (const [prefix, name, stored] of places) {
    const kv = programs.kv.prefix(prefix);
    const queue = kv.queue<number>(name, { attempts: 1 });
    await Promise.all([queue.add(0), queue.addMany(numbers(100).slice(1), { id: String })]);
    await queue.add(1, { id: '1' });
    await queue.add(-1, { id: 'late', delay: '1h' });
    assert.equal(await kv.count({ prefix: `queues/${stored}/jobs/` }), 101);
    const first = (await queue.take()) ?? assert.fail();
    assert.deepEqual(await queue.counts(), { waiting: 99, delayed: 1, active: 1, dead: 0 });
    await first.bury('no');
    await (await queue.deadLetters())[0]?.retry();
    assert.equal(await queue.remove('late'), true);
    const done: number[] = [];
    const stop = new AbortController();
    const worker = programs.other.prefix(prefix).queue<number>(name);
    const errors: unknown[] = [];
    const options = { concurrency: 30, signal: stop.signal, onError: (error: unknown) => errors.push(error) };
    const working = worker.work(({ value }) => done.push(value) === 101 && stop.abort(), options);
    await untilCount(kv, `queues/${stored}/jobs/`, 0);
    await queue.add(100);
    await working;
    assert.deepEqual([done, errors], [numbers(101), []]);
    await untilCount(programs.kv, '', 0);
  }
});

test('a worker finds a job behind hundreds of delayed ones', async (t) => {
  const { kv } = await setUp(t);
  const queue = kv.queue<number>('q');
  await queue.addMany(numbers(300), { delay: '1h' });
  assert.equal(await queue.take({ wait: 0 }), undefined);
  await queue.add(-1);
  assert.equal((await queue.take({ wait: 0 }))?.value, -1);
});

test('each period of a rate limit has one key, and lets exactly its limit pass', async (t) => {
  const { kv, other } = await setUp(t);
  for (const per of ['1h', '1d']) {
    const calls = numbers(40).map((at) => (at % 2 === 0 ? kv : other).rateLimit('ann', { limit: 7, per }));
    assert.equal((await Promise.all(calls)).filter(({ allowed }) => allowed).length, 7);
  }
  assert.deepEqual(await keysOf(kv), ['limit-periods/3600000/ann', 'limit-periods/86400000/ann']);
});

test('settings need a tag, and the advice works', async (t) => {
  const { kv } = await setUp(t);
  const { code, message } = await failure(kv.config('shop/', { max: 1 }));
  assert.equal(code, 'CROSS_SLOT');
  assert.match(message, /use "\{shop\}\/" instead of "shop\/"$/);
  for (const config of [await kv.config('{shop}/', { max: 1 }), await kv.prefix('{app}').config('shop/', { max: 1 })]) {
    await config.set('max', 2);
    assert.equal(config.values.max, 2);
    config.close();
  }
});

test('recipes follow a keyspace that is created again as the other kind', async (t) => {
  const { node, kv, other } = await setUp(t);
  const queue = other.queue<number>('q');
  await queue.counts();
  for (const [options, stored] of [
    [{}, 'q'],
    [{ shards: 2 }, '{q}'],
  ] as const) {
    await node.cluster.keyspaces.drop('sharded');
    await node.cluster.keyspaces.create('sharded', options);
    await queue.add(1);
    assert.equal(await kv.count({ prefix: `queues/${stored}/jobs/` }), 1);
    await (await queue.take())?.done();
    await other.withLock('q', async () => assert.equal(await kv.count({ prefix: `locks/${stored}/` }), 1));
  }
});

test('a lock refuses to guard a transaction of another keyspace', async (t) => {
  const { node, kv, other } = await setUp(t);
  const lock = await kv.lock('a');
  assert.throws(() => lock.guard(node.txn()), { code: 'INVALID_ARGUMENT', message: /take it in "default"$/ });
  assert.equal((await lock.guard(other.txn()).set('{a}', '1').commit()).succeeded, true);
});

test('a rate limit counts the first call after its keyspace was created again as the other kind', async (t) => {
  const { node, kv, other } = await setUp(t);
  // A new name each time: with a known window, the first call is a write, which fails with HISTORY_CHANGED.
  for (const [name, options] of Object.entries({ a: {}, b: { shards: 2 } })) {
    const ask = async (program: Kv) => (await program.rateLimit(name, { limit: 2, per: '1h' })).allowed;
    await other.leases();
    await node.cluster.keyspaces.drop('sharded');
    await node.cluster.keyspaces.create('sharded', options);
    assert.deepEqual([await ask(other), await ask(kv), await ask(kv)], [true, true, false]);
  }
});

test('settings report that their keyspace was dropped, and that they need a tag in the next one', async (t) => {
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('app');
  const kv = node.keyspace('app');
  const reports = new EventEmitter();
  const config = await kv.config('shop/', { max: 1 }, { onInvalid: (message) => reports.emit('report', message) });
  t.after(() => config.close());
  const [[dropped]] = await Promise.all([once(reports, 'report'), node.cluster.keyspaces.drop('app')]);
  assert.match(String(dropped), /^the settings below "shop\/" keep their last values: .*keyspace create app/);
  const [[untagged]] = await Promise.all([
    once(reports, 'report'),
    node.cluster.keyspaces.create('app', { shards: 2 }),
  ]);
  assert.match(String(untagged), /use "\{shop\}\/" instead of "shop\/"$/);
  assert.equal((await failure(config.set('max', 2))).code, 'CROSS_SLOT');
  assert.equal(await kv.count(), 0);
});
