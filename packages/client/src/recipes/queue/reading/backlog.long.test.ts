import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import * as fc from 'fast-check';
import { next, start } from '../../../testing/queue-rig.js';

test('the age is that of the oldest job that a list shows as waiting', async () => {
  const step = fc.record({
    kind: fc.constantFrom('add', 'add', 'add', 'hold', 'done', 'done', 'retry', 'cancel'),
    group: fc.constantFrom(undefined, 'a', 'a', 'a b', 'a/b', 'ab', '\uff01', '😀'),
  });
  const property = fc.property(fc.array(step, { minLength: 10, maxLength: 25 }), async (steps) => {
    await using kv = await testNode();
    const queue = kv.queue('q', { backoff: '1h', timeout: '1h' });
    const addedMs = new Map<string, number>();
    for (const [at, { kind, group }] of steps.entries()) {
      if (kind === 'add') for (const id of await queue.addMany([1, 2], { group })) addedMs.set(id, at * 1_000);
      const job = kind === 'add' ? undefined : await queue.take({ wait: 0 });
      if (kind === 'done' || kind === 'retry') await job?.[kind]();
      if (kind === 'cancel' && job !== undefined) await queue.remove(job.id, { force: true });
      await kv.advance('1s');
      const ages = (await queue.list('waiting')).jobs.map(({ id }) => (at + 1) * 1_000 - (addedMs.get(id) ?? 0));
      assert.equal(await queue.oldestWaitingMs(), Math.max(0, ...ages));
    }
  });
  await fc.assert(property, { numRuns: 30, seed: 1 });
});

test('a head that was deleted by hand does not count, but the jobs behind it do', async (t) => {
  const { kv, queue } = await start(t);
  for (const value of [1, 2]) {
    await queue.add(value, { group: 'a' });
    await kv.advance('1s');
  }
  const [head] = await kv.list({ prefix: 'queues/q/jobs/' }).toArray();
  await kv.delete(head?.key ?? '');
  assert.equal(await queue.oldestWaitingMs(), 1_000);
});

test('the oldest job is found behind large groups whose heads are all active and older', async (t) => {
  const { kv, queue } = await start(t);
  const groups = ['a', 'a b', 'b', '\uff01', '😀', 'z'];
  for (const group of groups) await queue.add(0, { group });
  for (const _ of groups) await next(queue);
  for (const oldest of groups) {
    await kv.advance('1s');
    await queue.add(1, { group: oldest });
    await kv.advance('1s');
    for (const group of groups) await queue.addMany(Array(70).fill(0), { group });
    assert.equal(await queue.oldestWaitingMs(), 1_000, oldest);
    await queue.clear('waiting');
  }
});
