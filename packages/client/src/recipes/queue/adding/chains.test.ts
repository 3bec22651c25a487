/** `replace` while a worker holds the job. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readFixture } from '@kvorum/server/internal/testing/fixtures.js';
import { ClientError } from '../../../base/errors.js';
import { TxnBuilder } from '../../../kv/txn.js';
import { next, start, valuesIn } from '../../../testing/queue-rig.js';
import { never, numbers, setUp } from '../../../testing/queue-workers.js';
import { replacing, withSecondJob } from '../../../testing/second-job.js';
import { COPIES_MAX } from './chains.js';
import type { Job } from '../running/job.js';

const failures: Record<string, (job: Job) => Promise<void>> = {
  retry: (job) => job.retry(),
  backoff: (job) => job.retry({ delay: '1h', error: 'no' }),
  postpone: (job) => job.postpone('1h'),
  bury: (job) => job.bury(new Error('no')),
};

test('later calls change the second job, which keeps its id, also after the first has ended', async (t) => {
  const { kv, queue, first, id } = await withSecondJob(t);
  const ids = await Promise.all(numbers(20).map((at) => queue.add(at, { ...replacing, id: at < 5 ? id : 'a/1' })));
  assert.deepEqual([new Set(ids), await valuesIn(queue)], [new Set([id]), [19]]);
  assert.equal(await queue.add('duplicate', { id: 'a/1' }), 'a/1');
  await first.done();
  assert.equal(await queue.get('a/1'), undefined);
  assert.equal(await queue.add('last', { ...replacing, delay: '1h' }), id);
  assert.deepEqual([(await queue.get('a/1'))?.id, await queue.runNow('a/1')], [id, true]);
  const second = await next(queue);
  await second.done();
  assert.deepEqual([second.id, second.value, await kv.count()], [id, 'last', 0]);
  assert.equal(await queue.add('again', replacing), 'a/1');
});

for (const [name, fail] of Object.entries(failures)) {
  test(`${name} drops the first job if the second exists or has run`, async (t) => {
    for (const state of ['waiting', 'active', 'dead', 'done']) {
      const { kv, queue, first, id } = await withSecondJob(t);
      const second = state === 'waiting' ? undefined : await next(queue);
      if (state === 'dead') await second?.bury('it failed');
      if (state === 'done') await second?.done();
      await fail(first);
      if (state === 'dead') await assert.rejects(queue.result('a/1'), /it failed/);
      await (state === 'active' ? second?.done() : queue.remove(id));
      assert.equal(await kv.count(), 0, state);
    }
  });

  test(`${name} keeps the first job if the second was deleted`, async (t) => {
    for (const isCleared of [false, true]) {
      const { queue, first, id } = await withSecondJob(t);
      await (isCleared ? queue.clear('waiting') : queue.remove(id));
      await fail(first);
      assert.equal((await queue.get('a/1'))?.value, 'old');
    }
  });
}

for (const attempts of [1, 5]) {
  test(`after a crash with ${attempts} attempts, early and late callers get the result of the second job`, async (t) => {
    for (const [given, delay] of [
      ['a', 0],
      ['a', '1m'],
      [undefined, '1m'],
    ] as const) {
      const { node, queue, start: work, runs, keys, errors } = await setUp(t, { attempts, timeout: '1s' });
      const id = await queue.add(1, { id: given });
      const early = queue.result(id);
      const worker = work(never);
      await node.advance(0);
      await queue.add(2, { id, replace: true, delay });
      void worker.crash();
      work(({ value }) => value, { keep: '1h' });
      await node.advance('2m');
      assert.deepEqual([runs, errors, await early, await queue.result(id)], [['1#1', '2#1'], [], 2, 2]);
      await node.advance('1h');
      assert.deepEqual(await keys(), []);
    }
  });
}

for (const way of ['add', 'addTo']) {
  /** False for a duplicate. */
  const addsPlain = async ({ kv, queue }: Awaited<ReturnType<typeof withSecondJob>>): Promise<boolean> => {
    let isAdded = true;
    const options = { id: 'a/1', onDuplicate: () => (isAdded = false) };
    const txn = kv.txn();
    await (way === 'add' ? queue.add('plain', options) : queue.addTo(txn, 'plain', options).then(() => txn.commit()));
    return isAdded;
  };

  test(`for ${way}, an id is used exactly while it stands for an unfinished job`, async (t) => {
    for (const story of ['done', 'done and replaced', 'dropped']) {
      const rig = await withSecondJob(t);
      const { queue, first } = rig;
      await (story === 'dropped' ? first.retry() : first.done());
      if (story === 'done and replaced') await queue.add('newer', replacing);
      assert.equal(await addsPlain(rig), story === 'done', story);
      await (await next(queue)).bury('no');
      assert.equal(await addsPlain(rig), story !== 'done', story);
      assert.equal((await queue.deadLetters())[0]?.formerId, story === 'done' ? undefined : 'a/1', story);
      await queue.clear('dead');
      assert.deepEqual([await addsPlain(rig), (await queue.get('a/1'))?.value], [false, 'plain'], story);
    }
  });

  test(`after ${way} has used a dropped id again, a cancelled job does not get the older result`, async (t) => {
    const rig = await withSecondJob(t);
    const { kv, queue, first, id } = rig;
    await first.retry();
    // As a worker of 0.4.0 ends the second job: the chain stays.
    await queue.clear('waiting');
    await kv.set(`queues/q/results/${id}`, '"older"', { ttl: '1h' });
    assert.deepEqual([await queue.result('a/1'), await addsPlain(rig)], ['older', true]);
    const early = assert.rejects(queue.result('a/1'), { code: 'JOB_NOT_FOUND' });
    await kv.advance(0);
    await queue.remove('a/1');
    await early;
    await assert.rejects(queue.result('a/1'), { code: 'JOB_NOT_FOUND' });
  });
}

