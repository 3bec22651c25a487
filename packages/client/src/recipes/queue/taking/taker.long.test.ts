/** The calls of a worker. Unless an answer is lost, jobs start in order, and only for callers that wait. */
import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import { startServer } from '@kvorum/server';
import { Deferred } from '../../../base/deferred.js';
import type { ClientOptions } from '../../../base/options.js';
import { connect } from '../../../connect.js';
import { failure } from '../../../testing/client-error.js';
import { type Tap, tappedClient } from '../../../testing/tapped-client.js';
import type { Job } from '../running/job.js';

const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
const kv = await connect(node.clientAddress ?? '');
after(async () => {
  await kv.close();
  await node.close();
});

/** Enough for two takes: one has room for 63 jobs. */
const CALLERS = 80;
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);
const txnsOf = ({ calls }: Tap): number => calls.filter((method) => method === 'Txn').length;

/** A queue with 200 jobs, and a program. `started` has the jobs that its callers got, in that order. */
async function setUp(t: TestContext, chooser: 'worker' | 'server', name = t.name, options: ClientOptions = {}) {
  const tap = Object.assign(tappedClient(node.clientAddress ?? '', options), { avoidsClaims: chooser === 'worker' });
  t.after(() => tap.client.close());
  await kv.queue(name).addMany(numbers(200));
  const queue = tap.client.queue(name, { timeout: '1h' });
  const started: unknown[] = [];
  const takeAll = () => Promise.allSettled(numbers(CALLERS).map(async () => started.push((await queue.take())?.value)));
  return { tap, queue, started, takeAll };
}

/** A hook that runs one step for each of the first transactions. */
function inTurn(...steps: (() => unknown)[]): (method: string) => unknown {
  return (method) => (method === 'Txn' ? steps.shift()?.() : undefined);
}

