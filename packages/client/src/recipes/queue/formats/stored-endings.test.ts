/** Opens the fixture `endings`, which `scripts/make-endings-fixture.mjs` has written. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { readFixture } from '@kvorum/server/internal/testing/fixtures.js';
import { start } from '../../../testing/queue-rig.js';

async function open(t: TestContext): ReturnType<typeof start> {
  const { kv, queue } = await start(t);
  const rows = JSON.parse(await readFixture('endings.json.gz')) as [string, string, number | null][];
  for (const [key, value, ttl] of rows) await kv.set(key, value, { ttl: ttl ?? undefined });
  return { kv, queue };
}

test('stored dead letters keep their former ids, which belong to new jobs', async (t) => {
  const { queue } = await open(t);
  const { jobs } = await queue.list('dead');
  assert.deepEqual(
    jobs.map(({ value, group, formerId, error, attempts, backoff }) => [
      value,
      group,
      formerId,
      error,
      attempts,
      backoff,
    ]),
    [
      ['old', undefined, 'plain/1', 'no money', 2, 3_600_000],
      ['old in a group', 'tenant/a', 'grouped/1', 'no card', 2, 3_600_000],
    ],
  );
  for (const { id } of jobs) assert.equal(await queue.remove(id), true);
  const values = [(await queue.get('plain/1'))?.value, (await queue.get('grouped/1'))?.value];
  assert.deepEqual(values, ['new', 'new in a group']);
});

test("a stored job in a backoff keeps its error, its stack and its producer's options", async (t) => {
  const { queue } = await open(t);
  const { state, error, stack, attemptsMade, attempts, backoff } = (await queue.get('failed/1')) ?? {};
  assert.deepEqual(
    [state, error, stack, attemptsMade, attempts, backoff],
    ['delayed', 'no answer', 'Error: no answer\n    at charge (shop.js:7:3)', 1, 2, 3_600_000],
  );
});

test('stored notices say why a job has no result', async (t) => {
  const { queue } = await open(t);
  await assert.rejects(queue.result('cancelled/1'), { code: 'JOB_CANCELLED' });
  await assert.rejects(queue.result('dropped/1'), { code: 'RESULT_DROPPED', message: /it has 1048578 bytes/ });
});

test('all stored jobs run, also behind a cancelled job whose worker is gone, and leave no lasting key', async (t) => {
  const { kv, queue } = await open(t);
  assert.deepEqual(await queue.counts(), { waiting: 3, delayed: 1, active: 0, dead: 2 });
  assert.equal(await queue.retryAll(), 2);
  const [stop, runs] = [new AbortController(), [] as string[]];
  const working = queue.work(({ value, attempt }) => runs.push(`${String(value)} ${attempt}`), { signal: stop.signal });
  await kv.advance('1h');
  stop.abort();
  await working;
  assert.deepEqual(runs.toSorted(), [
    'in a backoff 2',
    'new 1',
    'new in a group 1',
    'next 1',
    'old 1',
    'old in a group 1',
  ]);
  const lasting = (await kv.list({ lifetimes: true }).toArray()).filter((row) => row.expiresAtMs === undefined);
  assert.deepEqual(lasting, []);
});
