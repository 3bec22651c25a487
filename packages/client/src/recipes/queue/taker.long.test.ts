/** Two takes in flight: unless an answer is lost, jobs start in order, and only for callers that wait. */
import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import { startNode } from '@kvorum/server';
import { connect } from '../../connect.js';
import { Deferred } from '../../kv/key-list.js';
import { tappedClient } from '../../testing/tapped-client.js';

const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
const kv = await connect(node.clientAddress ?? '');
after(async () => {
  await kv.close();
  await node.close();
});

/** Enough for two takes: one has room for 63 jobs. */
const CALLERS = 80;
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);

/** A queue with 200 jobs, and a program. `started` has the jobs that its callers got, in that order. */
async function setUp(t: TestContext, name = t.name) {
  const tap = tappedClient(node.clientAddress ?? '');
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

test('the answer to the later take comes first', async (t) => {
  const { tap, queue, started, takeAll } = await setUp(t);
  const second = new Deferred<void>();
  tap.onAnswer = inTurn(
    () => second.promise.then(() => queue.counts()),
    () => second.resolve(),
  );
  await takeAll();
  assert.deepEqual([started, (await queue.counts()).active], [numbers(CALLERS), CALLERS]);
});

test('the later take reaches the server first', async (t) => {
  const { tap, queue, started, takeAll } = await setUp(t);
  const second = new Deferred<void>();
  tap.onRequest = inTurn(() => second.promise);
  tap.onAnswer = inTurn(() => second.resolve());
  await takeAll();
  assert.deepEqual([started, (await queue.counts()).active], [numbers(CALLERS), CALLERS]);
});

test('another worker gets a job of the earlier take', async (t) => {
  const { tap, started, takeAll } = await setUp(t);
  let other: Promise<unknown> | undefined;
  tap.onRequest = (method) => method === 'Txn' && (other ??= kv.queue(t.name).take());
  await takeAll();
  assert.deepEqual(started, numbers(CALLERS + 1).slice(1));
});

test('the answer to the earlier take is lost: its jobs are given back, and those of the later one start', async (t) => {
  const { tap, started, takeAll } = await setUp(t);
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
  const earlier = 63;
  assert.deepEqual(started, numbers(CALLERS).slice(earlier));
  assert.equal(results.filter(({ status }) => status === 'rejected').length, earlier);
  for (const free = new Set(numbers(earlier)); free.size > 0; )
    free.delete(Number((await kv.queue(t.name).take())?.value));
});

test('keys so long that a take has room for fewer jobs', async (t) => {
  const { started, takeAll } = await setUp(t, 'n'.repeat(1_000));
  await takeAll();
  assert.deepEqual(started, numbers(CALLERS));
});

test('a worker that is stopped during both takes runs their jobs, and takes no others', async (t) => {
  const { tap, queue, started } = await setUp(t);
  const stop = new AbortController();
  tap.onAnswer = inTurn(() => stop.abort());
  await queue.work(({ value }) => started.push(value), { concurrency: CALLERS, signal: stop.signal });
  assert.deepEqual(
    [started, await queue.counts()],
    [numbers(CALLERS), { waiting: 120, delayed: 0, active: 0, dead: 0 }],
  );
});

test('a busy worker sends a take while the one before is unanswered, and never runs more than its concurrency', async (t) => {
  const { tap, queue, started } = await setUp(t);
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

test('jobs start in order, whichever answer to a take or a deletion is late', async (t) => {
  for (const late of numbers(6)) {
    const { tap, queue, started } = await setUp(t, `${t.name} ${late}`);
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

for (const [held, done] of [
  [1, 0],
  [0, 1],
  [6, 6],
] as const) {
  test(`after another worker took ${held} jobs and finished ${done}, only one take fails`, async (t) => {
    const { tap, queue } = await setUp(t);
    const other = kv.queue(t.name, { timeout: '1h' });
    tap.onRequest = inTurn(async () => {
      const jobs = await Promise.all(numbers(held + done).map(() => other.take()));
      await Promise.all(jobs.slice(held).map(async (job) => job?.done()));
    });
    const job = await queue.take();
    assert.deepEqual([job?.value, tap.calls.filter((method) => method === 'Txn').length], [held + done, 2]);
  });
}
