import assert from 'node:assert/strict';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { next, start } from '../../../testing/queue-rig.js';

type Done = (error?: Error) => void;

for (const [name, handler] of Object.entries({
  later: (_job: unknown, _done: Done): void => undefined,
  'from an async function': async (_job: unknown, done: Done): Promise<void> => {
    setImmediate(done);
  },
  'at once': (_job: unknown, done: Done): void => done(),
})) {
  for (const concurrency of [1, 2, 8]) {
    test(`work rejects a handler that calls back ${name}, and its jobs keep their attempts; concurrency ${concurrency}`, async (t) => {
      const { kv, queue } = await start(t);
      await queue.addMany([1, 2, 3]);
      const work = queue.work(handler as never, { concurrency, onError: assert.ifError });
      await assert.rejects(work, { code: 'INVALID_ARGUMENT', message: /pass promisify\(handler\)/ });
      await kv.advance(1);
      assert.deepEqual(await queue.counts(), { waiting: 3, delayed: 0, active: 0, dead: 0 });
      const { value, attempt } = await next(queue);
      assert.deepEqual([value, attempt], [1, 1]);
    });
  }
}

test('an async handler may have an optional second parameter', async (t) => {
  const { queue } = await start(t);
  await queue.add(1);
  const stop = new AbortController();
  await queue.work(async (_job: unknown, reason?: string) => stop.abort(reason), { signal: stop.signal });
  assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, dead: 0 });
});

test('with promisify, such a handler finishes and fails jobs, and the signal stops its worker', async (t) => {
  const { kv, queue } = await start(t);
  await queue.addMany(['good', 'bad'], { attempts: 1 });
  const handler = (job: { value: unknown }, done: Done): void =>
    done(job.value === 'bad' ? new Error('no') : undefined);
  const stop = new AbortController();
  const work = queue.work(promisify(handler), { signal: stop.signal, onError: () => undefined });
  await kv.advance(0);
  stop.abort();
  await work;
  assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, dead: 1 });
});
