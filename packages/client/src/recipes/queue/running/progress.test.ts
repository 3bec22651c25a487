/** What progress costs its worker and its readers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvView } from '../../../kv-view.js';
import { next, start } from '../../../testing/queue-rig.js';
import { numbers } from '../../../testing/queue-workers.js';
import { memoryNode } from '../../../testing/suite-node.js';
import { tappedClient } from '../../../testing/tapped-client.js';
import type { Job } from './job.js';

test('a loop that only awaits progress gets it stored, four times a second, also under fake timers', async (t) => {
  const node = await memoryNode(t);
  const queue = node.queue('q');
  const id = await queue.add(1);
  const job = await next(queue);
  t.mock.timers.enable();
  const beganMs = performance.now();
  const events = node.watch({ key: `queues/q/progress/${id}`, fromRevision: 1 }).events();
  const stored = { isTwice: false };
  void Promise.all([events.next(), events.next()]).then(() => (stored.isTwice = true));
  while (!stored.isTwice && performance.now() < beganMs + 20_000) await job.progress(1);
  assert.ok(stored.isTwice && performance.now() - beganMs > 240);
});

test('calls in one turn share a promise, which also resolves after the end of the job or the client', async (t) => {
  const { kv, queue } = await start(t);
  await queue.add(1);
  const job = await next(queue);
  for (const end of [() => job.done(), () => kv.close(), async () => undefined]) {
    const turn = job.progress(1);
    assert.ok(turn instanceof Promise && turn === job.progress(2));
    await turn;
    await end();
  }
});

// The compiler checks most of this test.
test('callers and mocks may take the result for a promise or for nothing', async (t) => {
  const { queue } = await start(t);
  await queue.add(1);
  const job = await next(queue);
  const report = (percent: number): void => job.progress(percent);
  report(1);
  const turn: Promise<void> = job.progress(2);
  // @ts-expect-error It is no other value.
  assert.ok(Number.isNaN(Math.abs(job.progress(2))));
  const turns: Promise<unknown>[] = [turn, job.progress(3), job.progress(4).then((nothing) => nothing)];
  assert.deepEqual(await Promise.all([...turns, job.progress(5)]), [undefined, undefined, undefined, undefined]);

  const seen: unknown[] = [];
  const plain = (value: unknown): void => void seen.push(value);
  const waiting = async (value: unknown): Promise<void> => plain(value);
  const mocks: Pick<Job, 'progress'>[] = [
    { progress: (value) => plain(value) },
    { progress: (value) => waiting(value) },
    // Libraries for mocks derive their types in this way.
    { progress: (value: unknown): ReturnType<Job['progress']> => plain(value) },
    { progress: (value: unknown): ReturnType<Job['progress']> => waiting(value) },
  ];
  for (const [at, mock] of mocks.entries()) await mock.progress(at);
  assert.deepEqual(seen, [0, 1, 2, 3]);
});

test('who follows the progress reads the value of the job once', async (t) => {
  const node = await memoryNode(t);
  const tap = tappedClient(node.clientAddress ?? '');
  t.after(() => tap.client.close());
  const id = await node.queue('q').add('x'.repeat(20_000));
  const values = tap.client.queue('q').progress(id);
  for (const step of numbers(5)) {
    await node.json.set(`queues/q/progress/${id}`, step);
    assert.equal((await values.next()).value, step);
  }
  assert.ok(tap.bytes < 30_000, `${tap.bytes} bytes`);
});

test('return(), throw() and the signal end a waiting iterator and its watches', async (t) => {
  const { kv, queue } = await start(t);
  const id = await queue.add(1);
  const { mock } = t.mock.method(KvView.prototype, 'watch');
  const stop = new AbortController();
  const followers = numbers(3).map(() => queue.progress(id, { signal: stop.signal }));
  const ends = Promise.all(
    followers.map((values) =>
      values.next().then(
        ({ done }) => done,
        ({ code }) => code,
      ),
    ),
  );
  await kv.advance(0);
  await followers[0]?.return(undefined);
  await assert.rejects(async () => followers[1]?.throw(new Error('gone')), /gone/);
  stop.abort();
  assert.deepEqual(await ends, [true, true, 'CANCELLED']);
  assert.deepEqual(new Set(mock.calls.map((call) => call.arguments[0]?.signal?.aborted)), new Set([true]));
  await assert.rejects(queue.progress(id, { signal: stop.signal }).next(), { code: 'CANCELLED' });
});