for (const chooser of ['worker', 'server'] as const) {
  test(`the ${chooser} chooses: the answer to the later take comes first`, async (t) => {
    const { tap, queue, started, takeAll } = await setUp(t, chooser);
    const second = new Deferred<void>();
    tap.onAnswer = inTurn(
      () => second.promise.then(() => queue.counts()),
      () => second.resolve(),
    );
    await takeAll();
    assert.deepEqual([started, (await queue.counts()).active], [numbers(CALLERS), CALLERS]);
  });

  test(`the ${chooser} chooses: the later take reaches the server first`, async (t) => {
    const { tap, queue, started, takeAll } = await setUp(t, chooser);
    const second = new Deferred<void>();
    tap.onRequest = inTurn(() => second.promise);
    tap.onAnswer = inTurn(() => second.resolve());
    await takeAll();
    assert.deepEqual([started, (await queue.counts()).active], [numbers(CALLERS), CALLERS]);
  });

  test(`the ${chooser} chooses: a worker goes on after its later take has reached the server first`, async (t) => {
    const { tap, queue } = await setUp(t, chooser);
    const second = new Deferred<void>();
    const third = new Deferred<void>();
    const stop = new AbortController();
    const onRequest = inTurn(
      () => second.promise,
      () => undefined,
      () => third.resolve(),
    );
    const onAnswer = inTurn(() => {
      second.resolve();
      return third.promise;
    });
    // Answers come one at a time, as over a slow network, so a take is always on its way.
    let line: Promise<unknown> = Promise.resolve();
    tap.onRequest = (method) => (txnsOf(tap) > 100 ? stop.abort() : onRequest(method));
    tap.onAnswer = async (method) => {
      await onAnswer(method);
      line = line.then(() => kv.get('any'));
      await line;
    };
    let done = 0;
    await queue.work(() => ++done === 200 && stop.abort(), { concurrency: 32, signal: stop.signal });
    assert.equal(done, 200);
  });

  test(`the ${chooser} chooses: another worker gets a job of the earlier take`, async (t) => {
    const { tap, started, takeAll } = await setUp(t, chooser);
    let other: Promise<unknown> | undefined;
    tap.onRequest = (method) => method === 'Txn' && (other ??= kv.queue(t.name).take());
    await takeAll();
    assert.deepEqual(started, numbers(CALLERS + 1).slice(1));
  });

  test(`the ${chooser} chooses: the answer to the earlier take is lost: its jobs are given back, and those of the later one start`, async (t) => {
    const { tap, started, takeAll } = await setUp(t, chooser);
    const first = new Deferred<void>();
    tap.onRequest = inTurn(
      () => undefined,
      () => first.promise,
    );
    tap.onAnswer = inTurn(() => {
      first.resolve();
      throw Object.assign(new Error('lost'), { code: 3, delivery: 'unknown' });
    });
    const results = await takeAll();
    const earlier = chooser === 'worker' ? 62 : 63;
    assert.deepEqual(started, numbers(CALLERS).slice(earlier));
    assert.equal(results.filter(({ status }) => status === 'rejected').length, earlier);
    for (const free = new Set(numbers(earlier)); free.size > 0;)
      free.delete(Number((await kv.queue(t.name).take())?.value));
  });

  test(`the ${chooser} chooses: keys so long that a take has room for fewer jobs`, async (t) => {
    const { started, takeAll } = await setUp(t, chooser, chooser.charAt(0).repeat(1_000));
    await takeAll();
    assert.deepEqual(started, numbers(CALLERS));
  });

  test(`the ${chooser} chooses: a worker that is stopped during both takes runs their jobs, and takes no others`, async (t) => {
    const { tap, queue, started } = await setUp(t, chooser);
    const stop = new AbortController();
    tap.onAnswer = inTurn(() => stop.abort());
    await queue.work(({ value }) => started.push(value), { concurrency: CALLERS, signal: stop.signal });
    assert.deepEqual(
      [started, await queue.counts()],
      [numbers(CALLERS), { waiting: 120, delayed: 0, active: 0, dead: 0 }],
    );
  });

  test(`the ${chooser} chooses: a busy worker sends a take while the one before is unanswered, and never runs more than its concurrency`, async (t) => {
    const { tap, queue, started } = await setUp(t, chooser);
    const stop = new AbortController();
    const second = new Deferred<void>();
    tap.onAnswer = inTurn(
      () => second.promise,
      () => second.resolve(),
    );
    let running = 0;
    let runningMax = 0;
    const run = async ({ value }: { readonly value: unknown }): Promise<void> => {
      if (started.push(value) === 200) stop.abort();
      running += 1;
      runningMax = Math.max(runningMax, running);
      await new Promise(setImmediate);
      running -= 1;
    };
    await queue.work(run, { concurrency: 20, signal: stop.signal });
    assert.deepEqual([started, runningMax], [numbers(200), 20]);
  });

  test(`the ${chooser} chooses: jobs start in order, whichever answer to a take or a deletion is late`, async (t) => {
    for (const late of numbers(6)) {
      const { tap, queue, started } = await setUp(t, chooser, `${t.name} ${late}`);
      const stop = new AbortController();
      const roundTrips = async (): Promise<void> => {
        for (const _ of numbers(5)) await kv.get('none');
      };
      tap.onAnswer = inTurn(...numbers(late).map(() => () => undefined), roundTrips);
      await queue.work(({ value }) => started.push(value) === 200 && stop.abort(), {
        concurrency: 20,
        signal: stop.signal,
      });
      assert.deepEqual(started, numbers(200), `answer ${late}`);
    }
  });

  test(`the ${chooser} chooses: a paused queue hands out nothing, and its running jobs end`, async (t) => {
    const { tap, queue, started } = await setUp(t, chooser);
    const stop = new AbortController();
    const run = async ({ value }: Job): Promise<void> => {
      if (started.push(value) === 1) await queue.pause();
      else stop.abort();
    };
    const working = queue.work(run, { signal: stop.signal });
    while (started.length === 0 ? await kv.count() : (await queue.counts()).active > 0);
    assert.equal(await queue.take({ wait: 0 }), undefined);
    tap.calls.length = 0;
    for (const _ of numbers(10)) await kv.get('none');
    assert.deepEqual([started, txnsOf(tap)], [[0], 0]);
    await queue.resume();
    await working;
    assert.deepEqual(started, [0, 1]);
  });

  test(`the ${chooser} chooses: a take whose answer is lost costs no attempt`, async (t) => {
    const { tap, queue } = await setUp(t, chooser);
    for (const attempt of [1, 2]) {
      tap.onAnswer = inTurn(() => assert.fail(Object.assign(new Error('lost'), { code: 3, delivery: 'unknown' })));
      await failure(queue.take());
      while ((await queue.counts()).active > 0);
      const job = await queue.take();
      assert.deepEqual([job?.value, job?.attempt], [0, attempt]);
      await job?.retry();
    }
  });
}

