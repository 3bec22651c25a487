/** A queue in virtual time, with a job that was replaced while it is held. */
import type { TestContext } from 'node:test';
import { next, start } from './queue-rig.js';

export const replacing = { id: 'a/1', replace: true };

export async function withSecondJob(t: TestContext) {
  const { kv, queue } = await start(t);
  await queue.add('old', { ...replacing, attempts: 3 });
  const first = await next(queue);
  return { kv, queue, first, id: await queue.add('new', replacing) };
}
