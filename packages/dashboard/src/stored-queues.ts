/** Finds, reads and changes queues. The meaning of their keys and values comes from the client. */
import type { ClearState } from '@kvorum/client/internal/recipes/queue/managing/clear.js';
import { type JobKeys, nameIn, pauseKey } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { boundedOldestWaiting } from '@kvorum/client/internal/recipes/queue/reading/backlog.js';
import { type Ending, readEnding } from '@kvorum/client/internal/recipes/queue/reading/ending.js';
import {
  countJobs,
  getJob,
  type JobInfo,
  type JobState,
  jobStates,
  listJobs,
  type QueueCounts,
  revisionOf,
} from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import {
  letterOf,
  repeatOf,
  retryWrites,
  type StoredRepeat,
} from '@kvorum/client/internal/recipes/queue/formats/stored-values.js';
import { queueKey, queueNameIn, recipePrefix, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { duration } from './format.js';
import { baseOf, binaryOf, endOf, rangeQuery, type Row } from './key.js';
import { mayUse, type Me } from './me.js';
import { callOf, type LargeRows, type Queue } from './queue-calls.js';
import { type Folder, KEYS_PER_REQUEST, keysWith, type Listed, readAll } from './recipes.js';
import { RequestError, requestJson, requestRows, send, sendTxn } from './request.js';

/** Of queues, and of jobs. */
export const PAGE_ITEMS = 20;
/** A request finds up to 200 small queues, and a large one takes a few. */
const SEARCH_REQUESTS_MAX = 1_000;
/** The time limit of Clear, which is one request. It gets a millisecond more for each job. */
const CLEAR_MS = 30_000;
const PARTIAL_AGE =
  'The queue has more groups than this page reads, so a job may have waited longer. Its metrics cover all groups.';

export interface Summary extends QueueCounts {
  readonly isPaused: boolean;
}

/** The value and the progress stay text, because parsing would round their numbers. The value may be cut off. */
export type Job = JobInfo<StoredValue | undefined>;

/** A cancelled job has none once the history is compacted. */
type StoredValue = { readonly json: string; readonly keys: JobKeys };

export type Repeat = StoredRepeat & { readonly name: string };

export interface Page<T> {
  readonly items: readonly T[];
  /** Of the next page. Undefined on the last. */
  readonly cursor: string | undefined;
  readonly rows: LargeRows;
}

/** What a queue has under one id: a job, the ending of one, or nothing. */
export interface FoundJob {
  readonly id: string;
  readonly job: Job | undefined;
  readonly ending: Ending | undefined;
  readonly rows: LargeRows;
}

export function queueAt(keyspace: string, below: string, name: string): Queue {
  return { keyspace, below, name, prefix: below + recipePrefix('queue', name) };
}

/** A sharded keyspace stores the queue `mails` as `{mails}`, and an address may have either. */
export async function findStored(me: Me, queue: Queue): Promise<Queue> {
  const { keyspace, below, name, prefix } = queue;
  if (keyspace === 'default' || /[{}]/.test(name)) return queue;
  const tagged = queueAt(keyspace, below, `{${name}}`);
  if (!mayUse(me, 'read', keyspace, prefix)) return tagged;
  // Keys of several slots have no common revision.
  return (await revisionOf(callOf(queue))) === 0 ? tagged : queue;
}

/** Skips the rest of each large folder, so the number of jobs does not matter. */
export function findQueues(folder: Folder): Promise<Listed<Queue>> {
  const { keyspace, prefix, below } = folder;
  const queueOf = ({ key = '' }: Row): string | undefined => queueNameIn(key.slice(prefix.length));
  return readAll(folder, async (part) => {
    const names = new Set<string>();
    let start: string | undefined = binaryOf({ key: part });
    const end = endOf(start);
    for (let step = 0; start !== undefined && start < end && step < SEARCH_REQUESTS_MAX; step += 1) {
      const range = `keys&limit=${KEYS_PER_REQUEST}&${rangeQuery(start, end)}`;
      const rows: readonly Row[] = await requestRows(`${baseOf(keyspace)}/kv/?${range}`);
      for (const name of rows.flatMap((row) => queueOf(row) ?? [])) names.add(name);
      const last = rows[KEYS_PER_REQUEST - 1];
      start = last && (queueOf(last) ? endOf(binaryOf(last).replace(/[^/]+$/, '')) : `${binaryOf(last)}\0`);
    }
    const queues = [...names].sort().map((name) => queueAt(keyspace, below, name));
    // A grant on a part of a queue's keys is not enough to count its jobs.
    return {
      items: queues.filter((queue) => queue.prefix.startsWith(part)),
      hasMore: start !== undefined && start < end,
    };
  });
}

export async function readSummary(queue: Queue): Promise<Summary> {
  const call = callOf(queue);
  const [counts, pause] = await Promise.all([countJobs(call, queue.group), call.deps.kv.get(pauseKey(queue.prefix))]);
  return { ...counts, isPaused: pause !== undefined };
}

/** The first tab that has something to show. */
export async function readFirstState(queue: Queue): Promise<JobState | 'repeating'> {
  const call = callOf(queue);
  const counts = await countJobs(call, queue.group);
  const state = jobStates.find((each) => counts[each] > 0);
  if (state !== undefined || queue.group !== undefined) return state ?? 'waiting';
  return (await call.deps.kv.count({ prefix: queueKey(queue.prefix, 'repeat') })) > 0 ? 'repeating' : 'waiting';
}

/** Of the oldest waiting job. Behind thousands of delayed jobs this takes hundreds of requests, so counts do not wait for it. */
export async function readAge(queue: Queue): Promise<{ readonly text: string; readonly note?: string }> {
  const { oldestWaitingMs, next } = await boundedOldestWaiting(callOf(queue), { group: queue.group });
  const text = duration(oldestWaitingMs);
  return next === '' ? { text } : { text: `at least ${text}`, note: PARTIAL_AGE };
}

export async function countLetters({ keyspace, prefix }: Queue): Promise<number> {
  const path = `${keysWith(keyspace, queueKey(prefix, 'dead'))}&count&shallow`;
  return (await requestJson<{ readonly count: number }>(path)).count;
}

export async function readJobs(queue: Queue, state: JobState, after: string, known?: LargeRows): Promise<Page<Job>> {
  const rows: LargeRows = new Map();
  const options = { limit: PAGE_ITEMS, cursor: after, group: queue.group };
  const { jobs, cursor } = await listJobs(callOf(queue, known, rows), state, options, storedValue, String);
  return { items: jobs, cursor, rows };
}

export async function readJob(queue: Queue, id: string, known?: LargeRows): Promise<FoundJob> {
  const rows: LargeRows = new Map();
  const call = callOf(queue, known, rows);
  const job = await getJob(call, id, storedValue, String);
  const ending = job === undefined ? await readEnding(call, id) : undefined;
  // A pasted id may have brought a space, but an id can also have one.
  if ((job ?? ending) === undefined && /\S/.test(id) && id !== id.trim()) return readJob(queue, id.trim(), known);
  return { id, job, ending, rows };
}

function storedValue(json: string, keys: JobKeys): StoredValue {
  return { json, keys };
}

export async function readRepeating(queue: Queue, after: string, known?: LargeRows): Promise<Page<Repeat>> {
  const rows: LargeRows = new Map();
  const { kv } = callOf(queue, known, rows).deps;
  const prefix = queueKey(queue.prefix, 'repeat');
  const listed = await kv
    .list({ prefix, start: `${prefix}${after}\0`, limit: PAGE_ITEMS + 1, keysOnly: true })
    .toArray();
  const keys = listed.slice(0, PAGE_ITEMS).map((row) => row.keyText());
  const items = (await kv.getMany(keys)).flatMap((row) => {
    const [name, repeat] = [row && nameIn(row.keyText(), prefix), row && repeatOf(row.text())];
    return name === undefined || repeat === undefined ? [] : { ...repeat, name: unescapeName(name) };
  });
  return { items, cursor: listed.length > PAGE_ITEMS ? keys.at(-1)?.slice(prefix.length) : undefined, rows };
}

export async function setPaused({ keyspace, prefix }: Queue, isPaused: boolean): Promise<void> {
  await sendTxn(keyspace, [], [isPaused ? { set: pauseKey(prefix), value: '' } : { delete: pauseKey(prefix) }]);
}

/** Resolves with the number of deleted jobs. */
export async function clearState(queue: Queue, state: ClearState, jobs: number): Promise<number> {
  const group = queue.group === undefined ? '' : `&group=${encodeURIComponent(queue.group)}`;
  const response = await send('POST', `${routeOf(queue, 'clear')}&state=${state}${group}`, undefined, CLEAR_MS + jobs);
  return (await response.json()).deleted;
}

export async function runNow(queue: Queue, keys: JobKeys): Promise<void> {
  await send('POST', routeOf(queue, 'run-now') + jobQuery(keys));
}

/** False if the dead letter is gone, also if another job has its id. A node does this, because it needs nested transactions. */
export async function retryInGroup(queue: Queue, job: JobKeys): Promise<boolean> {
  try {
    await send('POST', routeOf(queue, 'retry') + jobQuery(job));
    return true;
  } catch (error) {
    if (error instanceof RequestError && ['JOB_NOT_FOUND', 'CONDITION_FAILED'].includes(error.code)) return false;
    throw error;
  }
}

/** Leaves a job that a worker has taken since it was shown. */
export async function deleteJob(queue: Queue, keys: JobKeys): Promise<void> {
  await send('DELETE', routeOf(queue, 'job', 'remove') + jobQuery(keys)).catch((error: unknown) => {
    if (!(error instanceof RequestError && error.code === 'JOB_ACTIVE')) throw error;
    throw new Error(`a worker holds the job ${JSON.stringify(keys.id)} by now. To stop it, press Cancel under Active`);
  });
}

export async function cancelJob(queue: Queue, keys: JobKeys): Promise<void> {
  await send('DELETE', `${routeOf(queue, 'job', 'cancel --force')}${jobQuery(keys)}&force=true`);
}

/** With the position from its name, the node refuses to change another job that has the id by then. */
function jobQuery({ id, name }: JobKeys): string {
  // A key that was written by hand may have none.
  const position = name.match(/^[0-9a-z]{10,}/)?.[0];
  return `&id=${encodeURIComponent(id)}${position ? `&position=${position}` : ''}`;
}

function routeOf({ keyspace, below, name }: Queue, action: string, command = action): string {
  if (name === '.' || name === '..')
    throw new Error(`a browser cannot send the name "${name}"; use kvorum queue ${command}`);
  return `${baseOf(keyspace)}/queues/${encodeURIComponent(name)}/${action}?prefix=${encodeURIComponent(below)}`;
}

/** False, and nothing happens, if the letter is no longer the one that was read into `rows`. */
export async function changeLetter(
  queue: Queue,
  keys: JobKeys,
  rows: LargeRows,
  writesOf: typeof retryWrites,
): Promise<boolean> {
  const row = rows.get(keys.dead);
  const letter = letterOf(row?.value ?? '');
  if (row === undefined || letter === undefined) return false;
  if (keys.group !== undefined && writesOf === retryWrites) return retryInGroup(queue, keys);
  const writes = writesOf(keys, letter).map(({ key, value }) =>
    value === undefined ? { delete: key } : { set: key, value },
  );
  return sendTxn(queue.keyspace, [{ key: keys.dead, modRevision: row.modRevision }], writes);
}
