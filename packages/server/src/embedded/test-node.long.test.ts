import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { type TestNode, testNode } from './test-node.js';

async function start(t: TestContext): Promise<TestNode> {
  const kv = await testNode();
  t.after(() => kv.close());
  return kv;
}

test('a key lives exactly as long as its ttl, for get, count and watches', async (t) => {
  const kv = await start(t);
  const events: string[] = [];
  const watch = kv.watch({ key: 'a' });
  const watched = (async () => {
    for await (const event of watch.events()) events.push(`${event.type} ${event.expired}`);
  })();
  await watch.started();
  await kv.set('a', '1', { ttl: '30d' });
  await kv.advance(30 * 86_400_000 - 1);
  assert.deepEqual([(await kv.get('a'))?.ttlMs, await kv.count(), events], [1, 1, ['put false']]);
  await kv.advance(1);
  assert.deepEqual(events, ['put false', 'delete true']);
  assert.deepEqual([await kv.get('a'), await kv.count()], [undefined, 0]);
  await watch.close();
  await watched;
});

test('more keys than one check expires are all gone', async (t) => {
  const kv = await start(t);
  await Promise.all(Array.from({ length: 2_100 }, (_, at) => kv.set(`k/${at}`, '', { ttl: 2 })));
  await kv.advance(2);
  assert.equal(await kv.count(), 0);
});

test('a rate limit begins again after its period', async (t) => {
  const kv = await start(t);
  const isAllowed = async () => (await kv.rateLimit('login', { limit: 1, per: '1m' })).allowed;
  const answers = [await isAllowed(), await isAllowed()];
  for (const duration of ['59s', '1s']) {
    await kv.advance(duration);
    answers.push(await isAllowed());
  }
  assert.deepEqual(answers, [true, false, false, true]);
});

test('one advance runs a delayed job and all its retries', async (t) => {
  const kv = await start(t);
  const queue = kv.queue<string>('q', { attempts: 3 });
  const attempts: number[] = [];
  const stop = new AbortController();
  const fail = ({ attempt }: { readonly attempt: number }): never => {
    attempts.push(attempt);
    throw new Error('no');
  };
  const worked = queue.work(fail, { signal: stop.signal, onError: () => undefined });
  await queue.add('a', { delay: '1h' });
  await kv.advance('59m');
  assert.deepEqual(attempts, []);
  await kv.advance('1d');
  assert.deepEqual(attempts, [1, 2, 3]);
  assert.equal((await queue.deadLetters()).length, 1);
  stop.abort();
  await worked;
});

test('with waitForJobs, attempts that await real I/O take none of the time, also under fake timers', async (t) => {
  const kv = await start(t);
  t.mock.timers.enable();
  await kv.cluster.keyspaces.create('own', { shards: 2 });
  const queue = kv.keyspace('own').queue('q');
  const errors: string[] = [];
  const run = async ({ attempt }: { readonly attempt: number }): Promise<number> => {
    for (let reads = 0; reads < 20; reads += 1) await readFile(new URL(import.meta.url));
    if (attempt < 3) throw new Error('no');
    return attempt;
  };
  void queue.work(run, { timeLimit: 100, keep: '1h', onError: (error) => errors.push(String(error)) });
  const id = await queue.add(1);
  await kv.advance('3s', { waitForJobs: '1m' });
  assert.deepEqual([errors, await queue.get(id)], [['Error: no', 'Error: no'], undefined]);
  assert.equal(await queue.result(id), 3);
});

test('waitForJobs names a job that does not end, and passes those that are overdue or have crashed', async (t) => {
  const kv = await start(t);
  const program = kv.prefix('app/');
  const queue = program.queue('emails', { attempts: 1 });
  void queue.work(() => new Promise(() => undefined), { timeLimit: '1s', onError: () => undefined });
  for (const [id, end] of [
    ['a', () => kv.advance('1s')],
    ['b', () => program.close()],
  ] as const) {
    await queue.add(1, { id });
    const message = new RegExp(`job ${id} of the queue emails is still running`);
    await assert.rejects(kv.advance('1h', { waitForJobs: 5 }), { code: 'TIMEOUT', message });
    await end();
    await kv.advance(1, { waitForJobs: true });
  }
  for (const options of [{ waitForJobs: 'long' }, { jobs: true }])
    await assert.rejects(kv.advance(0, options as never), { code: 'INVALID_ARGUMENT' });
});

test('progress shows its latest value while the time stands still', async (t) => {
  const kv = await start(t);
  const id = await kv.queue('q').add(1);
  const job = await kv.queue('q').take();
  for (const percent of [10, 50, 90]) await job?.progress(percent);
  await kv.advance(0);
  assert.equal((await kv.queue('q').get(id))?.progress, 90);
});

