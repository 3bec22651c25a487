/**
 * Looks up a job by its id, and removes it. A worker could take the job between the check and the deletion, so the
 * deletion is a compare-and-swap on the key `tries`, which each take writes.
 *
 * Removing a job that a worker holds *cancels* it. The job and the keys of its id are deleted, so the id is free at
 * once. Its mark is written again, with the same value and lease: that fences the worker's ending, also in 0.7.0, and
 * keeps the job visible until the handler has ended. In a group, `tries` is written with it, so that the job still
 * counts as held and the group waits. The worker then deletes both, and advances the group (`endings.ts`); or else a
 * repair does.
 */
import { ClientError } from '../../../base/errors.js';
import type { KeyValue } from '../../../base/key-value.js';
import type { DeleteResult } from '../../../kv/key-calls.js';
import { readAdvances, writeAdvance } from '../groups/groups.js';
import { addedTimeIn, type JobKeys, keysOf, keysToDelete, pointerOf, timeIn } from '../formats/job-keys.js';
import { commitRemoval } from '../adding/order-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import type { QueueStore } from '../reading/queue-store.js';

/** A job or dead letter as it was read. */
export interface StoredJob {
  readonly keys: JobKeys;
  /** The modRevision of `tries`. A worker that takes the job changes it. */
  readonly triesRevision: number;
  readonly isHeld: boolean;
}

/** `partly`: a worker holds one job of a chain, and another was deleted. */
export type Removal = 'removed' | 'partly' | 'held' | 'missing';

/** Which job with an id to remove. */
export interface Which {
  /** Only the job at this position; see {@link checkPosition}. */
  readonly position?: string | undefined;
  /** Also removes a job that a worker holds. */
  readonly force?: boolean | undefined;
}

/**
 * The notice of a cancel stays for callers that ask for the result just afterwards, as between two requests over HTTP.
 */
const CANCEL_NOTICE_TTL = '5m';

/** The keys that a job with this id has if it exists. Undefined if no job can have this id. */
export async function findJob(
  { deps, prefix, deadline }: QueueCall<QueueStore>,
  id: string,
  revision?: number,
): Promise<{ readonly keys: JobKeys | undefined; readonly pointer: KeyValue | undefined }> {
  const pointer = await deps.kv.get(pointerOf(prefix, id), { revision, ...deadline.step() });
  const name = pointer?.text() ?? id;
  return { keys: name.includes('/') ? undefined : keysOf(prefix, name), pointer };
}

/**
 * An id can pass to another job, but the position at the start of a job's name cannot. So a caller that has shown a job
 * to a user gives its position, and changes no other job. A job that has become the head of its group since then is
 * known by its time of adding.
 */
export function checkPosition(keys: JobKeys | undefined, position: string | undefined): void {
  if (position === undefined || keys?.name.startsWith(position) === true) return;
  const addedMs = keys && addedTimeIn(keys.name);
  if (addedMs !== timeIn(keys?.name ?? '') && addedMs === timeIn(position)) return;
  throw new ClientError('CONDITION_FAILED', 'the job has changed or is gone, so nothing was done');
}

/** Only a worker that takes the job writes `mark` and `tries` at once. */
export function isHeld(mark: KeyValue | undefined, tries: KeyValue | undefined): boolean {
  return tries !== undefined && mark?.modRevision === tries.modRevision;
}

/**
 * Whether this is the mark of a cancelled job. The only other mark that is written twice is a delay's, which has no
 * token.
 */
export function isCancelled(mark: KeyValue | undefined): boolean {
  return mark !== undefined && mark.version > 1 && /^\d+\.\d/.test(mark.text());
}

/** Removes one job, but not the jobs that replace it; see `removeJob` in `chains.ts`. */
export async function removeOneJob(call: QueueCall, id: string, which: Which): Promise<Removal> {
  const { deadline } = call;
  const { kv } = call.deps;
  for (;;) {
    const { keys, pointer } = await findJob(call, id);
    checkPosition(keys, which.position);
    if (keys === undefined) return 'missing';
    // A worker that takes the job after this read writes `tries`, and so fails the comparison.
    const [tries, mark] = await kv.getMany([keys.tries, keys.mark], deadline.step());
    if (isCancelled(mark)) return 'missing';
    const lock = isHeld(mark, tries) ? mark : undefined;
    if (lock !== undefined && which.force !== true) return 'held';
    const txn = kv.txn().if(keys.tries, 'modRevision', '=', tries?.modRevision ?? 0);
    const staying = lock === undefined ? [] : [keys.mark, keys.group && keys.tries];
    for (const key of keysToDelete(keys)) if (!staying.includes(key)) txn.delete(key);
    // `runNow` and `replace` can give a job its first pointer.
    txn.if(pointerOf(call.prefix, id), 'modRevision', '=', pointer?.modRevision ?? 0);
    if (pointer !== undefined) txn.delete(pointer.key).delete(keys.result);
    if (lock !== undefined) {
      txn.if(keys.mark, 'modRevision', '=', lock.modRevision).set(keys.mark, lock.value, { ttl: 'keep' });
      txn.set(keys.notice, JSON.stringify({ code: 'JOB_CANCELLED' }), { ttl: CANCEL_NOTICE_TTL });
      if (keys.group !== undefined) txn.set(keys.tries, '');
    } else if (keys.group !== undefined) {
      const [advance] = await readAdvances(call, [keys]);
      if (advance?.head) writeAdvance(txn, advance);
    }
    const { succeeded, results, cleanUp } = await commitRemoval(kv, txn, [keys], deadline);
    await cleanUp;
    const ofValue = results.slice(0, keys.parked === undefined ? 2 : 3) as DeleteResult[];
    if (succeeded) return ofValue.some(({ deleted }) => deleted) ? 'removed' : 'missing';
  }
}
