/**
 * Deduplication and `replace` for new jobs that have a custom id.
 *
 * Jobs are stored by their position, so the key `ids/ID`, the *pointer*, is a unique index from the id to the job. If
 * an unfinished job has the id, the new job is skipped as a duplicate, or with `replace` takes over the id. A dead
 * letter gives up its id first (`dead-letter.ts`).
 *
 * Producers can race with each other and with workers, so this is a compare-and-swap: a producer reads the pointer, and
 * its transaction fails if that has changed since, or if a worker has taken the job to be replaced. A job that is
 * running already cannot be replaced, and gets a successor instead (`chains.ts`).
 */
import { requestBytesMax } from '@kvorum/protocol';
import { escapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes } from '../../../base/bytes.js';
import type { Txn } from '../../../kv/txn.js';
import type { RecipeDeps } from '../../recipe.js';
import { chunksOf, type Size } from '../helpers/batches.js';
import { type Chain, currentIn, findChain, MEMBERS_MAX, readChain } from './chains.js';
import {
  chainKey,
  type JobKeys,
  keysOf,
  keysToDelete,
  linkOf,
  nameWith,
  noticeOf,
  pointerOf,
  POSITION_DIGITS,
  resultOf,
} from '../formats/job-keys.js';
import type { NewJob } from './new-job.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import { renameLetter } from '../managing/dead-letter.js';
import { findJob, isHeld, type StoredJob } from '../managing/stored-jobs.js';

export interface NamedJob {
  readonly id: string | undefined;
  readonly keys: JobKeys;
  readonly replaces: boolean;
}

export interface IdState {
  /** The modRevision of the pointer. */
  readonly revision: number;
  /** Whether a job or dead letter has this id, or the id stands for a successor. */
  readonly isUsed: boolean;
  /** The keys of the job or dead letter that the id stands for. */
  readonly current?: JobKeys | undefined;
  readonly isDead?: boolean | undefined;
  /** The key of the notice that the id's last job has left, if any. */
  readonly notice?: string | undefined;
  /** The stored job with this id. It is only read if a new job replaces it, and its keys may not exist. */
  readonly old?: StoredJob | undefined;
  /** The id's chain. If no chain is stored, a job that replaces another gets a chain without members. */
  readonly chain?: Chain | undefined;
}

/** What a transaction does for its new jobs. */
export interface Plan<Job> {
  /** The jobs to write, in their order. A job that is missing here is a duplicate, or was replaced by a later job. */
  readonly written: ReadonlyMap<Job, JobKeys>;
  readonly duplicates: ReadonlySet<Job>;
  /** The stored jobs that the transaction deletes. */
  readonly replaced: readonly JobKeys[];
  /** The generated id under which the replacement for an id is stored. */
  readonly successors: ReadonlyMap<string | undefined, string>;
}

type IdJob = Pick<IdState, 'revision' | 'old'> & { readonly id: string };

interface Planning {
  readonly txn: Txn;
  readonly prefix: string;
  readonly replaced: JobKeys[];
}

/** The operations that delete the keys of the old job, and its `order` key. */
export const REPLACE_OPERATIONS = 8;
/**
 * The further operations for a job in a chain: a second old job and its pointer, a result, five links and the chain.
 */
const CHAIN_OPERATIONS = REPLACE_OPERATIONS + 8;
/** All keys in the transaction of a job in a chain, with its comparisons and the names in its values. */
const CHAIN_KEYS = 48;
/** A generated id as JSON in a list. */
const MEMBER_BYTES = POSITION_DIGITS + 3;

export async function readIds(call: QueueCall, jobs: readonly Omit<NamedJob, 'keys'>[]): Promise<Map<string, IdState>> {
  const replaces = new Map<string, boolean>();
  for (const job of jobs) if (job.id !== undefined) replaces.set(job.id, replaces.get(job.id) === true || job.replaces);
  const reads = [...replaces].map(async ([id, readsOld]) => [id, await readId(call, id, readsOld)] as const);
  return new Map(await Promise.all(reads));
}