test('a job can move the time itself', async (t) => {
  const kv = await start(t);
  const queue = kv.queue('q');
  const stop = new AbortController();
  const lost: boolean[] = [];
  const run = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    await kv.advance('1h');
    lost.push(signal.aborted);
    stop.abort();
  };
  await queue.add(1, { delay: '1s' });
  await Promise.all([queue.work(run, { signal: stop.signal }), kv.advance('1m')]);
  assert.deepEqual([lost, await queue.take({ wait: 0 })], [[false], undefined]);
});

test('a wait ends when its time is over', async (t) => {
  const kv = await start(t);
  await kv.lock('a');
  let code: unknown;
  kv.lock('a', { wait: '5s' }).catch((error: { readonly code: string }) => (code = error.code));
  await kv.advance(4_999);
  assert.equal(code, undefined);
  await kv.advance(1);
  assert.equal(code, 'CONDITION_FAILED');
});

test('a hundred years end no lock, lease, job or place in line, and renew none', async (t) => {
  const kv = await start(t);
  const [lock, lease] = [await kv.lock('a', { ttl: 100 }), await kv.lease({ ttl: 100 })];
  const next = kv.lock('a');
  await kv.queue('q').add(1);
  const job = await kv.queue('q').take();
  await kv.set('kept', '', { lease });
  for (let at = 1; at <= 50; at += 1) await kv.set(`k/${at}`, '', { ttl: `${at}h` });
  await kv.advance('36500d');
  assert.deepEqual([lock.signal.aborted, lease.signal.aborted, job?.signal.aborted], [false, false, false]);
  assert.ok((await kv.leases()).every(({ ttlMs, remainingMs }) => remainingMs === ttlMs));
  assert.deepEqual([await kv.count({ prefix: 'k/' }), await kv.count({ prefix: 'kept' })], [0, 1]);
  await job?.done();
  await lock.release();
  assert.ok((await next).token > lock.token);
});

test('the lock of a closed view expires after its ttl, while shorter leases stay', async (t) => {
  const kv = await start(t);
  const [first, second] = [kv.prefix('app/'), kv.prefix('app/')];
  const lease = await kv.lease({ ttl: '3s' });
  await first.lock('a', { ttl: '1m' });
  let isOwner = false;
  void second.lock('a').then(() => (isOwner = true));
  await kv.advance('1h');
  await first.close();
  await kv.advance(59_999);
  assert.equal(isOwner, false);
  await kv.advance(1);
  assert.deepEqual([isOwner, lease.signal.aborted], [true, false]);
});

test('nodes have their own keys and time, and calls of advance add up', async (t) => {
  const nodes = await Promise.all(Array.from({ length: 20 }, () => start(t)));
  const left = nodes.map(async (kv, at) => {
    await kv.set('a', '', { ttl: 100, ifAbsent: true });
    await Promise.all([kv.advance(at), kv.advance(at)]);
    return (await kv.get('a'))?.ttlMs;
  });
  assert.deepEqual(
    await Promise.all(left),
    nodes.map((_, at) => 100 - 2 * at),
  );
});

test('advance refuses wrong durations, and a closed node', async (t) => {
  const kv = await start(t);
  for (const duration of [Number.NaN, 'soon', '36600d'])
    await assert.rejects(kv.advance(duration), { code: 'INVALID_ARGUMENT', field: 'duration' });
  const closed = { code: 'CANCELLED', message: 'close() was called on this test node' };
  await Promise.all([assert.rejects(kv.advance('1s'), closed), kv.close()]);
  await assert.rejects(kv.advance(0), closed);
});

test('it needs no file, port or timer, works under fake timers, and lets the process end unclosed', async () => {
  const program = `
    import { createHook } from 'node:async_hooks';
    import { mock } from 'node:test';
    import { testNode } from ${JSON.stringify(new URL('./test-node.js', import.meta.url))};
    mock.timers.enable();
    await new Promise((resolve) => process.nextTick(resolve));
    const kinds = new Set();
    createHook({ init: (_, kind) => kinds.add(kind) }).enable();
    const kv = await testNode();
    await kv.lock('a');
    await kv.set('b', '', { ttl: '1m' });
    await kv.advance('2h');
    const used = [...kinds].filter((kind) => /FS|FILE|TCP|UDP|PIPE|WORKER|PROCESS|ADDR|Timeout/.test(kind));
    console.log(JSON.stringify([await kv.count({ prefix: 'b' }), used]));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  assert.equal(stdout, '[0,[]]\n');
});
