/** Dead letters at a quota. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numbers, setUp } from '../../../testing/queue-workers.js';

for (const [bytes, isError, wholeLetters] of [
  [1_000, false, 62],
  [1_000, true, 62],
  [30_000, false, 2],
] as const) {
  test(`at a quota, ${isError ? 'errors' : 'texts'} of ${bytes} bytes stay whole as reasons until they fill 64 KiB`, async (t) => {
    const { node } = await setUp(t);
    await node.cluster.keyspaces.create('full', { shards: 1, maxBytes: '128KiB' });
    const queue = node.keyspace('full').queue<string>('q');
    for (const count of [40, 1]) while (await queue.addMany(Array(count).fill('x'.repeat(200))).catch(() => false));
    const reason = 'r'.repeat(bytes);
    for (let job = 0; job < wholeLetters + 5; job += 1)
      await (await queue.take())?.bury(isError ? new Error(reason) : reason);
    const letters = (await queue.deadLetters()).map(({ error, stack }) => [error.length, stack]);
    assert.deepEqual(
      letters.slice(0, wholeLetters),
      numbers(wholeLetters).map(() => [bytes, undefined]),
    );
    assert.deepEqual(letters.at(-1), [38, undefined]);
  });
}

test('whole reasons leave room to take and bury all other jobs, also with a small quota', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('full', { shards: 1, maxBytes: '64KiB' });
  const queue = node.keyspace('full').queue<string>('q');
  let added = 0;
  while (await queue.addMany(Array(5).fill('x'.repeat(1_000))).catch(() => false)) added += 5;
  // They get shorter, so that they fill the last of their room.
  for (let job = 0; job < added; job += 1)
    await (await queue.take())?.bury('r'.repeat(Math.max(500, 40_000 >> (job / 2))));
  assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, dead: added });
});

test('a worker whose claims find no room runs one job at a time, so that each has room to end', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('full', { shards: 1, maxBytes: '64KiB' });
  const queue = node.keyspace('full').queue<string>('q');
  let left = 0;
  while (await queue.addMany(Array(5).fill('x'.repeat(1_000))).catch(() => false)) left += 5;
  for (let job = 0; job < 30; job += 1, left -= 1)
    await (await queue.take())?.bury('r'.repeat(Math.max(500, 40_000 >> (job / 2))));
  const active = new Set<number>();
  await new Promise<void>((resolve) => {
    const run = async (job: { bury(reason: string): Promise<unknown> }): Promise<void> => {
      for (let reads = 0; reads < 3; reads += 1) active.add((await queue.counts()).active);
      await job.bury('no');
      left -= 1;
      if (left === 0) resolve();
    };
    void queue.work(run, { concurrency: 8, signal: t.signal });
  });
  assert.deepEqual([...active], [1]);
});
