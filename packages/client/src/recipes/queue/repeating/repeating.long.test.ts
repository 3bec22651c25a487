import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import { ClientError } from '../../../base/errors.js';
import type { Job } from '../running/job.js';
import type { RepeatOptions } from './repeating.js';
import { Ticker } from './ticker.js';

async function start(t: TestContext, keyspace = 'default') {
  const node = await testNode();
  if (keyspace !== 'default') await node.cluster.keyspaces.create(keyspace, { shards: 2 });
  const [jobs, errors, workers]: [Job[], string[], Promise<void>[]] = [[], [], []];
  t.after(() => Promise.all([node.close(), ...workers]));
  const open = () => node.keyspace(keyspace).queue('q');
  const work = (run = (job: Job): unknown => jobs.push(job)) =>
    workers.push(open().work(run, { onError: (error) => errors.push(String(error)) }));
  const nextAtMs = async () => (await open().repeating())[0]?.nextAtMs ?? assert.fail();
  return { node, queue: open(), jobs, errors, work, nextAtMs };
}

for (const keyspace of ['default', 'sharded']) {
  test(`${keyspace}: four workers add one job for each tick, until it is removed`, async (t) => {
    const { node, queue, jobs, errors, work, nextAtMs } = await start(t, keyspace);
    for (let workers = 0; workers < 4; workers += 1) work();
    await node.advance(0);
    await queue.repeat('a/b', 'v', { every: '1s' });
    const firstMs = await nextAtMs();
    await node.advance(3_999);
    assert.deepEqual(await queue.repeating(), [
      { name: 'a/b', value: 'v', every: 1_000, priority: 0, nextAtMs: firstMs + 3_000 },
    ]);
    // One write for each tick, because only one worker passes the comparison.
    assert.deepEqual(
      (await node.keyspace(keyspace).list().toArray()).map(({ version }) => version),
      [4],
    );
    assert.deepEqual([await queue.removeRepeating('a/b'), await queue.removeRepeating('a/b')], [true, false]);
    await node.advance('5s');
    const ids = [0, 1_000, 2_000].map((ms) => `a/b@${new Date(firstMs + ms).toISOString()}`);
    assert.deepEqual([jobs.map(({ id }) => id), errors], [ids, []]);
  });
}

for (const keyspace of ['default', 'sharded']) {
  test(`${keyspace}: overlap 'skip' adds nothing while the last job is waiting, delayed or active`, async (t) => {
    const { node, queue, errors, work } = await start(t, keyspace);
    const repeat = (options: RepeatOptions) => queue.repeat('a/b', 'v', options);
    const afterTicks = async (): Promise<string> => {
      await node.advance('5s');
      const counts = Object.entries(await queue.counts());
      return counts.flatMap(([state, count]) => Array(count).fill(state)).join();
    };
    const take = async (): Promise<Job> => (await queue.take({ wait: 0 })) ?? assert.fail();
    // The workers are busy with these, and only add the ticks. Their ids are not those of ticks.
    await queue.addMany(['a/b@1.example', 'a/b@9.example'], { id: String });
    for (const _ of [1, 2])
      work(() =>
        node
          .queue('empty')
          .take()
          .catch(() => undefined),
      );
    await repeat({ every: '4s' });
    assert.equal(await afterTicks(), 'waiting,active,active');
    await repeat({ every: '1s', overlap: 'skip' });
    assert.equal(await afterTicks(), 'waiting,active,active');
    const job = await take();
    await repeat({ cron: '* * * * * *', overlap: 'skip' });
    assert.equal(await afterTicks(), 'active,active,active');
    await job.retry({ delay: '7s' });
    await queue.removeRepeating('a/b');
    await repeat({ every: '1s', overlap: 'skip' });
    assert.equal(await afterTicks(), 'delayed,active,active');
    assert.equal(await afterTicks(), 'waiting,active,active');
    await (await take()).bury('no');
    assert.equal(await afterTicks(), 'waiting,active,active,dead');
    assert.ok(await queue.remove((await queue.list('waiting')).jobs[0]?.id ?? ''));
    assert.equal(await afterTicks(), 'waiting,active,active,dead');
    await (await take()).done();
    assert.equal(await afterTicks(), 'waiting,active,active,dead');
    assert.equal((await queue.repeating())[0]?.overlap, 'skip');
    await repeat({ every: '1s', overlap: 'allow' });
    assert.deepEqual([await afterTicks(), errors], [`${'waiting,'.repeat(6)}active,active,dead`, []]);
  });
}

test("overlap 'skip' sees a job that a wrong clock has added, and is not misled by its dead letter", async (t) => {
  const { node, queue, work } = await start(t);
  await queue.pause();
  work();
  const id = await queue.add('v', { id: 'r@2999-01-01T00:00:00.000Z' });
  await queue.repeat('r', 'v', { every: '1s', overlap: 'skip' });
  await node.advance('5s');
  const [row, ...others] = await node.list({ prefix: 'queues/q/jobs/' }).toArray();
  assert.deepEqual(others, []);
  const key = row?.keyText() ?? assert.fail();
  await node.txn().delete(key).json.set(key.replace('/jobs/', '/dead/'), { value: 'v', error: 'no' }).commit();
  await node.advance('5s');
  assert.deepEqual([(await queue.get(id))?.state, (await queue.counts()).waiting], ['dead', 1]);
});