/** The first reads share a request. Only `replace` follows a generated id to its chain. */
export async function readId(call: QueueCall, id: string, replaces = false): Promise<IdState> {
  const { deps, prefix, deadline } = call;
  const [job, chain, notice] = await Promise.all([
    readOwnJob(call, id, replaces),
    (replaces ? findChain : readChain)(call, id),
    deps.kv.get(noticeOf(prefix, id), deadline.step()),
  ]);
  const own = { ...job, notice: notice?.keyText() };
  if (chain === undefined) return replaces ? { ...own, chain: { id, modRevision: 0, members: [] } } : own;
  const current = currentIn(chain, id)?.job?.keys;
  if (own.isUsed || current?.pointer === undefined) return { ...own, chain };
  const isDead = (await deps.kv.get(current.dead, deadline.step())) !== undefined;
  return { ...own, chain, current, isUsed: true, isDead };
}

/** Like {@link readId}, but first renames a dead letter that has this id. */
export async function readFreeId(call: QueueCall, id: string): Promise<IdState> {
  for (;;) {
    const state = await readId(call, id);
    if (state.isDead !== true || state.current === undefined) return state;
    await renameLetter(call, state.current, id);
  }
}

/**
 * Splits jobs that only fit into one transaction without their chains and notices. Two ids of one chain never share a
 * transaction. A job that has no room for its chain loses the chain in `states`; see "The largest jobs" in `README.md`.
 */
export function splitForChains<Job extends NamedJob & NewJob>(
  deps: RecipeDeps,
  jobs: readonly Job[],
  states: Map<string, IdState>,
  sizeOf: (job: Job) => Size,
): (readonly Job[])[] {
  const chains = [...states.values()].flatMap(({ chain }) => chain?.id ?? []);
  if (chains.length === 0 && !states.values().some(({ notice }) => notice)) return [jobs];
  if (new Set(chains).size < chains.length || jobs[0]?.keys.group !== undefined) return jobs.map((job) => [job]);
  const sizeWithChain = (job: Job): Size => {
    const { id = '', keys, json } = job;
    const state = states.get(id);
    const { operations, characters } = sizeOf(job);
    const size = { operations: operations + Number(state?.notice !== undefined), characters };
    if (state?.chain === undefined) return size;
    const bytes = chainBytes(deps, keys, state.chain);
    if (json.length + bytes > requestBytesMax) states.set(id, { ...state, chain: undefined });
    if (state.chain.members.length === 0 && state.old?.isHeld !== true) return size;
    return { operations: size.operations + CHAIN_OPERATIONS, characters: size.characters + bytes };
  };
  return [...chunksOf(jobs, sizeWithChain, 1)];
}

/** The most bytes that a request has beside the value of a job in this chain. */
function chainBytes({ prefix }: RecipeDeps, keys: JobKeys, { id }: Chain): number {
  const keyBytes =
    prefix.key(keys.oversized).length + toBytes('id', escapeName(JSON.stringify(id))).length + MEMBER_BYTES;
  return CHAIN_KEYS * keyBytes + MEMBERS_MAX * MEMBER_BYTES;
}

