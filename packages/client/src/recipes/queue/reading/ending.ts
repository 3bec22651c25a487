/** What is still stored about a job that is done or was cancelled, for the command and the dashboard. */
import { noticeOf, resultOf } from '../formats/job-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import type { QueueStore } from './queue-store.js';
import { endedWithout } from './results.js';

export interface Ending {
  readonly state: 'done' | 'cancelled';
  /** The result as JSON. Empty if the job has returned nothing. */
  readonly result?: string;
  /** Why the job has no result. */
  readonly error?: string;
}

/** Call this after a read that has not found the job, so that a job that ends meanwhile is not missed. */
export async function readEnding(call: QueueCall<QueueStore>, id: string): Promise<Ending | undefined> {
  const { deps, prefix, deadline } = call;
  const [result, notice] = await deps.kv.getMany([resultOf(prefix, id), noticeOf(prefix, id)], deadline.step());
  if (result !== undefined) return { state: 'done', result: result.text() };
  const error = notice && endedWithout(id, notice);
  return error && { state: error.code === 'JOB_CANCELLED' ? 'cancelled' : 'done', error: error.message };
}
