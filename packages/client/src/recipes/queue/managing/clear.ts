/**
 * `queue.clear`: deletes all waiting, delayed or dead jobs, or those of one group, a page at a time.
 *
 * Clearing must work on a full node, where it is needed most. Such a node compacts its history early, so the pages are
 * not read at one revision. The node refuses new data, so the transactions only delete. No value is read, because for
 * HTTP requests this code runs in a node. The exception is a group that has lost its head, and has jobs left: it is
 * advanced.
 */
import { ClientError, invalidArgument, partlyDone } from '../../../base/errors.js';
import { throwFirstError } from '../../../kv/many.js';
import { needsNewRead } from '../../recipe.js';
import { chunksOf, type Size } from '../helpers/batches.js';
import { repairGroups } from '../groups/group-repair.js';
import { isMovedHead, type JobKeys, keysOf, keysToDelete } from '../formats/job-keys.js';
import { revisionOf, searchAt } from '../reading/job-lists.js';
import type { Found } from '../reading/job-search.js';
import { commitRemoval } from '../adding/order-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';

/** The states whose jobs `clear` can delete. */
export type ClearState = 'waiting' | 'delayed' | 'dead';

/** Parked jobs count as waiting. */
type Kind = ClearState | 'parked';

export const clearStates: readonly ClearState[] = ['waiting', 'delayed', 'dead'];
const PAGE_JOBS = 250;

export function checkClearState(state: unknown): ClearState {
  const known = clearStates.find((each) => each === state);
  if (known !== undefined) return known;
  const given = typeof state === 'string' ? JSON.stringify(state) : `of type ${typeof state}`;
  throw invalidArgument('state', `the state to clear is ${given}; allowed: ${clearStates.join(', ')}`);
}

/** Resolves with the number of deleted jobs. */
export async function clearJobs(call: QueueCall, state: ClearState, group?: string): Promise<number> {
  const began = await revisionOf(call);
  const history = call.deps.history();
  let cleared = 0;
  const clearPages = async (kind: Kind): Promise<void> => {
    const clear = async (jobs: readonly JobKeys[]): Promise<void> => {
      if (history !== call.deps.history()) {
        throw new ClientError('HISTORY_CHANGED', 'the keyspace was restored or created again during clear()');
      }
      if (await deleteJobs(call, kind, jobs, began)) cleared += jobs.length;
      else if (jobs.length > 1) await clearAll(jobs.map((job) => [job]));
    };
    const clearAll = async (chunks: Iterable<JobKeys[]>): Promise<void> =>
      throwFirstError(await Promise.allSettled(Array.from(chunks, clear)));
    // Parked jobs may have become heads since the call began.
    let readAt: number | undefined = kind === 'waiting' ? undefined : began;
    for (let from: string | undefined = ''; from !== undefined;) {
      const before = cleared;
      const [page, revision] = await pageOf(call, kind, group, from, readAt);
      const jobs = page.flatMap(({ name, modRevision = 0 }) => {
        const keys = keysOf(call.prefix, name);
        return modRevision <= began || isMoved(keys, kind) ? keys : [];
      });
      await clearAll(chunksOf(jobs, (keys) => sizeOf(keys, kind)));
      if (kind !== 'parked') await repairGroups(call, jobs);
      // Newer jobs are passed at one revision, or fast producers could keep this loop from ending.
      readAt = cleared === before ? revision : undefined;
      from = page[PAGE_JOBS - 1]?.name.concat('\0');
    }
  };
  try {
    // The parked jobs go first, or the deletion of each head would advance its group.
    if (state === 'waiting') await clearPages('parked');
    await clearPages(state);
    return cleared;
  } catch (error) {
    if (cleared === 0 || !(error instanceof ClientError)) throw error;
    throw partlyDone(error, `at least ${cleared} ${state} jobs were deleted; repeat the call for the others`);
  }
}

async function pageOf(
  call: QueueCall,
  state: Kind,
  group: string | undefined,
  from: string,
  readAt: number | undefined,
): Promise<[page: Found[], revision: number]> {
  for (let revision = readAt ?? (await revisionOf(call)); ; revision = await revisionOf(call)) {
    try {
      return [await (await searchAt(call, revision, group))[state](PAGE_JOBS, from), revision];
    } catch (error) {
      if (!needsNewRead(error)) throw error;
    }
  }
}

/**
 * Deletes the jobs. False, and nothing is deleted, if a worker has taken one of the jobs, or a job has otherwise left
 * the state.
 */
async function deleteJobs(
  { deps: { kv }, deadline }: QueueCall,
  state: Kind,
  jobs: readonly JobKeys[],
  began: number,
): Promise<boolean> {
  const txn = kv.txn();
  for (const keys of jobs) {
    const found = { waiting: keys.job, parked: keys.parked ?? keys.job, delayed: keys.mark, dead: keys.dead }[state];
    txn.if(found, 'version', '>', 0);
    if (isMoved(keys, state)) txn.if(keys.pointer ?? found, 'createRevision', '<', began + 1);
    else txn.if(found, 'modRevision', '<', began + 1);
    if (state === 'waiting') txn.if(keys.mark, 'version', '=', 0);
    if (state === 'delayed') txn.if(keys.job, 'version', '>', 0);
    for (const key of deletedKeys(keys, state)) txn.delete(key);
  }
  const { succeeded, cleanUp } = await commitRemoval(kv, txn, jobs, deadline);
  await cleanUp;
  return succeeded;
}

/** A parked job is written again when it becomes the head, so only its pointer tells when it was added. */
function isMoved(keys: JobKeys, state: Kind): boolean {
  return state === 'waiting' && isMovedHead(keys);
}

function deletedKeys(keys: JobKeys, state: Kind): string[] {
  return keysToDelete(keys, state === 'dead' ? ['dead', 'oversized', 'id'] : [state, 'id']);
}

function sizeOf(keys: JobKeys, state: Kind): Size {
  // The further operation is for the `order` key.
  const operations = deletedKeys(keys, state).length + 1;
  return { operations, characters: 2 * operations * keys.uncounted.length };
}