async function readOwnJob(call: QueueCall, id: string, readsOld: boolean): Promise<IdState> {
  const { deps, deadline } = call;
  const { keys, pointer } = await findJob(call, id);
  const revision = pointer?.modRevision ?? 0;
  if (keys === undefined || (pointer === undefined && !readsOld)) return { revision, isUsed: false };
  // A job with a generated id has no pointer.
  const found = pointer ?? (await deps.kv.getMany([keys.job, keys.dead], deadline.step())).find(Boolean);
  if (found === undefined) return { revision, isUsed: false };
  // Stored data of early versions has pointers whose job is gone.
  const wanted = [keys.job, keys.dead, ...(readsOld ? [keys.mark, keys.tries] : [])];
  const atRevision = { revision: found.revision, ...deadline.step() };
  const [job, dead, mark, tries] = await deps.kv.getMany(wanted, atRevision);
  const isUsed = (job ?? dead ?? (keys.parked && (await deps.kv.get(keys.parked, atRevision)))) !== undefined;
  const state = { revision, isUsed, current: isUsed ? keys : undefined, isDead: dead !== undefined };
  if (!readsOld || !isUsed) return state;
  return { ...state, old: { keys, triesRevision: tries?.modRevision ?? 0, isHeld: isHeld(mark, tries) } };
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
    else if (state.old?.isHeld === true && state.chain === undefined)
      plan.written.set(job, keysOf(prefix, keys.name.slice(0, POSITION_DIGITS)));
    else {
      if (owner !== undefined) plan.written.delete(owner);
      owners.set(id, job);
      plan.written.set(job, keys);
    }
  }
  const successors = new Map<string, string>();
  for (const [id, state] of states) {
    const owner = owners.get(id);
    if (owner === undefined) continue;
    const { chain, old } = state;
    if (state.notice !== undefined) txn.delete(state.notice);
    const planning = { txn, prefix, replaced: plan.replaced };
    if (chain !== undefined) txn.if(chainKey(prefix, chain.id), 'modRevision', '=', chain.modRevision);
    if (owner.replaces && chain !== undefined && (old?.isHeld === true || newestIn(chain) !== undefined)) {
      const position = owner.keys.name.slice(0, POSITION_DIGITS);
      const successor = planSuccessor(planning, chain, { ...state, id }, position);
      plan.written.set(owner, keysOf(prefix, nameWith(position, successor)));
      successors.set(id, successor);
      continue;
    }
    deleteUnlessHeld(planning, { ...state, id });
    // The id no longer stands for a successor.
    if (chain?.id === id && chain.members.length > 0) txn.delete(linkOf(prefix, id));
  }
  return { ...plan, successors };
}

/**
 * Returns the id for the new value: the id of the newest member if no worker holds that member, or else `generated`.
 * The new job becomes the successor of the other jobs.
 */
function planSuccessor(planning: Planning, chain: Chain, asked: IdJob, generated: string): string {
  const { txn, prefix } = planning;
  const newest = newestIn(chain);
  const successor = newest?.old?.isHeld === false ? newest.id : generated;
  const ids = new Set(chain.members.map(({ id }) => id));
  const linkLast = (id: string, replaced?: string): void => {
    txn.set(linkOf(prefix, id), JSON.stringify({ chain: chain.id, replaced }));
    ids.delete(id);
    ids.add(id);
  };
  const jobs = newest === undefined ? [] : [newest];
  if (asked.id !== newest?.id) jobs.push(asked);
  for (const job of jobs) {
    const { id, old } = job;
    deleteUnlessHeld(planning, job);
    if (id === successor) continue;
    if (old?.isHeld === true) {
      // A job that is outdated already must stay before the newer ones.
      if (!chain.members.some(({ link }) => link?.replaced === old.keys.name)) linkLast(id, old.keys.name);
    } else {
      txn.delete(pointerOf(prefix, id)).delete(resultOf(prefix, id));
      linkLast(id, '');
    }
  }
  linkLast(successor);
  const others = chain.members.filter(({ id }) => !jobs.some((job) => job.id === id));
  const endedFirst = [...others.filter(({ job }) => !job), ...others.filter(({ job }) => job)];
  for (const { id, link } of endedFirst.slice(0, Math.max(0, ids.size - MEMBERS_MAX))) {
    ids.delete(id);
    if (link !== undefined) txn.delete(linkOf(prefix, id));
  }
  txn.set(chainKey(prefix, chain.id), JSON.stringify([...ids]));
  return successor;
}

/**
 * Deletes the id's old job, unless a worker holds it. The transaction fails if the id has another job by then, or if
 * the old job was taken or given back.
 */
function deleteUnlessHeld({ txn, prefix, replaced }: Planning, { id, revision, old }: IdJob): void {
  txn.if(pointerOf(prefix, id), 'modRevision', '=', revision);
  if (old === undefined) return;
  if (old.isHeld) {
    txn.if(old.keys.mark, 'modRevision', '=', old.triesRevision);
    return;
  }
  txn.if(old.keys.tries, 'modRevision', '=', old.triesRevision);
  for (const key of keysToDelete(old.keys)) txn.delete(key);
  replaced.push(old.keys);
}

/** The last job with a generated id that exists. */
function newestIn(chain: Chain): IdJob | undefined {
  const member = chain.members.filter(({ id, job }) => id !== chain.id && job !== undefined).at(-1);
  return member && { id: member.id, revision: member.pointer?.modRevision ?? 0, old: member.job };
}
