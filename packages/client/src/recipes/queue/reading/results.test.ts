/** Results and progress. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientError } from '../../../base/errors.js';
import { never, numbers, setUp } from '../../../testing/queue-workers.js';
import { RESULT_BYTES_MAX } from '../running/job.js';
import { PROGRESS_BYTES_MAX } from '../running/progress.js';

const KEEP = '1h';
const outcome = (result: Promise<unknown>): Promise<unknown> => result.catch(({ code }: ClientError) => code);
const text = (jsonBytes: number): string => 'x'.repeat(jsonBytes - 2);

test('callers before and after the end of a job get its result, until that expires', async (t) => {
  const { node, queue, start, keys, errors } = await setUp(t);
  const values = [{ url: 'ü/1' }, null, undefined, '', 0, false, text(RESULT_BYTES_MAX)];
  const ids = await Promise.all(values.map((_, at) => queue.add(at, { id: at % 2 ? `a/%${at}` : undefined })));
  const results = () => Promise.all(ids.map((id) => outcome(queue.result(id))));
  const early = results();
  await node.advance('3m');
  start(({ value }) => values[value], { keep: KEEP, concurrency: 4 });
  assert.deepEqual([await early, await results(), errors], [values, values, []]);
  assert.equal(await queue.get(ids[0] ?? ''), undefined);
  await node.advance(KEEP);
  assert.deepEqual([new Set(await results()), await keys()], [new Set(['JOB_NOT_FOUND']), []]);
});

test('the result is written at the revision that deletes the job, by the attempt that ends it', async (t) => {
  const { node, kv, queue, start } = await setUp(t);
  await queue.add(1, { id: 'a' });
  const watch = kv.watch({ prefix: 'queues/q/jobs/' });
  await watch.started();
  const result = queue.result('a');
  start(({ attempt }) => (attempt < 3 ? Promise.reject(new Error('no')) : attempt), { keep: KEEP });
  await node.advance('3s');
  assert.equal(await result, 3);
  assert.equal((await watch.next()).value?.events[0]?.revision, (await kv.get('queues/q/results/a'))?.modRevision);
});

test('every way for a job to end without a result ends the wait', async (t) => {
  const { node, kv } = await setUp(t);
  const queue = kv.queue<string>('q');
  const bury = async (reason: string): Promise<unknown> => (await queue.take())?.bury(reason);
  const ways: [string, string, () => Promise<unknown>][] = [
    ['JOB_NOT_FOUND', '', () => queue.remove('a')],
    ['JOB_NOT_FOUND', '', () => queue.clear('waiting')],
    ['JOB_NOT_FOUND', '', async () => (await queue.take())?.done()],
    ['JOB_NOT_FOUND', text(200_000), async () => (await queue.take())?.done()],
    ['JOB_FAILED', '', () => bury('no')],
    ['JOB_FAILED', text(1_200_000), () => bury('no')],
    ['JOB_FAILED', text(100_000), () => bury(text(1_000_000)).then(() => node.advance('1m'))],
  ];
  for (const [code, value, end] of ways) {
    await queue.add(value, { id: 'a', replace: true });
    // As a producer of an earlier version leaves it.
    await kv.set('queues/q/results/a', '"of the last job"');
    const waiting = outcome(queue.result('a'));
    await node.advance(1);
    await end();
    assert.equal(await waiting, code);
  }
});

test("a dead letter rejects with the job's error and stack", async (t) => {
  const { queue, start } = await setUp(t, { attempts: 1 });
  const thrown = new Error('no such file');
  start(() => Promise.reject(thrown), { keep: KEEP });
  await assert.rejects(queue.result(await queue.add(1, { id: 'a' })), ({ message, cause }: ClientError) => {
    assert.deepEqual([message, (cause as Error).stack], ['job a failed: no such file', thrown.stack]);
    return true;
  });
});

test('a time limit, a signal and close() end the wait, and leave the job', async (t) => {
  const { node, queue } = await setUp(t);
  const id = await queue.add(1);
  const [stop, own] = [new AbortController(), node.prefix('app/')];
  const ended: unknown[] = [];
  const waits = [
    queue.result(id, { timeoutMs: '90s' }),
    queue.result(id, { signal: stop.signal }),
    own.queue('q').result(id),
  ];
  const all = Promise.all(waits.map(async (wait) => ended.push(await outcome(wait))));
  await node.advance(89_999);
  assert.equal(ended.length, 0);
  await node.advance(1);
  stop.abort();
  await own.close();
  await all;
  assert.deepEqual([ended, (await queue.get(id))?.state], [['TIMEOUT', 'CANCELLED', 'CANCELLED'], 'waiting']);
});

test('a result that is too large or no JSON is reported, and its callers learn that the job is done', async (t) => {
  const { node, queue, start, errors, runs, keys } = await setUp(t);
  const values = [text(RESULT_BYTES_MAX + 1), Symbol('no JSON'), never];
  const ids = await queue.addMany(numbers(4));
  const messages = () =>
    Promise.all(ids.map((id) => queue.result(id).catch(({ code, message }) => `${code} ${message}`)));
  const early = messages();
  start((job) => (job.value === 3 ? job.done() : values[job.value]), { keep: KEEP });
  await node.advance('1m');
  const reasons = [...errors, 'the job is done, but its result was not stored: its handler has called job.done()'];
  const expected = ids.map(
    (id, at) => `RESULT_DROPPED ${reasons[at]?.replace('ClientError: ', '')}. Do not add job ${id} again`,
  );
  assert.deepEqual([await early, await messages()], [expected, expected]);
  await node.advance(KEEP);
  assert.deepEqual([runs, await keys()], [['0#1', '1#1', '2#1', '3#1'], []]);
  assert.deepEqual(
    errors.map((error) => error.replace('ClientError: the job is done, but its result was not stored: ', '')),
    [
      'it has 1048577 bytes as JSON; allowed: up to 1048576 bytes. Store the data elsewhere, and refer to it',
      "a value of type symbol can't be written as JSON",
      "a value of type function can't be written as JSON",
    ],
  );
});

test('results and progress fill a quota, but never exceed it', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('full', { shards: 1, maxBytes: '64KiB' });
  const kv = node.keyspace('full');
  const queue = kv.queue<number>('q');
  await queue.addMany(numbers(20));
  const errors: ClientError[] = [];
  void queue.work(
    (job) => {
      void job.progress(job.value === 19 ? text(10_000) : 1);
      return text(10_000);
    },
    { keep: KEEP, concurrency: 3, onError: (error) => errors.push(error as ClientError) },
  );
  await node.advance('10s');
  const stored = await kv.count({ prefix: 'queues/{q}/results/' });
  const notices = await kv.count({ prefix: 'queues/{q}/uncounted/%N' });
  const dropped = (part: string) => errors.filter(({ code, field }) => code === 'NO_SPACE' && field === part).length;
  assert.deepEqual(
    [stored, (await kv.count()) - notices, dropped('result'), dropped('progress'), errors.length],
    [6, 6, 14, 1, 15],
  );
});

test('in a full keyspace, a result gets the room of its job, and no more', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('full', { maxBytes: '64KiB' });
  const queue = node.keyspace('full').queue<string>('q');
  const ids = await queue.addMany([text(100), text(100), '']);
  for (const bytes of [5_000, 0]) while (await queue.add('x'.repeat(bytes), { delay: '1h' }).catch(() => false));
  // A key from the reserve keeps it full after a job has ended.
  const mark = 'queues/other/marks/1';
  await node.keyspace('full').txn().if(mark, 'version', '=', 0).set(mark, text(5_000)).commit();
  void queue.work(({ id }) => text(id === ids[0] ? 140 : 90), { keep: KEEP, onError: () => undefined });
  const results = await Promise.all(ids.map((id) => outcome(queue.result(id))));
  assert.deepEqual(results, ['RESULT_DROPPED', text(90), 'RESULT_DROPPED']);
});

test('a tight loop of progress costs few writes, and others read and follow the latest value', async (t) => {
  const { node, kv, queue, keys } = await setUp(t);
  const id = await queue.add(1);
  const seen: unknown[] = [];
  const follow = async (): Promise<void> => {
    for await (const value of queue.progress(id)) seen.push(value);
  };
  const following = follow();
  const job = await queue.take();
  assert.equal(Object.hasOwn((await queue.get(id)) ?? {}, 'progress'), false);
  for (let step = 0; step <= 100_000; step += 1) void job?.progress({ step });
  await node.advance('1s');
  const last = { step: 100_000 };
  assert.equal((await kv.get(`queues/q/progress/${id}`))?.version, 2);
  assert.deepEqual([(await queue.get(id))?.progress, (await queue.list('active')).jobs[0]?.progress], [last, last]);
  await job?.retry();
  void job?.progress('too late');
  const again = await queue.take();
  assert.equal((await queue.get(id))?.progress, undefined);
  void again?.progress('again');
  await node.advance('1s');
  await again?.done();
  await following;
  assert.deepEqual([seen, await keys()], [[{ step: 0 }, last, 'again'], []]);
});

test('progress goes with its attempt, while the lease stays or after a crash', async (t) => {
  const { node, kv, queue, start } = await setUp(t);
  await queue.addMany(numbers(20));
  const worker = start(
    (job) => {
      void job.progress(job.value);
      return job.value === 0 && never();
    },
    { concurrency: 20 },
  );
  const stored = async () => (await kv.list({ prefix: 'queues/q/progress/' }).toArray()).map((row) => row.text());
  await node.advance('1s');
  assert.deepEqual(await stored(), ['0']);
  void worker.crash();
  await node.advance('30s');
  assert.deepEqual(await stored(), []);
});

test('progress that is too large is reported once, and the job goes on', async (t) => {
  const { node, queue, start, errors, takeTime } = await setUp(t);
  const id = await queue.add(1);
  start(async (job) => {
    for (const more of [1, 1, 0]) {
      void job.progress(text(PROGRESS_BYTES_MAX + more));
      await takeTime('1s');
    }
  });
  await node.advance(2_500);
  assert.equal((await queue.get(id))?.progress, text(PROGRESS_BYTES_MAX));
  assert.deepEqual(errors, [
    'ClientError: the job goes on, but its progress was not stored: it has 16385 bytes as JSON; allowed: up to 16384 bytes. Store the data elsewhere, and refer to it',
  ]);
});
