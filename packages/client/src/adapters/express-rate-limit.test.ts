/** The store behind the real middleware. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import express from 'express';
import { type Options, rateLimit } from 'express-rate-limit';
import { failure } from '../testing/client-error.js';
import { programsOnNode, untilCount } from '../testing/programs.js';
import { memoryNode } from '../testing/suite-node.js';
import { KvorumRateLimitStore } from './express-rate-limit.js';

const HOUR_MS = 3_600_000;

/** A web server with these limiters. Resolves with a function that gives the status and the headers of the limit. */
async function serve(t: TestContext, ...limiters: Partial<Options>[]): Promise<(path?: string) => Promise<string>> {
  const complaints = t.mock.method(console, 'error');
  const app = express();
  for (const options of limiters) app.use(rateLimit({ standardHeaders: true, keyGenerator: () => 'ann', ...options }));
  app.use((request, response) => void response.sendStatus(request.path === '/' ? 200 : 404));
  const server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  const address = server.address();
  assert.ok(typeof address === 'object' && address !== null);
  return async (path = '/') => {
    const response = await fetch(`http://127.0.0.1:${address.port}${path}`);
    await response.text();
    assert.equal(complaints.mock.callCount(), 0, 'the middleware logs what is wrong with a store');
    const hours = Math.round(Number(response.headers.get('ratelimit-reset')) / 3_600);
    return `${response.status}, ${response.headers.get('ratelimit-remaining')} left for ${hours} h`;
  };
}

test('two servers share a limit, also in a burst', async (t) => {
  const { start } = await programsOnNode(t);
  const store = new KvorumRateLimitStore(start());
  const one = await serve(t, { windowMs: HOUR_MS, limit: 3, store });
  const other = await serve(t, { windowMs: HOUR_MS, limit: 3, store: new KvorumRateLimitStore(start()) });
  const answers = await Promise.all([one, other, one, other, one, other].map((ask) => ask()));
  const refused = '429, 0 left for 1 h';
  const passed = [0, 1, 2].map((left) => `200, ${left} left for 1 h`);
  assert.deepEqual(answers.toSorted(), [...passed, refused, refused, refused]);
  assert.deepEqual([(await store.get('ann'))?.totalHits, await store.get('bob')], [6, undefined]);
  await store.resetKey('ann');
  assert.equal(await other(), '200, 2 left for 1 h');
});

test('limiters with different windows count apart, and a window ends', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const [brief, daily] = [new KvorumRateLimitStore(kv), new KvorumRateLimitStore(kv)];
  const ask = await serve(
    t,
    { windowMs: 50, limit: 1, store: brief },
    { windowMs: 24 * HOUR_MS, limit: 5, store: daily },
  );
  assert.equal(await ask(), '200, 4 left for 24 h');
  await untilCount(kv, 'rate-limit/50-1/', 0);
  await brief.resetAll();
  assert.equal(await ask(), '200, 3 left for 24 h');
  await daily.resetAll();
  assert.equal(await daily.get('ann'), undefined);
});

test('skipped requests are taken back, but never below zero', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const store = new KvorumRateLimitStore(kv, { prefix: 'login/' });
  const ask = await serve(t, { windowMs: HOUR_MS, limit: 1, skipSuccessfulRequests: true, store });
  assert.equal(await ask(), '200, 0 left for 1 h');
  while ((await store.get('ann'))?.totalHits !== 0) await new Promise(setImmediate);
  await Promise.all([store.decrement('ann'), store.decrement('bob')]);
  assert.deepEqual([await ask('/wrong'), await ask()], ['404, 0 left for 1 h', '429, 0 left for 1 h']);
  assert.deepEqual(
    await kv
      .list()
      .map((row) => row.keyText())
      .toArray(),
    ['login/3600000/ann'],
  );
});

test('a store needs exactly one window, and leaves open a client that it was given', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const store = new KvorumRateLimitStore(kv);
  assert.equal((await failure(store.increment('ann'))).field, 'store');
  store.init({ windowMs: 1_000 });
  assert.throws(() => store.init({ windowMs: 2_000 }), /create a KvorumRateLimitStore for each limiter/);
  await assert.rejects(store.increment('ann'), /create a KvorumRateLimitStore for each limiter/);
  await store.shutdown();
  assert.equal(await kv.count(), 0);
});

test('it refuses a cache, which would evict its counters', async (t) => {
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('pages', { maxBytes: '1MiB', whenFull: 'evict' });
  const store = new KvorumRateLimitStore(node.keyspace('pages'));
  store.init({ windowMs: 60_000 });
  await assert.rejects(store.increment('ann'), { code: 'INVALID_ARGUMENT', message: /pages is a cache/ });
});

test('the key depends on the limit and the window, but not on the order of the limiters', async (t) => {
  const kv = (await programsOnNode(t)).start();
  const warnings = t.mock.method(process, 'emitWarning', () => undefined);
  const [five, hundred] = [5, 100].map((limit) => ({ windowMs: 1_000, limit }));
  for (const [prefix, limiters, key] of [
    [undefined, [five], 'rate-limit/1000-5/ann'],
    [undefined, [hundred, hundred], 'rate-limit/1000-100/ann'],
    [undefined, [{ windowMs: 1_000, limit: () => 5 }], 'rate-limit/1000/ann'],
    [undefined, [five, hundred], 'rate-limit/1000/ann'],
    ['login/', [five], 'login/1000/ann'],
    [undefined, [five, { windowMs: HOUR_MS, limit: 2, passOnStoreError: true }], 'rate-limit/3600000/ann'],
  ] as const) {
    for (const inOrder of [limiters, limiters.toReversed()]) {
      const store = new KvorumRateLimitStore(kv, { prefix });
      for (const limiter of inOrder) store.init(limiter ?? assert.fail());
      const increment = t.mock.method(kv, 'increment');
      await store.increment('ann');
      assert.equal(increment.mock.calls[0]?.arguments[0], key);
      increment.mock.restore();
    }
  }
  assert.equal(warnings.mock.callCount(), 2);
});