for (const [held, done] of [
  [1, 0],
  [0, 1],
  [6, 6],
] as const) {
  test(`after another worker took ${held} jobs and finished ${done}, only one take fails`, async (t) => {
    const { tap, queue } = await setUp(t, 'worker');
    const other = kv.queue(t.name, { timeout: '1h' });
    tap.onRequest = inTurn(async () => {
      const jobs = await Promise.all(numbers(held + done).map(() => other.take()));
      await Promise.all(jobs.slice(held).map(async (job) => job?.done()));
    });
    const job = await queue.take();
    assert.deepEqual([job?.value, txnsOf(tap)], [held + done, 2]);
  });
}

for (const [concurrency, rounds] of [
  [1, 200],
  [10, 20],
] as const) {
  test(`at concurrency ${concurrency}, one call ends the last jobs and claims the next`, async (t) => {
    const { tap, queue, started } = await setUp(t, 'server');
    const stop = new AbortController();
    await queue.work(({ value }) => started.push(value) === 200 && stop.abort(), { concurrency, signal: stop.signal });
    // The last two end the last jobs, and delete their `order` key.
    assert.equal(txnsOf(tap), rounds + 2);
    assert.ok(tap.calls.length < rounds + 20, tap.calls.join());
  });
}

test('a running worker lets the server choose as soon as it can', async (t) => {
  const { tap, queue, started } = await setUp(t, 'worker');
  const stop = new AbortController();
  const working = queue.work(({ value }) => started.push(value), { concurrency: 20, signal: stop.signal });
  while ((await queue.counts()).waiting > 0);
  tap.avoidsClaims = false;
  let added = 200;
  while (!tap.calls.includes('WaitUnclaimed')) await queue.add(added++);
  await queue.add(added);
  while (started.length <= added) await queue.counts();
  stop.abort();
  await working;
  assert.deepEqual(started, numbers(added + 1));
});

test('asking an empty queue writes nothing', async (t) => {
  const { tap } = await setUp(t, 'server');
  assert.equal(await tap.client.queue('empty').take({ wait: 0 }), undefined);
  const [server] = tap.client.stats().servers;
  assert.deepEqual(
    [tap.calls.filter((method) => method !== 'GetServers'), server?.reads, server?.writes],
    [['Batch'], 2, 0],
  );
});

for (const hook of ['onRequest', 'onAnswer'] as const) {
  test(`done() is repeated after a failure in ${hook}, and its job does not run again`, async (t) => {
    // Without a session, the client itself does not repeat a write.
    const { tap, queue } = await setUp(t, 'server', t.name, { session: false });
    const job = await queue.take();
    tap[hook] = inTurn(() => assert.fail(Object.assign(new Error('lost'), { code: 14, delivery: 'unknown' })));
    await job?.done();
    assert.deepEqual(await queue.counts(), { waiting: 199, delayed: 0, active: 0, dead: 0 });
  });
}

test('signal and timeoutMs end the wait for a node that hangs', async (t) => {
  const { tap, queue } = await setUp(t, 'server');
  const [a, b, c, d] = await Promise.all(numbers(4).map(() => queue.take()));
  const hang = new Deferred<void>();
  tap.onRequest = () => hang.promise;
  const [timeoutMs, signal] = [20, AbortSignal.timeout(20)];
  const calls = [
    queue.take({ timeoutMs }),
    a?.done({ timeoutMs }),
    b?.bury('no', { timeoutMs }),
    c?.retry({ signal }),
    d?.postpone('1h', { signal }),
  ];
  const codes = await Promise.all(calls.map(async (call) => (await failure(Promise.resolve(call))).code));
  hang.resolve();
  assert.deepEqual(codes, ['TIMEOUT', 'TIMEOUT', 'TIMEOUT', 'CANCELLED', 'CANCELLED']);
  while ((await queue.counts()).active > 0);
});
