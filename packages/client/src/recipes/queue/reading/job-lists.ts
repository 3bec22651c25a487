/**
 * The read-only calls of a queue: `counts`, `get` and `list`.
 *
 * No key stores a job's state. It follows from several keys: for example, a job whose mark has a lease is active, and a
 * job whose mark has a ttl is delayed. So each call reads them as one snapshot, at one revision.
 *
 * The pages of a list have different revisions, because a cursor never expires. Waiting jobs are listed in three
 * passes: those under `jobs`, the parked ones, and the heads of the groups that have advanced since the first page. A
 * parked job that became a head may have escaped the first two passes. But it stays the head for as long as it waits,
 * so the third pass finds it. Each pass leaves out the keys that were created after the first page, so producers cannot
 * prolong the list.
 */
import { queueKey, type QueuePart } from '@kvorum/protocol/internal/recipe-keys.js';
import { checkOptions, shownOption } from '../../../base/call-options-check.js';
import { invalidArgument } from '../../../base/errors.js';
import type { KeyValue } from '../../../base/key-value.js';
import type { CallOptions } from '../../../kv/call-options.js';
import { wallMs } from '../../recipe.js';
import { findCurrentJob } from '../adding/chains.js';
import { attemptIn, type JobWorker } from '../formats/claim-token.js';
import { checkGroup } from '../adding/new-job.js';
import {
  groupKey,
  type JobKeys,
  keysOf,
  nameIn,
  ownOptionsOf,
  parkedPrefix,
  placeOf,
  timeName,
  triesOf,
} from '../formats/job-keys.js';
import { type Found, JobSearch, type KeyReader } from './job-search.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import type { QueueStore } from './queue-store.js';
import { isCancelled, isHeld } from '../managing/stored-jobs.js';
import { letterOf } from '../formats/stored-values.js';

/** How many jobs a queue has in each state. */
export interface QueueCounts {
  /** The jobs that are available to workers, or behind an earlier job of their group. */
  readonly waiting: number;
  /** The jobs that wait for their delay to end, or for their next attempt. */
  readonly delayed: number;
  /** The jobs that a worker holds, including cancelled jobs that have not stopped yet. */
  readonly active: number;
  /** Dead letters. */
  readonly dead: number;
}

/** See {@link QueueCounts}. A job that is done has no state, because it is deleted. */
export type JobState = keyof QueueCounts;

/** A job as `get` or `list` has read it. Points in time are in milliseconds since 1970. */
export interface JobInfo<T = unknown> {
  /** The id that `add` returned. */
  readonly id: string;
  /** The job's state when it was read. */
  readonly state: JobState;
  /** What was passed to `add`. */
  readonly value: T;
  /** The `group` that `add` was given, if any. */
  readonly group?: string;
  /** From 0 to 9. Jobs with a higher priority come first. */
  readonly priority: number;
  /**
   * When a delayed job becomes available, or when any other job first became available. Missing if the job's key was
   * written by hand.
   */
  readonly dueAtMs?: number;
  /** The attempts so far, including one that is running. Missing for a dead letter, and for a cancelled job. */
  readonly attemptsMade?: number;
  /** The job's own option, if `add` was given one. */
  readonly attempts?: number;
  /** The job's own option in milliseconds, if `add` was given one. */
  readonly backoff?: number;
  /** Why the last attempt failed. A dead letter has this field, and so does a job in a backoff if there was room. */
  readonly error?: string;
  /** When the last attempt failed. Can be missing. */
  readonly failedAtMs?: number;
  /** The stack of the last attempt's error, if the error had a stack and there was room. */
  readonly stack?: string;
  /** The id that a dead letter had until a new job was added with that id. */
  readonly formerId?: string;
  /** The process that runs an active job. Missing for a worker of 0.7.0. */
  readonly worker?: JobWorker;
  /** When the worker took an active job, by the worker's clock. */
  readonly startedAtMs?: number;
  /**
   * True for an active job that was removed with `force`, until its handler has ended. Only `list` shows such a job.
   * Its `value` is undefined once the history from before the removal is compacted.
   */
  readonly cancelled?: true;
  /** What an active job last passed to `job.progress`. */
  readonly progress?: unknown;
}

/** The options of a queue's `counts` and `clear`. */
export interface JobGroupOptions extends CallOptions {
  /**
   * Limits the call to the jobs of this group. To find the group's dead letters, the call reads the keys of all dead
   * letters.
   */
  readonly group?: string | undefined;
}

/** The options of a queue's `list`. */
export interface JobListOptions extends JobGroupOptions {
  /** The most jobs in the page, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /**
   * The cursor of the page before. A cursor never expires. A job that waits from the first page to the last is listed,
   * and can be listed twice if its group advances meanwhile. Waiting and delayed jobs that are added after the first
   * page can be missing.
   */
  readonly cursor?: string | undefined;
}

