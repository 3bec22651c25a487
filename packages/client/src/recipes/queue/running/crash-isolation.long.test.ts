/** What becomes of the jobs of a worker that crashes. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '../../../base/deferred.js';
import { never, numbers, setUp } from '../../../testing/queue-workers.js';
import type { Job } from './job.js';

for (const [jobs, concurrency, attempts, bad] of [
  [10, 10, 5, [4]],
  [10, 10, 2, [0]],
  [3, 1, 3, [1]],
  [30, 5, 2, [2, 6, 7, 13, 29]],
  [70, 70, 2, [0, 69]],
] as const) {
  test(`of ${jobs} jobs with ${attempts} attempts, ${concurrency} at once, only those that crash their worker die`, async (t) => {
    const { node, queue, runs, start, takeTime, keys, dead } = await setUp(t, { attempts, timeout: '1s' });
    await queue.addMany(numbers(jobs));
    const isBad = (value: number): boolean => bad.some((one) => one === value);
    const done = new Set<number>();
    for (let hasCrashed = true; hasCrashed;) {
      hasCrashed = false;
      const worker = start(
        async ({ value, signal }) => {
          hasCrashed ||= isBad(value);
          await (isBad(value) ? worker.crash() : takeTime('10ms'));
          if (!signal.aborted) done.add(value);
        },
        { concurrency },
      );
      await node.advance('5s');
    }
    const left = ['dead', 'options'].flatMap((kind) => bad.map(() => kind));
    assert.deepEqual([await dead(), done.size, await keys()], [bad, jobs - bad.length, left]);
    assert.deepEqual(
      runs.filter((run) => run.startsWith(`${bad[0]}#`)),
      numbers(attempts).map((at) => `${bad[0]}#${at + 1}`),
    );
  });
}

test('after one crash jobs run together, after two they do not, and those that wait keep their attempts', async (t) => {
  const { node, queue, runs, start, takeTime } = await setUp(t, { backoff: 0, attempts: 9, timeout: '1m' });
  await queue.addMany([0, 1]);
  // Failures are no crashes, and do not undo one.
  for (const expected of [
    ['0#1', '0#2', '1#1', '1#2'],
    ['0#3', '0#4', '1#3', '1#4'],
  ]) {
    const worker = start(({ attempt }) => (attempt % 2 === 1 ? assert.fail('no') : never()), { concurrency: 3 });
    await node.advance(0);
    assert.deepEqual(runs.splice(0).sort(), expected);
    void worker.crash();
    await node.advance('2m');
  }
  await queue.add(2);
  const last = start(() => takeTime('1h'), { concurrency: 3 });
  await node.advance('59s');
  last.stop.abort();
  await node.advance('1h');
  assert.deepEqual([runs.sort(), (await queue.take())?.attempt], [['0#5', '2#1'], 5]);
});

for (const [attempts, kills, waits] of [
  [5, 1, 0],
  [5, 2, 19],
  [3, 2, 19],
  [2, 1, 19],
] as const) {
  test(`a worker that collects batches finishes jobs with ${attempts} attempts after ${kills} kills`, async (t) => {
    const { node, queue, runs, errors, start, keys } = await setUp(t, { attempts, timeout: '10s' });
    await queue.addMany(numbers(20));
    for (let kill = 0; kill < kills; kill += 1) {
      const worker = start(never, { concurrency: 20 });
      await node.advance(0);
      assert.equal(runs.splice(0).length, 20);
      void worker.crash();
      await node.advance('11s');
    }
    const batch = new Deferred<void>();
    start(() => (runs.length === 20 ? batch.resolve() : batch.promise), { concurrency: 20 });
    await node.advance(0);
    for (let wait = 1; wait <= waits; wait += 1) {
      assert.equal(runs.length, wait);
      await node.advance('10s');
    }
    assert.deepEqual([runs, errors, await keys()], [numbers(20).map((at) => `${at}#${kills + 1}`), [], []]);
  });
}

for (const [attempts, bad] of [
  [2, [3]],
  [2, [1, 2, 5]],
  [3, [0, 4]],
  [5, [2, 5]],
] as const) {
  test(`with ${attempts} attempts, jobs that crash within the timeout die alone among longer ones`, async (t) => {
    const { node, queue, runs, start, takeTime, dead } = await setUp(t, { attempts, timeout: '10s' });
    await queue.addMany(numbers(7));
    const done = new Set<number>();
    for (let hasCrashed = true; hasCrashed;) {
      hasCrashed = false;
      const worker = start(
        async ({ value, signal }) => {
          const isBad = bad.some((one) => one === value);
          await takeTime(isBad ? '9s' : '5m');
          hasCrashed ||= isBad;
          if (isBad) await worker.crash();
          if (!signal.aborted) done.add(value);
        },
        { concurrency: 7 },
      );
      await node.advance('10m');
    }
    assert.deepEqual([await dead(), done.size], [bad, 7 - bad.length]);
    for (const value of numbers(7)) assert.ok(runs.filter((run) => run.startsWith(`${value}#`)).length <= attempts + 1);
  });
}

for (const others of [0, 1]) {
  test(`a job that crashes after the timeout still dies, and runs ${others} more times beside ${others} jobs`, async (t) => {
    const { node, queue, runs, start, takeTime, dead } = await setUp(t, { attempts: 2, timeout: '10s' });
    await queue.add(0);
    for (let round = 1; round <= 5; round += 1) {
      if (others > 0) await queue.add(round);
      const worker = start(({ value }) => (value === 0 ? takeTime('1m').then(worker.crash) : never()), {
        concurrency: 9,
      });
      await node.advance('5m');
      void worker.crash();
      await node.advance('11s');
    }
    assert.deepEqual([(await dead())[0], runs.filter((run) => run.startsWith('0#')).length], [0, 2 + others]);
  });
}

test('the last attempt of a suspect waits for other jobs, and holds them back, each for at most the timeout', async (t) => {
  const { node, queue, runs, start } = await setUp(t, { attempts: 2 });
  await queue.add(0);
  const first = start((): unknown => first.crash());
  await node.advance(0);
  await queue.add(1);
  start(never, { concurrency: 3 });
  await node.advance('31s');
  await queue.add(2);
  for (const expected of [['0#1', '1#1'], ['0#2'], ['2#1']]) {
    await node.advance('25s');
    assert.deepEqual(runs.splice(0), expected);
  }
});

test('a job that becomes a dead letter without running reaches one onError, once', async (t) => {
  const { node, kv, queue, start, dead } = await setUp(t, { attempts: 1, timeout: '1s' });
  await queue.addMany([0, 1], { id: String });
  const first = start(never, { concurrency: 2 });
  await node.advance(0);
  void first.crash();
  await kv.set('queues/q/jobs/text', 'no JSON');
  const told: string[] = [];
  const onError = (error: unknown, job: Job | undefined): unknown =>
    told.push(`${job?.id}#${job?.attempt} ${String(error)}`);
  for (const concurrency of [1, 1, 5]) start(never, { concurrency, onError });
  await node.advance('1m');
  assert.deepEqual(await dead(), [0, 1, 'no JSON']);
  assert.match(told.sort().join('\n'), /^0#1 .*attempt 1 left no result.*\n1#1 .*left no result.*\ntext#1 .*JSON.*$/);
});
