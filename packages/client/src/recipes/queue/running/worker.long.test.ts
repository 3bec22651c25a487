/** What counts against a job, and what stops a worker. In virtual time. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { WORKER_LEASE_BITS } from '@kvorum/protocol/internal/recipe-keys.js';
import { Deferred } from '../../../base/deferred.js';
import { failure } from '../../../testing/client-error.js';
import { never, numbers, setUp } from '../../../testing/queue-workers.js';
import type { Job } from './job.js';
import { testAllJobsFail } from '../../../testing/failing-jobs.js';

const afterAbort = (errorOf: (signal: AbortSignal) => unknown) => async (signal: AbortSignal) => {
  await once(signal, 'abort');
  throw errorOf(signal);
};

for (const [name, run, counted] of [
  ['an AbortError', (signal: AbortSignal) => sleep(3_600_000, 0, { signal }), 0],
  ['the reason', afterAbort(({ reason }) => reason), 0],
  ['a wrapped reason', afterAbort(({ reason }) => new Error('no upload', { cause: reason })), 0],
  ['another error', afterAbort(() => new Error('no')), 1],
] as const) {
  test(`a job that ends with ${name} when its worker stops loses ${counted} attempts`, async (t) => {
    const { node, queue, errors, start } = await setUp(t, { backoff: 0, attempts: 9 });
    await queue.add(0);
    for (const round of [1, 2, 3]) {
      const worker = start((): unknown => run(worker.stop.signal));
      await node.advance(0);
      worker.stop.abort('deployment');
      await worker.working;
      const job = await queue.take({ wait: 0 });
      assert.deepEqual([job?.attempt, errors.length], [round * (1 + counted), round * counted]);
      await job?.retry();
    }
  });
}

test('a postponed job keeps its id and place, and starts again with its attempts', async (t) => {
  const { node, queue, keys } = await setUp(t, { attempts: 2 });
  await queue.add(0, { id: 'first' });
  for (const delay of [-5, 0, 999.5, '1s']) {
    await (await queue.take())?.retry({ delay: -1 });
    await (await queue.take())?.postpone(delay);
    assert.equal((await queue.counts()).delayed, Number(delay) <= 0 ? 0 : 1);
    await node.advance('1s');
  }
  await queue.add(1);
  const job = await queue.take();
  assert.deepEqual([job?.id, job?.attempt], ['first', 1]);
  await job?.done();
  await (await queue.take())?.done();
  assert.deepEqual(await keys(), []);
});

test('an overdue attempt fails, its worker goes on, and its late result is refused', async (t) => {
  const { node, queue, runs, errors, start, dead } = await setUp(t, { attempts: 2, backoff: '1h' });
  await queue.addMany([0, 1], { id: String });
  const jobs: Job<number>[] = [];
  const late = new Deferred<void>();
  start((job) => jobs.push(job) && job.value === 0 && late.promise, { timeLimit: '1m' });
  await node.advance('59s');
  assert.deepEqual([runs, jobs[0]?.signal.aborted], [['0#1'], false]);
  await node.advance('1s');
  assert.deepEqual([runs, errors], [['0#1', '1#1'], ['ClientError: job 0 ran longer than its timeLimit of 60000 ms']]);
  assert.equal((await failure(Promise.resolve(jobs[0]?.done()))).code, 'CONDITION_FAILED');
  await node.advance('2h');
  late.reject(new Error('too late'));
  assert.deepEqual(
    [await dead(), errors.length, jobs.map(({ signal }) => signal.reason.code)],
    [[0], 2, ['TIMEOUT', 'CANCELLED', 'TIMEOUT']],
  );
});

test('the attempts and backoff of a job replace those of the queue, and end with the job', async (t) => {
  const { node, queue, runs, start, keys, dead } = await setUp(t, { attempts: 2, backoff: '1h' });
  await queue.add(0, { attempts: 1 });
  await queue.add(1, { attempts: 3, backoff: '1s' });
  await queue.add(2);
  const worker = start(() => assert.fail('no'));
  await node.advance('2s');
  assert.deepEqual(
    [runs, await dead()],
    [
      ['0#1', '1#1', '2#1', '1#2', '1#3'],
      [0, 1],
    ],
  );
  worker.stop.abort();
  for (const letter of await queue.deadLetters()) await letter.retry();
  await queue.addMany(numbers(200), { attempts: 7, id: String });
  start(() => undefined, { concurrency: 200 });
  await node.advance('1h');
  assert.deepEqual(await keys(), []);
});

test('in a full keyspace, failed jobs wait for their backoff, and count each attempt', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('full', { shards: 1, maxBytes: '1MiB' });
  const kv = node.keyspace('full');
  const queue = kv.queue<number>('q', { backoff: '10s' });
  await queue.addMany(numbers(4));
  for (let bytes = 1 << 19, key = 0; bytes > 0; key += 1)
    await kv.set(String(key), 'x'.repeat(bytes)).catch(() => (bytes >>= 1));
  const errors: unknown[] = [];
  const onError = (error: unknown): unknown => errors.push(Number((error as Error).message));
  // One job goes on, because the last of a claim may use the quota's reserve.
  const run = ({ value, attempt }: Job<number>) => (value === 0 ? never() : assert.ok(attempt > 2, String(attempt)));
  void queue.work(run, { concurrency: 4, onError });
  for (const attempt of [1, 2]) {
    await node.advance('9s');
    assert.deepEqual([errors.splice(0), (await queue.counts()).delayed], [[attempt, attempt, attempt], 3]);
    assert.ok((await queue.list('delayed')).jobs.every(({ error }) => error === undefined));
  }
  await node.advance('9s');
  assert.deepEqual([errors, await queue.counts()], [[], { waiting: 0, delayed: 0, active: 1, dead: 0 }]);
});

testAllJobsFail('64KiB', 1, 8);

test('with room, a dead letter has its whole reason, and leaves no other key', async (t) => {
  const { kv, queue, keys } = await setUp(t);
  await queue.add(0);
  const job = await queue.take();
  assert.deepEqual(
    (await kv.leases()).map((lease) => lease.id >> 52n),
    [WORKER_LEASE_BITS],
  );
  await job?.bury('x'.repeat(5_000));
  assert.deepEqual([(await queue.deadLetters())[0]?.error, await keys()], ['x'.repeat(5_000), ['dead']]);
});

test('an onError that throws or rejects ends nothing', async (t) => {
  const { node, queue, runs, start } = await setUp(t);
  const warn = t.mock.method(console, 'warn', () => undefined);
  await queue.addMany([0, 1, 2]);
  const onError = (_: unknown, job: Job | undefined): unknown =>
    job?.value === 0 ? assert.fail('down') : Promise.reject(new Error('down'));
  start(({ value }) => assert.equal(value, 2), { onError });
  await node.advance(0);
  assert.deepEqual([runs, warn.mock.callCount()], [['0#1', '1#1', '2#1'], 4]);
});

test('wrong arguments and an aborted signal change nothing', async (t) => {
  const { kv, queue } = await setUp(t);
  await queue.addMany([0, 1]);
  const job = (await queue.take()) ?? assert.fail('no job');
  const before = await kv.list().toArray();
  const wrong = 'wrong' as never;
  for (const [expected, call] of [
    ['run', () => queue.work(wrong)],
    ['onError', () => queue.work(never, { onError: wrong })],
    ['concurrency', () => queue.work(never, { concurrency: 0 })],
    ['timeLimit', () => queue.work(never, { timeLimit: 0 })],
    ['rate', () => queue.work(never, { rate: wrong })],
    ['max', () => queue.work(never, { rate: { max: 1, duration: 1 } as never })],
    ['limit', () => queue.work(never, { rate: { limit: 0, per: '1s' } })],
    ['per', () => queue.work(never, { rate: { limit: 1, per: 0 } })],
    ['timeoutMs', () => queue.take({ timeoutMs: wrong })],
    ['timeoutMs', () => job.done({ timeoutMs: wrong })],
    ['delay', () => job.postpone(undefined as never)],
    ['delay', () => job.retry({ delay: Number.NaN })],
    ['signal', () => job.retry({ signal: wrong })],
    ['signal', () => job.done({ signal: wrong })],
    ['sent', () => job.done({ sent: true } as never)],
    ['options', () => job.bury('why', wrong)],
    ['CANCELLED', () => job.done({ signal: AbortSignal.abort() })],
  ] as const) {
    const { field, code } = await failure(call());
    assert.equal(field ?? code, expected);
  }
  assert.deepEqual(await kv.list().toArray(), before);
  await job.done();
});

test('an idle worker gets a job in the very millisecond in which it is due, however long it has waited', async (t) => {
  const { node, queue } = await setUp(t);
  const runs: number[] = [];
  void queue.work((job) => runs.push(job.value));
  for (const delay of [1, 250, 1_000, 5_000, 29_999, 30_000, 30_001, 60_000, 86_400_000]) {
    await queue.add(delay, { delay });
    await node.advance(delay);
    assert.deepEqual(runs.splice(0), [delay]);
  }
});
