/** A queue in virtual time, and ways to read its jobs. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import type { JobState } from '../recipes/queue/reading/job-lists.js';
import type { Queue } from '../recipes/queue/queue.js';

export async function start(t: TestContext) {
  const kv = await testNode();
  t.after(() => kv.close());
  return { kv, queue: kv.queue('q') };
}

export const next = async (queue: Queue) => (await queue.take({ wait: 0 })) ?? assert.fail('no job is free');

export async function valuesIn(queue: Queue, state: JobState = 'waiting', limit = 2): Promise<unknown[]> {
  const values: unknown[] = [];
  let cursor: string | undefined;
  do {
    const page = await queue.list(state, { limit, cursor });
    assert.ok(page.jobs.length === limit || page.cursor === undefined);
    values.push(...page.jobs.map(({ value }) => value));
    cursor = page.cursor;
  } while (cursor !== undefined);
  return values;
}
