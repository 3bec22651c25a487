import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import * as fc from 'fast-check';
import { next, start, valuesIn } from '../../../testing/queue-rig.js';
import type { Queue } from '../queue.js';
import type { Job } from '../running/job.js';
import { type JobState, jobStates } from './job-lists.js';

/** They sort differently under `groups` and under `parked`, as keys and as strings, or begin like each other. */
const GROUPS = ['a', 'a b', 'a/b', 'a%:', 'ab', '~', '\uff01', '😀'];
const anyGroup = fc.constantFrom(undefined, ...GROUPS);

async function idsIn(queue: Queue, state: JobState, group?: string, limit = 1_000): Promise<string[]> {
  const ids: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await queue.list(state, { group, limit, cursor });
    ids.push(...page.jobs.map(({ id }) => id));
    ({ cursor } = page);
  } while (cursor !== undefined);
  return ids;
}

test('pages list each job that waits throughout, while others end, are removed and are added', async () => {
  const step = fc.record({ kind: fc.constantFrom('take', 'done', 'remove', 'remove', 'add'), at: fc.nat(40) });
  const plan = fc.record({
    jobs: fc.array(fc.constantFrom(undefined, 'a', 'a', 'a', ...GROUPS), { minLength: 8, maxLength: 24 }),
    group: fc.constantFrom(undefined, undefined, 'a'),
    limit: fc.integer({ min: 1, max: 4 }),
    between: fc.array(fc.array(step, { maxLength: 3 }), { minLength: 12, maxLength: 12 }),
  });
  const property = fc.property(plan, async ({ jobs, group, limit, between }) => {
    await using kv = await testNode();
    const queue = kv.queue('q');
    for (const [at, each] of jobs.entries()) await queue.add(at, { id: `${at}`, group: each });
    const left = new Set(await idsIn(queue, 'waiting', group));
    assert.deepEqual(await idsIn(queue, 'waiting', group, limit), [...left]);
    const held: Job<unknown>[] = [];
    let cursor: string | undefined;
    for (let pages = 0; pages === 0 || cursor !== undefined; pages += 1) {
      assert.ok(pages <= jobs.length + GROUPS.length, 'the list ends');
      const page = await queue.list('waiting', { group, limit, cursor });
      assert.ok(page.jobs.length <= limit);
      for (const job of page.jobs) {
        assert.deepEqual([job.state, job.group], ['waiting', group ?? job.group]);
        left.delete(job.id);
      }
      ({ cursor } = page);
      for (const { kind, at } of cursor === undefined ? [] : (between[pages] ?? [])) {
        if (kind === 'add') await queue.add(0, { group: GROUPS[at % GROUPS.length] });
        if (kind === 'done') await held.shift()?.done();
        const waiting = kind === 'remove' ? await idsIn(queue, 'waiting') : [];
        const removed = waiting[at % Math.min(3, waiting.length)];
        if (removed !== undefined && (await queue.remove(removed))) left.delete(removed);
        const job = kind === 'take' ? await queue.take({ wait: 0 }) : undefined;
        if (job !== undefined && held.push(job)) left.delete(job.id);
      }
    }
    assert.deepEqual([...left], []);
  });
  await fc.assert(property, { numRuns: 60, seed: 1 });
});

test('a list ends although producers add jobs and groups faster than it reads', async (t) => {
  const { queue } = await start(t);
  const add = async (round: number): Promise<void> => {
    for (const options of [{}, { group: 'a' }, { group: `new-${round}` }, { delay: '1h' }])
      await queue.addMany([round, round], options);
  };
  for (const [state, values] of [
    ['waiting', [0, 0, 0, 0, 0, 0]],
    ['delayed', [0, 0]],
  ] as const) {
    await queue.clear(state);
    await add(0);
    const listed: unknown[] = [];
    let cursor: string | undefined;
    do {
      const page = await queue.list(state, { limit: 1, cursor });
      assert.ok(listed.push(...page.jobs.map(({ value }) => value)) < 10);
      ({ cursor } = page);
      await add(listed.length);
    } while (cursor !== undefined);
    assert.deepEqual(listed, values);
  }
});

test('a cursor of 0.7.0 continues behind its job', async (t) => {
  const { queue } = await start(t);
  await queue.addMany([1, 2, 3, 4], { group: 'a' });
  await queue.add(5);
  const all = await valuesIn(queue);
  for (const limit of [1, 2, 3, 4]) {
    const cursor = (await queue.list('waiting', { limit })).cursor?.split('/')[0];
    const { jobs } = await queue.list('waiting', { cursor });
    assert.deepEqual(
      jobs.map(({ value }) => value),
      all.slice(limit),
    );
  }
});

test("with a group, list, counts and clear see that group's part of each state", async () => {
  const plan = fc.record({
    jobs: fc.array(fc.oneof(anyGroup, fc.constantFrom('a', 'ab')), { minLength: 6, maxLength: 20 }),
    endings: fc.array(fc.constantFrom('hold', 'bury', 'bury', 'retry', 'cancel'), { minLength: 2, maxLength: 8 }),
    group: fc.constantFrom('a', 'a', 'ab', ...GROUPS),
    cleared: fc.constantFrom('waiting', 'delayed', 'dead'),
  });
  const property = fc.property(plan, async ({ jobs, endings, group, cleared }) => {
    await using kv = await testNode();
    const queue = kv.queue('q', { backoff: '1h' });
    for (const each of jobs) await queue.add(0, { group: each });
    for (const ending of endings) {
      const job = await queue.take({ wait: 0 });
      if (ending === 'bury') await job?.bury('no');
      if (ending === 'retry') await job?.retry();
      if (ending === 'cancel' && job !== undefined) await queue.remove(job.id, { force: true });
    }
    const all = async () => (await Promise.all(jobStates.map((state) => queue.list(state)))).flatMap((p) => p.jobs);
    const before = await all();
    const counts = await queue.counts({ group });
    for (const state of jobStates) {
      const ids = before.filter((job) => job.group === group && job.state === state).map(({ id }) => id);
      assert.deepEqual([await idsIn(queue, state, group, 1), counts[state]], [ids, ids.length], state);
    }
    assert.equal(await queue.clear(cleared, { group }), counts[cleared]);
    assert.deepEqual(await queue.counts({ group }), { ...counts, [cleared]: 0 });
    assert.deepEqual(
      (await all()).filter((job) => job.group !== group),
      before.filter((job) => job.group !== group),
    );
    // The group goes on unless its head is still active or delayed.
    await queue.add('last', { group });
    const { active, delayed, waiting } = await queue.counts({ group });
    let ran = 0;
    for (let job; (job = await queue.take({ wait: 0 })) !== undefined; await job.done())
      ran += Number(job.group === group);
    assert.equal(ran, active + delayed > 0 ? 0 : waiting);
  });
  await fc.assert(property, { numRuns: 40, seed: 1 });
});

test('the mark of a cancelled job hides no waiting job behind thousands of delayed ones', async (t) => {
  const { kv, queue } = await start(t);
  await queue.addMany(Array(6_000).fill(0), { delay: '1h', priority: 1 });
  await queue.addMany(['cancelled', 'waits']);
  await queue.remove((await next(queue)).id, { force: true });
  await kv.advance('2s');
  assert.deepEqual([await valuesIn(queue), await queue.oldestWaitingMs()], [['waits'], 2_000]);
});