for (const [schedule, periodMs] of [
  [{ every: '1s' }, 1_000],
  [{ every: '7d' }, 7 * 86_400_000],
  [{ cron: '30 2 * * *' }, 86_400_000],
] as const) {
  test(`${JSON.stringify(schedule)}: repeat pulls back only a tick more than 30 s beyond the second`, async (t) => {
    const { node, queue, jobs, work, nextAtMs } = await start(t);
    const warn = t.mock.method(process, 'emitWarning', () => undefined);
    await queue.repeat('r', 'v', schedule);
    const firstMs = await nextAtMs();
    const [stored] = await node.list().toArray();
    work();
    // The second tick is what a clock sees that is a little slow, just after the first.
    for (const [aheadMs, isKept] of [
      [periodMs, true],
      [periodMs + 30_000, true],
      [periodMs + 30_001, false],
      [3_650 * 86_400_000, false],
    ] as const) {
      await node.json.set('queues/q/repeat/r', { ...stored?.json<object>(), nextAtMs: firstMs + aheadMs });
      warn.mock.resetCalls();
      await Promise.all([1, 2].map(() => queue.repeat('r', 'v', schedule)));
      assert.deepEqual([await nextAtMs(), warn.mock.callCount()], isKept ? [firstMs + aheadMs, 0] : [firstMs, 1]);
    }
    assert.match(String(warn.mock.calls[0]?.arguments[0]), /"r" was at .* check the clocks/);
    await node.advance(periodMs);
    // If `repeat` has won the race to pull the tick back, the worker is a standby, which waits until a tick is overdue.
    if (jobs.length === 0) await node.advance(500);
    assert.equal(jobs.length, 1);
  });
}

test('missed ticks become one job, and only another schedule moves the next tick', async (t) => {
  const { node, queue, jobs, work, nextAtMs } = await start(t);
  await queue.repeat('r', 'old', { every: '1h' });
  const firstMs = await nextAtMs();
  await node.advance('330m');
  await queue.repeat('r', 'old', { every: '60m' });
  assert.equal((await node.get('queues/q/repeat/r'))?.version, 1);
  await queue.repeat('r', 'new', { every: '1h' });
  assert.equal(await nextAtMs(), firstMs);
  work();
  await node.advance(0);
  assert.deepEqual([jobs.map(({ value }) => value), await nextAtMs()], [['new'], firstMs + 5 * 3_600_000]);
  await queue.repeat('r', 'sooner', { cron: '* * * * *' });
  await node.advance('2m');
  assert.deepEqual(
    jobs.map(({ value }) => value),
    ['new', 'sooner', 'sooner'],
  );
});

test('the job of a tick has the options of the repeating job', async (t) => {
  const { node, queue } = await start(t);
  await queue.repeat('r', null, { every: 100, priority: 3, attempts: 2, backoff: '1s' });
  const seen: unknown[] = [];
  const worker = queue.work(async ({ id }) => {
    const job = await queue.get(id);
    seen.push(job?.value, job?.priority, job?.attempts, job?.backoff);
  });
  await node.advance(100);
  assert.deepEqual(seen, [null, 3, 2, 1_000]);
  await Promise.all([node.close(), worker]);
});

test('an invalid key is reported once, and does not stop the other repeating jobs', async (t) => {
  const { node, queue, jobs, errors, work } = await start(t);
  await node.set('queues/q/repeat/a', 'by hand');
  await node.json.set('queues/q/repeat/b', { cron: '* * * * *', timeZone: 'Mars/Base', nextAtMs: 1, value: 1 });
  await node.queue('q/repeat').add('of a nested queue');
  await Promise.all(Array.from({ length: 40 }, (_, at) => queue.repeat(`r${at}`, at, { every: '5s' })));
  work();
  await node.advance('10s');
  assert.equal(jobs.length, 80);
  assert.deepEqual(errors, [
    'ClientError: this worker skips the repeating job "a": its key has no valid value; call repeat() again',
    `ClientError: this worker skips the repeating job "b": unknown timeZone "Mars/Base"; use a name such as 'Europe/Berlin' or 'UTC'`,
  ]);
});

test('ticks go on after a denial that has not ended their worker', async (t) => {
  const { node, queue, jobs, errors, work } = await start(t);
  t.mock.method(Ticker.prototype, 'run', () => Promise.reject(new ClientError('PERMISSION_DENIED', 'no')), {
    times: 1,
  });
  await queue.repeat('a', 'v', { every: '50s' });
  work();
  await node.advance('61s');
  assert.deepEqual([jobs.length, errors], [1, []]);
});
