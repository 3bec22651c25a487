/**
 * What happens to new jobs that have an id. The key `ids/ID` names the job that has it. A producer reads this key, and its
 * transaction fails if the key has changed since, or if a worker has taken the job that it replaces.
 */
import type { Txn } from '../../kv/txn.js';
import { type JobKeys, keysOf, keysToDelete, pointerOf, POSITION_DIGITS } from './job-keys.js';
import type { ProducerDeps, QueueCall } from './queue-prefix.js';
import { findJob, isHeld } from './stored-jobs.js';

export interface NamedJob {
  readonly id: string | undefined;
  readonly keys: JobKeys;
  readonly replaces: boolean;
}

export interface IdState {
  /** The modRevision of the pointer. */
  readonly revision: number;
  /** Whether a job or dead letter has this id. */
  readonly isUsed: boolean;
  /** Only read for a job that replaces another. These keys may not exist. */
  readonly old?: { readonly keys: JobKeys; readonly triesRevision: number; readonly isHeld: boolean };
}

/** What a transaction does for its new jobs. */
export interface Plan<Job> {
  /** In their order. A job that is missing here is a duplicate, or was replaced by a later one. */
  readonly written: ReadonlyMap<Job, JobKeys>;
  readonly duplicates: ReadonlySet<Job>;
  /** The stored jobs that it deletes. */
  readonly replaced: readonly JobKeys[];
}

/** The keys of the old job, and its `order` key. */
export const REPLACE_OPERATIONS = 8;

export async function readIds(
  call: QueueCall<ProducerDeps>,
  jobs: readonly Omit<NamedJob, 'keys'>[],
): Promise<Map<string, IdState>> {
  const replaces = new Map<string, boolean>();
  for (const job of jobs) if (job.id !== undefined) replaces.set(job.id, replaces.get(job.id) === true || job.replaces);
  const reads = [...replaces].map(async ([id, readsOld]) => [id, await readId(call, id, readsOld)] as const);
  return new Map(await Promise.all(reads));
}

export async function readId(call: QueueCall<ProducerDeps>, id: string, readsOld = false): Promise<IdState> {
  const { deps, deadline } = call;
  const { keys, pointer } = await findJob(call, id);
  const revision = pointer?.modRevision ?? 0;
  if (keys === undefined || (pointer === undefined && !readsOld)) return { revision, isUsed: false };
  // A job with a generated id has no pointer.
  const found = pointer ?? (await deps.kv.getMany([keys.job, keys.dead], deadline.step())).find(Boolean);
  if (found === undefined) return { revision, isUsed: false };
  // A worker of an earlier version leaves the pointer behind.
  const wanted = [keys.job, keys.dead, ...(readsOld ? [keys.mark, keys.tries] : [])];
  const [job, dead, mark, tries] = await deps.kv.getMany(wanted, { revision: found.revision, ...deadline.step() });
  const isUsed = (job ?? dead) !== undefined;
  if (!readsOld || !isUsed) return { revision, isUsed };
  return { revision, isUsed, old: { keys, triesRevision: tries?.modRevision ?? 0, isHeld: isHeld(mark, tries) } };
}

/** Adds the comparisons to the transaction, and the deletion of the jobs that are replaced. */
export function planJobs<Job extends NamedJob>(
  txn: Txn,
  prefix: string,
  jobs: readonly Job[],
  states: ReadonlyMap<string, IdState>,
): Plan<Job> {
  const plan = { written: new Map<Job, JobKeys>(), duplicates: new Set<Job>(), replaced: [] as JobKeys[] };
  const owners = new Map<string, Job>();
  for (const job of jobs) {
    const { id = '', keys, replaces } = job;
    const [state, owner] = [states.get(id), owners.get(id)];
    if (state === undefined) plan.written.set(job, keys);
    else if (!replaces && (state.isUsed || owner !== undefined)) plan.duplicates.add(job);
    else if (state.old?.isHeld === true) plan.written.set(job, keysOf(prefix, keys.name.slice(0, POSITION_DIGITS)));
    else {
      if (owner !== undefined) plan.written.delete(owner);
      owners.set(id, job);
      plan.written.set(job, keys);
    }
  }
  for (const [id, { revision, old }] of states) {
    if (!owners.has(id)) continue;
    txn.if(pointerOf(prefix, id), 'modRevision', '=', revision);
    if (old === undefined) continue;
    txn.if(old.keys.tries, 'modRevision', '=', old.triesRevision);
    for (const key of keysToDelete(old.keys)) txn.delete(key);
    plan.replaced.push(old.keys);
  }
  return plan;
}
