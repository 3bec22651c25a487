import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '../../../base/deferred.js';
import type { ClientError } from '../../../base/errors.js';
import { next, start } from '../../../testing/queue-rig.js';
import type { Job } from './job.js';

const force = { force: true };
const codeOf = (call: Promise<unknown>) => call.catch((error: ClientError) => error.code);
const endings: Record<string, (job: Job) => Promise<void>> = {
  done: (job) => job.done(),
  retry: (job) => job.retry(),
  backoff: (job) => job.retry({ delay: '1h', error: new Error('no') }),
  postpone: (job) => job.postpone('1h'),
  bury: (job) => job.bury(new Error('no')),
};

for (const [name, end] of Object.entries(endings)) {
  test(`${name} of a cancelled job only lets its group go on, whether or not the worker has noticed`, async (t) => {
    for (const group of [undefined, 'g']) {
      for (const hasNoticed of [false, true]) {
        const { kv, queue } = await start(t);
        await queue.add('old', { id: 'a', group, attempts: 9 });
        const job = await next(queue);
        await job.progress(1);
        const waiting = codeOf(queue.result('a'));
        assert.deepEqual([await queue.remove('a'), await queue.remove('a', force)], [false, true]);
        assert.deepEqual([await waiting, await codeOf(queue.result('a'))], ['JOB_CANCELLED', 'JOB_CANCELLED']);
        assert.deepEqual([await queue.get('a'), await queue.remove('a', force)], [undefined, false]);
        await queue.add('new', { id: 'a', group, attempts: 2 });
        assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 0, active: 1, dead: 0 });
        const [shown] = (await queue.list('active')).jobs;
        assert.deepEqual([shown?.value, shown?.cancelled, shown?.worker?.pid], ['old', true, process.pid]);
        if (hasNoticed) await kv.advance(0);
        assert.equal(job.signal.reason?.code, hasNoticed ? 'JOB_CANCELLED' : undefined);
        if (group !== undefined) assert.equal(await queue.take({ wait: 0 }), undefined);
        await end(job);
        assert.equal((await queue.get('a'))?.attempts, 2);
        const second = await next(queue);
        await second.done();
        assert.deepEqual([second.value, second.attempt, await kv.count()], ['new', 1, group ? 1 : 0]);
      }
    }
  });
}

test('a cancel stops one job of a worker, which reports nothing and stores no result', async (t) => {
  const { kv, queue } = await start(t);
  const ids = await queue.addMany(['throws', 'returns', 'stays']);
  const [release, errors, runs] = [new Deferred<void>(), [] as unknown[], [] as unknown[]];
  const run = async ({ value, signal }: Job): Promise<unknown> => {
    runs.push(value);
    await Promise.race([release.promise, new Promise((resolve) => signal.addEventListener('abort', resolve))]);
    if (value === 'throws') signal.throwIfAborted();
    return value;
  };
  void queue.work(run, { concurrency: 3, keep: '1h', onError: (error) => errors.push(error) });
  await kv.advance('1m');
  for (const id of ids.slice(0, 2)) assert.equal(await queue.remove(id, force), true);
  await kv.advance(0);
  assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 1, dead: 0 });
  release.resolve();
  const results = await Promise.all(ids.map((id) => codeOf(queue.result(id))));
  assert.deepEqual(results, ['JOB_CANCELLED', 'JOB_CANCELLED', 'stays']);
  await kv.advance('2h');
  assert.deepEqual([runs, errors, await kv.count()], [['throws', 'returns', 'stays'], [], 0]);
});

for (const way of ['time limit', 'crash']) {
  test(`the group of a cancelled job that never ends goes on after its ${way}`, async (t) => {
    const { kv, queue } = await start(t);
    const [id = ''] = await queue.addMany(['hangs', 'next'], { group: 'g' });
    const view = kv.prefix('');
    const hang = ({ value }: Job): unknown => value === 'hangs' && new Promise(() => undefined);
    void view.queue('q').work(hang, { timeLimit: '10m', onError: assert.ifError });
    await kv.advance('1m');
    await queue.remove(id, force);
    await kv.advance('5m');
    assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 0, active: 1, dead: 0 });
    if (way === 'crash') await view.close({ timeoutMs: 0 });
    await kv.advance('5m');
    void queue.work(() => undefined);
    await kv.advance('1m');
    assert.deepEqual(
      (await kv.list().toArray()).map((row) => row.keyText()),
      ['queues/q/order/%groups'],
    );
  });
}

test('a cancel reaches both jobs of an id that was replaced while it ran', async (t) => {
  const { kv, queue } = await start(t);
  await queue.add(1, { id: 'a' });
  const first = await next(queue);
  await queue.add(2, { id: 'a', replace: true });
  const second = await next(queue);
  assert.equal(await queue.remove('a', force), true);
  await Promise.all([first.retry(), second.retry()]);
  await kv.advance('1h');
  assert.equal(await kv.count(), 0);
});

test('active jobs are listed by their start, and force must be a boolean', async (t) => {
  const { kv, queue } = await start(t);
  await queue.addMany(['retried', 'longest']);
  const retried = await next(queue);
  await next(queue);
  await retried.retry();
  await kv.advance('1s');
  await next(queue);
  const first = await queue.list('active', { limit: 1 });
  const second = await queue.list('active', { cursor: first.cursor });
  assert.deepEqual(
    [...first.jobs, ...second.jobs].map(({ value }) => value),
    ['longest', 'retried'],
  );
  await assert.rejects(queue.remove('a', { force: 'no' as never }), { code: 'INVALID_ARGUMENT', field: 'force' });
});

test('on a test node, a worker that was idle all along goes on with a group whose cancelled job has crashed', async (t) => {
  const { kv, queue } = await start(t);
  const [id = ''] = await queue.addMany(['hangs', 'next'], { group: 'g' });
  const [view, runs] = [kv.prefix(''), [] as unknown[]];
  await next(view.queue('q', { timeout: '1s' }));
  void queue.work(({ value }) => runs.push(value));
  await queue.remove(id, force);
  await view.close({ timeoutMs: 0 });
  await kv.advance('1m');
  await kv.advance(0);
  assert.deepEqual(runs, ['next']);
});

for (const cancelled of ['the first id', 'the generated id']) {
  test(`an id that stands for its second job tells that this was cancelled through ${cancelled}`, async (t) => {
    const { kv, queue } = await start(t);
    await queue.add(1, { id: 'a' });
    const first = await next(queue);
    const generated = await queue.add(2, { id: 'a', replace: true });
    await first.retry();
    const second = await next(queue);
    assert.equal(await queue.remove(cancelled === 'the generated id' ? generated : 'a', force), true);
    for (const id of ['a', generated]) assert.equal(await codeOf(queue.result(id)), 'JOB_CANCELLED');
    await second.done();
    await kv.advance('1h');
    assert.equal(await kv.count(), 0);
  });
}