/** The result of a queue's `list`. */
export interface JobPage<T = unknown> {
  /**
   * The jobs in the order of delivery, or active jobs by their start. Jobs that wait behind another job of their group
   * come last, sorted by group.
   */
  readonly jobs: readonly JobInfo<T>[];
  /**
   * The cursor to pass to `list` for the next page. Undefined on the last page. A page with a cursor can have fewer
   * jobs than `limit`.
   */
  readonly cursor: string | undefined;
}

/** A job that a list has found, and the cursor that continues behind it. */
type Placed = Found & { readonly place: string };

/** Makes the `value` or the `progress` of a {@link JobInfo}. */
type ToValue<T> = (json: string, keys: JobKeys) => T;

export const jobStates = ['waiting', 'delayed', 'active', 'dead'] as const satisfies readonly JobState[];
const groupNames: ReadonlySet<string> = new Set(['group', 'signal', 'timeoutMs']);
const listNames: ReadonlySet<string> = new Set(['limit', 'cursor', ...groupNames]);
/**
 * A cursor is `NAME/REVISION`, with the revision of the first page, or `GROUP/REVISION/heads` in the third pass. A
 * cursor of 0.7.0 is only a name.
 */
const cursorParts = /^([^/]*)(?:\/(\d{1,16})(\/heads)?)?$/;
/** How many jobs a page with a limit on its size reads at once. */
const SIZED_JOBS_AT_ONCE = 4;
const PAGE_JOBS = 100;
export const PAGE_JOBS_MAX = 1_000;
/** For the command: the text of each job's `value`, with its numbers as they are stored. */
export const storedTexts = new WeakMap<JobInfo, string>();

export async function countJobs(call: QueueCall<QueueStore>, group?: string): Promise<QueueCounts> {
  const { deps, prefix, deadline } = call;
  const revision = await revisionOf(call);
  if (group !== undefined) return countGroup(call, revision, group);
  const count = async (kind: QueuePart): Promise<number> =>
    deps.countShallow({ prefix: queueKey(prefix, kind), revision, ...deadline.step() });
  const [jobs, parked, marks, active, dead, oversized] = await Promise.all([
    count('jobs'),
    count('parked').catch(ifCode('PERMISSION_DENIED', 0)),
    count('marks'),
    heldJobs(call, revision),
    count('dead'),
    count('oversized'),
  ]);
  // Keys that were deleted by hand can leave others behind.
  const cancelled = active.filter(({ isCancelled }) => isCancelled).length;
  const marked = Math.min(jobs, marks - cancelled);
  const held = Math.min(marked, active.length - cancelled);
  const delayed = Math.max(0, marked - held - oversized);
  return { waiting: jobs - marked + parked, delayed, active: held + cancelled, dead };
}

async function countGroup(call: QueueCall<QueueStore>, revision: number, group: string): Promise<QueueCounts> {
  const search = await searchAt(call, revision, group);
  const [parked, waiting, delayed, active, dead] = await Promise.all([
    call.deps.countShallow({ prefix: parkedPrefix(call.prefix, group), revision, ...call.deadline.step() }),
    search.waiting(1),
    search.delayed(1),
    heldJobs(call, revision, group),
    search.dead(Number.POSITIVE_INFINITY),
  ]);
  return { waiting: waiting.length + parked, delayed: delayed.length, active: active.length, dead: dead.length };
}

export async function getJob<T>(
  call: QueueCall<QueueStore>,
  id: string,
  toValue: ToValue<T>,
  toProgress?: ToValue<unknown>,
): Promise<JobInfo<T> | undefined> {
  const revision = await revisionOf(call);
  const { keys } = await findCurrentJob(call, id, revision);
  if (keys === undefined) return undefined;
  const [mark] = await readerAt(call, revision).list({ start: keys.mark, end: `${keys.mark}\0` }, 1);
  const job = await infoOf<T>(call, revision, { name: keys.name, expiresAtMs: mark?.expiresAtMs }, toValue, toProgress);
  return job?.cancelled ? undefined : job;
}

/** Returns the group, and the options that any call has. */
export function checkGroupOptions(options: JobGroupOptions): [group: string | undefined, rest: CallOptions] {
  checkOptions(options, groupNames);
  const { group, ...rest } = options;
  return [checkGroup(group), rest];
}