test('a dropped id that a producer of 0.4.0 has used again leaves its chain', async (t) => {
  const { kv, queue, first } = await withSecondJob(t);
  await first.retry();
  const chain = await kv.list({ prefix: 'queues/q/ids/%' }).toArray();
  await kv.deletePrefix('queues/q/ids/%');
  await queue.add('plain', { id: 'a/1', delay: '1h' });
  await kv.setMany(chain.map(({ key, value }) => [key, value] as const));
  void queue.work(({ value }) => value, { keep: '1h' });
  await kv.advance(1);
  assert.equal(await queue.remove('a/1'), true);
  await assert.rejects(queue.result('a/1'), { code: 'JOB_NOT_FOUND' });
});

test('ids that look like the keys of a chain are ordinary ids', async (t) => {
  const { queue, first } = await withSecondJob(t);
  const ids = ['%La/1', '%Ca/1', '%La%2F1'];
  await queue.addMany(ids, { id: String });
  await first.retry();
  assert.deepEqual(await valuesIn(queue), ['new', ...ids]);
});

test('all callers that wait get the result of a long chain, but only a few copies are stored', async (t) => {
  const { kv, queue, first, id } = await withSecondJob(t);
  await first.retry();
  const ids = [id];
  const waits = [queue.result('a/1')];
  for (const round of numbers(12)) {
    const job = await next(queue);
    waits.push(queue.result(job.id));
    ids.push(await queue.add(round, { id: job.id, replace: true }));
    await job.retry();
  }
  void queue.work(({ value }) => value, { keep: '1h' });
  await kv.advance(1);
  const late = ['a/1', ...ids.slice(-COPIES_MAX - 1)].map((each) => queue.result(each));
  assert.deepEqual(new Set(await Promise.all([...waits, ...late])), new Set([11]));
  assert.equal(await kv.count({ prefix: 'queues/q/results/' }), late.length);
});

