/**
 * `queue.runNow`: makes a delayed job available at once, like `promote` in BullMQ.
 *
 * Deleting the mark that delays the job is not enough. Its key sorts by the time when it was due, so in a busy queue it
 * would still wait until then. So the job is rewritten under the name of a job that is due now, and the key `ids/ID`
 * keeps its id valid. A job in a backoff or a group keeps its name and position. So does a job that cannot be
 * rewritten, because it fills a request or there is no room.
 */
import { wallMs } from '../../recipe.js';
import { findCurrentJob } from '../adding/chains.js';
import { type JobKeys, keysOf, nameAt, placeOf, PRIORITY_MS } from '../formats/job-keys.js';
import { readerAt, revisionOf } from '../reading/job-lists.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import { checkPosition } from './stored-jobs.js';

/** See "Full nodes" and "The largest jobs" in `README.md`. */
const cannotMove: ReadonlySet<unknown> = new Set(['NO_SPACE', 'REQUEST_TOO_LARGE']);

/** False if no delayed job has this id. */
export async function runJobNow(call: QueueCall, id: string, position?: string): Promise<boolean> {
  const { deps, deadline } = call;
  for (let mayMove = true; ;) {
    const revision = await revisionOf(call);
    const { keys } = await findCurrentJob(call, id, revision);
    checkPosition(keys, position);
    const [mark] = keys ? await readerAt(call, revision).list({ start: keys.mark, end: `${keys.mark}\0` }, 1) : [];
    if (keys === undefined || mark?.expiresAtMs === undefined) return false;
    const wanted = [keys.job, keys.options, keys.tries];
    const [job, options, tries] = await deps.kv.getMany(wanted, { revision, ...deadline.step() });
    if (job === undefined) return false;
    const txn = deps.kv.txn();
    // The delay may have ended since, and the mark may now belong to a worker.
    txn.if(keys.mark, 'modRevision', '=', mark.modRevision ?? 0).delete(keys.mark);
    const moved =
      mayMove && (tries ?? keys.group) === undefined ? keysDueNow(call, keys, mark.expiresAtMs, revision) : undefined;
    if (moved?.pointer !== undefined) {
      txn.delete(keys.job).set(moved.pointer, moved.name).set(moved.job, job.value);
      if (options !== undefined) txn.delete(keys.options).set(moved.options, options.value);
    }
    try {
      if ((await txn.commit(deadline.step())).succeeded) return true;
    } catch (error) {
      const { code }: { readonly code?: unknown } = Object(error);
      if (moved === undefined || !cannotMove.has(code)) throw error;
      mayMove = false;
    }
  }
}

/** Undefined if the job's place is not in the future. */
function keysDueNow(
  { deps, prefix }: QueueCall,
  { name, id }: JobKeys,
  expiresAtMs: number,
  revision: number,
): JobKeys | undefined {
  const nowMs = wallMs(deps);
  const { priority, dueAtMs = nowMs } = placeOf(name, expiresAtMs);
  if (dueAtMs <= nowMs) return undefined;
  const timeMs = Math.max(0, nowMs - priority * PRIORITY_MS);
  return keysOf(prefix, nameAt({ timeMs, revision, chance: deps.random.next(), index: 0 }, id));
}