export function checkListArguments(state: JobState, options: JobListOptions): void {
  if (!jobStates.includes(state)) {
    throw invalidArgument('state', `the state is ${JSON.stringify(state)}; allowed: ${jobStates.join(', ')}`);
  }
  checkOptions(options, listNames);
  checkGroup(options.group);
  const { limit = PAGE_JOBS, cursor = '' } = options;
  if (!Number.isInteger(limit) || limit < 1 || limit > PAGE_JOBS_MAX) {
    throw invalidArgument('limit', `limit is ${shownOption(limit)}; allowed: an integer from 1 to ${PAGE_JOBS_MAX}`);
  }
  if (typeof cursor !== 'string' || !cursorParts.test(cursor)) {
    const given = typeof cursor === 'string' ? 'not from a list of jobs' : `of type ${typeof cursor}`;
    throw invalidArgument('cursor', `cursor is ${given}; allowed: the cursor of the page before`);
  }
}

/** With `bytesMax`, the page ends soon after its jobs have reached that size as JSON. */
export async function listJobs<T>(
  call: QueueCall<QueueStore>,
  state: JobState,
  options: JobListOptions & { readonly bytesMax?: number },
  toValue: ToValue<T>,
  toProgress?: ToValue<unknown>,
): Promise<JobPage<T>> {
  const { limit = PAGE_JOBS, bytesMax } = options;
  const revision = await revisionOf(call);
  const found = await findJobs(call, revision, state, limit + 1, options);
  const jobs: JobInfo<T>[] = [];
  let read = 0;
  for (let left = bytesMax ?? 1; left > 0 && read < Math.min(limit, found.length);) {
    const some = found.slice(read, bytesMax ? Math.min(limit, read + SIZED_JOBS_AT_ONCE) : limit);
    read += some.length;
    for (const job of await Promise.all(some.map((each) => infoOf(call, revision, each, toValue, toProgress)))) {
      // The third pass also finds heads that are active or delayed.
      if (job === undefined || (state === 'waiting' && job.state !== state)) continue;
      jobs.push(job);
      if (bytesMax) left -= new TextEncoder().encode(JSON.stringify(job)).length;
    }
  }
  return { jobs, cursor: read < found.length ? found[read - 1]?.place : undefined };
}

async function findJobs(
  call: QueueCall<QueueStore>,
  revision: number,
  state: JobState,
  limit: number,
  { cursor = '', group }: JobListOptions,
): Promise<Placed[]> {
  if (state === 'active') {
    const held = await heldJobs(call, revision, group);
    return held.filter(({ place }) => place > cursor).sort((a, b) => (a.place < b.place ? -1 : 1));
  }
  const [, after = '', first = revision, thirdPass] = cursorParts.exec(cursor) ?? [];
  const [from, began] = [`${after}\0`, Number(first)];
  const search = await searchAt(call, revision, group, began);
  const jobs = thirdPass ? [] : await search[state](limit, from);
  if (state === 'waiting' && !thirdPass) jobs.push(...(await search.parked(limit - jobs.length, from)));
  const found: Placed[] = jobs.map((job) => ({ ...job, place: `${job.name}/${began}` }));
  if (state !== 'waiting' || began === revision) return found;
  const groups = await search.advancedGroups(limit - found.length, thirdPass ? from : '');
  return [...found, ...groups.map(({ name, head = '' }) => ({ name: head, place: `${name}/${began}/heads` }))];
}

/** @param began the search leaves out waiting and delayed jobs that were written after this revision */
export async function searchAt(call: QueueCall<QueueStore>, revision: number, group?: string, began?: number) {
  const { deps, prefix, deadline } = call;
  const head = group && (await deps.kv.get(groupKey(prefix, group), { revision, ...deadline.step() }))?.text();
  return new JobSearch(readerAt(call, revision), prefix, { group, head, began });
}

/**
 * The current revision, from a list of `marks`. A list waits until its expired keys are deleted. That wait matters for
 * marks, but a list of the whole queue would also wait for results, which expire all the time.
 */
export async function revisionOf({ deps, prefix, deadline }: QueueCall<QueueStore>): Promise<number> {
  const any = deps.kv.list({ prefix: queueKey(prefix, 'marks'), limit: 1, keysOnly: true, ...deadline.step() });
  await any.toArray();
  return any.revision();
}

export function readerAt(call: QueueCall<QueueStore>, revision: number): KeyReader {
  const { deps, prefix, deadline } = call;
  let held: ReturnType<typeof heldJobs> | undefined;
  return {
    async list(range, limit) {
      const isIn = (part: QueuePart): boolean => range.start.startsWith(queueKey(prefix, part));
      const keysOnly = !isIn('groups');
      const list = deps.kv.list({ prefix, ...range, limit, revision, keysOnly, lifetimes: true, ...deadline.step() });
      // A role with a grant for each folder may have none for those of groups.
      const mayBeDenied = isIn('parked') || isIn('groups');
      const rows = await (mayBeDenied ? list.toArray().catch(ifCode('PERMISSION_DENIED', [])) : list.toArray());
      return rows.map((row) => {
        const { expiresAtMs, modRevision, createRevision } = row;
        const head = keysOnly ? undefined : row.text();
        return { key: row.keyText(), expiresAtMs, modRevision, createRevision, head };
      });
    },
    async count(range) {
      held ??= heldJobs(call, revision);
      const marks = (await held).flatMap((job) => (job.isCancelled ? queueKey(prefix, 'marks', job.name) : []));
      const cancelled = marks.filter((key) => key >= range.start && key < range.end).length;
      return (await deps.kv.count({ prefix, ...range, revision, ...deadline.step() })) - cancelled;
    },
  };
}