test('a job that is added without replace is newer than the second job, so it is not dropped for that', async (t) => {
  const { queue, first } = await withSecondJob(t);
  await first.done();
  const second = await next(queue);
  await queue.add('plain', { id: 'a/1', onDuplicate: assert.fail });
  await (await next(queue)).retry();
  const plain = await next(queue);
  await queue.remove(await queue.add('removed', replacing));
  await plain.retry();
  await second.retry();
  assert.deepEqual(await valuesIn(queue), ['new', 'plain']);
  assert.deepEqual([await queue.add('last', replacing), await valuesIn(queue)], [second.id, ['last']]);
});

test('a first job that is done does not stand for the second, even if its link has stayed', async (t) => {
  const { queue } = await start(t);
  const id = await queue.add('old');
  const first = await next(queue);
  await queue.add('new', { id, replace: true });
  await first.done();
  assert.equal(await queue.get(id), undefined);
  await assert.rejects(queue.result(id), { code: 'JOB_NOT_FOUND' });
});

test('a dropped id stands for the next job under the id of its successor, if that has deleted the result', async (t) => {
  const { node, kv, queue, start: work } = await setUp(t);
  await queue.add(1, { id: 'a' });
  const first = await next(queue);
  const id = await queue.add(2, { id: 'a', replace: true });
  await first.retry();
  const chain = await kv.getMany(['queues/q/ids/%Ca', 'queues/q/ids/%La']);
  const worker = work(({ value }) => value, { keep: '1h' });
  await node.advance('1s');
  worker.stop.abort();
  await node.advance(0);
  // As if the worker had crashed before it tidied the chain.
  await kv.setMany(chain.flatMap((row) => (row === undefined ? [] : [[row.keyText(), row.text()] as const])));
  assert.equal((await kv.delete('queues/q/results/a')).deleted, true);
  await queue.add(3, { id, delay: '1m' });
  work(({ value }) => value, { keep: '1h' });
  await node.advance('1s');
  const late = queue.result('a');
  await Promise.all([late, node.advance('2m')]);
  assert.deepEqual([await late, await queue.result('a')], [3, 3]);
});

test('a job is dropped even if its link has no room, as on a full disk', async (t) => {
  const { queue, first } = await withSecondJob(t);
  const { mock } = t.mock.method(TxnBuilder.prototype, 'set');
  // The first two writes expect a job without a chain.
  mock.mockImplementationOnce(() => {
    throw new ClientError('NO_SPACE', 'the disk is full');
  }, 2);
  await first.retry();
  assert.deepEqual([mock.calls[2]?.arguments[0], await valuesIn(queue)], ['queues/q/ids/%La%2F1', ['new']]);
});

test('remove deletes each job of the id that is free, and gives false while one runs', async (t) => {
  const { kv, queue, first } = await withSecondJob(t);
  assert.deepEqual([await queue.remove('a/1'), await valuesIn(queue)], [false, []]);
  await queue.add('second', replacing);
  const second = await next(queue);
  await first.done();
  await queue.add('third', replacing);
  assert.deepEqual([await queue.remove('a/1'), await valuesIn(queue)], [false, []]);
  await second.retry();
  assert.deepEqual([await queue.remove('a/1'), await kv.count()], [true, 0]);
});

test('a worker sweeps the chains that clear has left, and those that were edited by hand', async (t) => {
  const { kv, queue, first } = await withSecondJob(t);
  await first.retry();
  await queue.clear('waiting');
  await kv.setMany(['', '{}', '[1,"x/y"]'].map((text, at) => [`queues/q/ids/%C${at}`, text] as const));
  void queue.work(never);
  await kv.advance(1);
  assert.equal(await kv.count(), 0);
});

test('the stored chains of the fixture keep their meaning', async (t) => {
  const { kv, queue } = await start(t);
  await kv.setMany(JSON.parse(await readFixture('chains.json.gz')) as [string, string][]);
  assert.equal((await queue.get('dropped'))?.value, 'dropped: new');
  await queue.add('waiting: newer', { id: 'waiting', replace: true });
  const ran: unknown[] = [];
  void queue.work(({ value }) => ran.push(value));
  await kv.advance(1);
  assert.deepEqual(new Set(ran), new Set(['cleared: old', 'dropped: new', 'waiting: newer']));
});