/** The dashboard's errors have a code, but another class. */
function ifCode<Fallback>(code: string, fallback: Fallback) {
  return (error: Error & { readonly code?: unknown }) => (error.code === code ? fallback : Promise.reject(error));
}

/**
 * Each `active` key names the jobs that a worker took together. The worker still holds each job whose mark has that
 * key's name as its value.
 */
async function heldJobs({ deps: { kv }, prefix, deadline }: QueueCall<QueueStore>, revision: number, group?: string) {
  const claims = await kv.list({ prefix: queueKey(prefix, 'active'), revision, ...deadline.step() }).toArray();
  const taken = claims.flatMap((row) => {
    const token = nameIn(row.keyText(), queueKey(prefix, 'active'));
    if (token === undefined) return [];
    const names = row.text().split('/');
    return names.flatMap((name) => (group && keysOf(prefix, name).group !== group ? [] : { token, name }));
  });
  const keys = taken.map(({ name }) => queueKey(prefix, 'marks', name));
  const marks = await kv.getMany(keys, { revision, ...deadline.step() });
  return taken.flatMap(({ token, name }, at) => {
    const place = timeName(attemptIn(token).startedAtMs ?? 0) + name;
    return marks[at]?.text() === token ? { name, place, isCancelled: isCancelled(marks[at]) } : [];
  });
}

async function infoOf<T>(
  call: QueueCall<QueueStore>,
  revision: number,
  { name, expiresAtMs }: Found,
  toValue: ToValue<T>,
  toProgress: ToValue<unknown> = toValue,
): Promise<JobInfo<T> | undefined> {
  const { deps, prefix, deadline } = call;
  const keys = keysOf(prefix, name);
  const wanted = [keys.job, keys.dead, keys.mark, keys.tries, keys.uncounted, keys.options];
  if (keys.parked !== undefined) wanted.push(keys.parked);
  const [job, dead, mark, tries, uncounted, options, parked] = await deps.kv.getMany(wanted, {
    revision,
    ...deadline.step(),
  });
  const letter = dead && letterOf(dead.text());
  const cancelled = (job === undefined && isCancelled(mark)) || undefined;
  const json = letter?.json ?? (cancelled ? await rowBefore(call, keys.job, mark) : (job ?? parked))?.text();
  if (json === undefined && !cancelled) return undefined;
  const isActive = cancelled ?? isHeld(mark, tries);
  const { priority, dueAtMs } = placeOf(keys.name, letter?.failedAtMs ?? expiresAtMs ?? wallMs(deps));
  const failure = letter ?? (mark && letterOf(mark.text()));
  const [progress] = isActive ? await deps.kv.getMany([keys.progress], { revision, ...deadline.step() }) : [];
  const details = {
    group: keys.group,
    dueAtMs: expiresAtMs ?? dueAtMs,
    attemptsMade: letter || cancelled ? undefined : triesOf(tries, uncounted).counted,
    ...ownOptionsOf(options),
    error: failure?.error,
    failedAtMs: failure?.failedAtMs,
    stack: failure?.stack,
    formerId: letter?.formerId,
    ...(isActive && attemptIn(mark?.text() ?? '')),
    cancelled,
    progress: progress && toProgress(progress.text(), keys),
  };
  const known = Object.fromEntries(Object.entries(details).filter(([, detail]) => detail !== undefined));
  const info: JobInfo<T> = {
    id: keys.id,
    state: letter ? 'dead' : isActive ? 'active' : mark ? 'delayed' : 'waiting',
    value: json === undefined ? (undefined as T) : toValue(json, keys),
    priority,
    ...known,
  };
  if (json !== undefined) storedTexts.set(info, json);
  return info;
}

/** A key as it was before the key `written` was written. Undefined if that revision is compacted. */
function rowBefore({ deps, deadline }: QueueCall<QueueStore>, key: string, written: KeyValue | undefined) {
  const revision = (written?.modRevision ?? 1) - 1;
  return deps.kv.get(key, { revision, ...deadline.step() }).catch(ifCode('COMPACTED', undefined));
}
