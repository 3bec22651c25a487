/** Reads queues, and changes their dead letters. The meaning of their keys and values comes from the client. */
import { type JobKeys, keysOf, nameIn, pauseKey, placeOf } from '@kvorum/client/internal/recipes/queue/job-keys.js';
import { type Found, JobSearch, type KeyRange } from '@kvorum/client/internal/recipes/queue/job-search.js';
import {
  type Letter,
  letterOf,
  repeatOf,
  type retryWrites,
  type StoredRepeat,
} from '@kvorum/client/internal/recipes/queue/stored-values.js';
import { queueKey, queueNameIn, type QueuePart, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { baseOf, binaryOf, bytesOf, endOf, percent, type Row } from './key.js';
import { type Folder, KEYS_PER_REQUEST, keysWith, type Listed } from './recipes.js';
import { request, requestJson, requestRows, sendTxn } from './request.js';

const QUEUES_MAX = 50;
/** Of each kind, in each queue. */
export const JOBS_MAX = 20;
/** How many marks are read to tell active jobs from delayed ones. */
const MARKS_MAX = 5_000;

export interface DeadLetter extends Letter {
  readonly keys: JobKeys;
  readonly modRevision: number;
}

export interface Job {
  readonly keys: JobKeys;
  readonly priority: number;
  readonly dueAtMs: number | undefined;
  /** The start of its value. */
  readonly preview: string;
}

/** The first jobs of a queue. */
export interface Jobs {
  readonly waiting: readonly Job[];
  readonly delayed: readonly Job[];
  readonly repeating: readonly (StoredRepeat & { readonly name: string })[];
  readonly oldestWaitingMs: number;
}

export interface Queue {
  readonly name: string;
  /** The prefix of its keys. */
  readonly prefix: string;
  readonly waiting: number;
  readonly active: number;
  readonly delayed: number;
  /** False if some active jobs may be counted as delayed. */
  readonly isExact: boolean;
  readonly dead: number;
  readonly isPaused: boolean;
  /** The first in the order of delivery. */
  readonly letters: readonly DeadLetter[];
}

/**
 * Skips the rest of each large folder, so the number of jobs does not matter.
 * @param known the result of the last read
 */
export async function readQueues(folder: Folder, part: string, known: readonly Queue[]): Promise<Listed<Queue>> {
  const { keyspace, prefix } = folder;
  const names = new Set<string>();
  const queueOf = ({ key = '' }: Row): string | undefined => queueNameIn(key.slice(prefix.length));
  let start: string | undefined = binaryOf({ key: part });
  const end = endOf(start);
  for (let step = 0; start !== undefined && names.size <= QUEUES_MAX && step < 4 * QUEUES_MAX; step += 1) {
    const range = `keys&limit=${KEYS_PER_REQUEST}&end=${percent(end)}&start=${percent(start)}`;
    const rows: readonly Row[] = await requestRows(`${baseOf(keyspace)}/kv/?${range}`);
    for (const name of rows.flatMap((row) => queueOf(row) ?? [])) names.add(name);
    const last = rows[KEYS_PER_REQUEST - 1];
    start = last && (queueOf(last) ? endOf(binaryOf(last).replace(/[^/]+$/, '')) : `${binaryOf(last)}\0`);
  }
  const items: Queue[] = [];
  // A grant on a part of a queue's keys is not enough to count its jobs.
  for (const name of [...names].slice(0, QUEUES_MAX).filter((each) => `${prefix}${each}/`.startsWith(part))) {
    const letters = known.find((queue) => queue.name === name)?.letters ?? [];
    items.push({ name, ...(await readQueue(keyspace, `${prefix}${name}/`, letters)) });
  }
  return { items, hasMore: start !== undefined || names.size > QUEUES_MAX };
}

async function readQueue(keyspace: string, prefix: string, known: readonly DeadLetter[]): Promise<Omit<Queue, 'name'>> {
  const count = (kind: QueuePart): Promise<number> => countOf(keysWith(keyspace, queueKey(prefix, kind)));
  const [jobs, marks, dead, pauses] = await Promise.all([
    count('jobs'),
    count('marks'),
    count('dead'),
    countOf(keysIn(keyspace, only(pauseKey(prefix)))),
  ]);
  const oversized = dead === 0 ? 0 : await count('oversized');
  const letters = dead === 0 ? [] : await readLetters(keyspace, prefix, known);
  const marked = Math.min(jobs, marks);
  const { held, isExact } = marked === 0 ? { held: 0, isExact: true } : await countHeld(keyspace, prefix);
  const active = Math.min(marked, held);
  const delayed = Math.max(0, marked - active - oversized);
  return { prefix, waiting: jobs - marked, active, delayed, isExact, dead, letters, isPaused: pauses > 0 };
}

/** The mark of a held job has a lease. The `active` keys name such jobs, so the marks before and after are not read. */
async function countHeld(keyspace: string, prefix: string): Promise<{ held: number; isExact: boolean }> {
  const taken = await requestRows(`${keysWith(keyspace, queueKey(prefix, 'active'))}&limit=${MARKS_MAX}`);
  const names = taken.flatMap(({ value = '' }) => value.split('/'));
  const marks = names.map((name) => binaryOf({ key: queueKey(prefix, 'marks', name) })).sort();
  const [first, last] = [marks[0], marks.at(-1)];
  if (first === undefined || last === undefined) return { held: 0, isExact: true };
  const range = `keys&lifetimes&limit=${MARKS_MAX}&start=${percent(first)}&end=${percent(last)}%00`;
  const rows = await requestRows(`${baseOf(keyspace)}/kv/?${range}`);
  const isExact = Math.max(taken.length, rows.length) < MARKS_MAX;
  return { held: rows.filter(({ hasLease }) => hasLease).length, isExact };
}

/** Letters can be large, so their values are read only after a change. */
async function readLetters(
  keyspace: string,
  prefix: string,
  known: readonly DeadLetter[],
): Promise<readonly DeadLetter[]> {
  const folder = queueKey(prefix, 'dead');
  const path = `${keysWith(keyspace, folder)}&limit=${JOBS_MAX}`;
  const keys = await requestRows(`${path}&keys`);
  const isKnown = ({ key, modRevision }: Row, at: number): boolean =>
    key === known[at]?.keys.dead && modRevision === known[at]?.modRevision;
  if (keys.length === known.length && keys.every(isKnown)) return known;
  return (await requestRows(path)).flatMap(({ key = '', value = '', modRevision }) => {
    const [name, letter] = [nameIn(key, folder), letterOf(value)];
    return name === undefined || letter === undefined ? [] : { ...letter, keys: keysOf(prefix, name), modRevision };
  });
}

/** @param known the result of the last read, whose values are not read again */
export async function readJobs(keyspace: string, prefix: string, known: Jobs | undefined): Promise<Jobs> {
  const { headers } = await request(`${keysWith(keyspace, prefix)}&count`);
  const pathOf = (range: KeyRange): string => `${keysIn(keyspace, range)}&revision=${headers.get('X-Kvorum-Revision')}`;
  const list = async (range: KeyRange, limit: number) =>
    (await requestRows(`${pathOf(range)}&keys&lifetimes${limit === 0 ? '' : `&limit=${limit}`}`)).map((row) => ({
      key: row.key ?? new TextDecoder().decode(bytesOf(binaryOf(row))),
      expiresAtMs: row.expiresAt === undefined ? undefined : Date.parse(row.expiresAt),
    }));
  const search = new JobSearch({ list, count: (range) => countOf(pathOf(range)) }, prefix);
  const previews = new Map(known?.waiting.concat(known.delayed).map(({ keys, preview }) => [keys.name, preview]));
  const jobOf = async ({ name, expiresAtMs }: Found): Promise<Job> => {
    const keys = keysOf(prefix, name);
    const { priority, dueAtMs } = placeOf(name, expiresAtMs ?? Date.now());
    const preview = previews.get(name) ?? (await requestRows(`${pathOf(only(keys.job))}&preview`))[0]?.preview ?? '';
    return { keys, priority, dueAtMs: expiresAtMs ?? dueAtMs, preview };
  };
  const [waiting, delayed, repeating, oldestWaitingMs] = await Promise.all([
    search.waiting(JOBS_MAX).then((found) => Promise.all(found.map(jobOf))),
    search.delayed(JOBS_MAX).then((found) => Promise.all(found.map(jobOf))),
    readRepeating(keyspace, queueKey(prefix, 'repeat')),
    search.oldestWaitingMs(Date.now()),
  ]);
  return { waiting, delayed, repeating, oldestWaitingMs };
}

async function readRepeating(keyspace: string, folder: string): Promise<Jobs['repeating']> {
  return (await requestRows(`${keysWith(keyspace, folder)}&limit=${JOBS_MAX}`)).flatMap(({ key = '', value = '' }) => {
    const [name, repeat] = [nameIn(key, folder), repeatOf(value)];
    return name === undefined || repeat === undefined ? [] : { ...repeat, name: unescapeName(name) };
  });
}

/** Nothing happens if the letter has changed or is gone. */
export async function changeLetter(keyspace: string, letter: DeadLetter, writesOf: typeof retryWrites): Promise<void> {
  const { keys, modRevision } = letter;
  const writes = writesOf(keys, letter).map(({ key, value }) =>
    value === undefined ? { delete: key } : { set: key, value },
  );
  await sendTxn(keyspace, [{ key: keys.dead, modRevision }], writes);
}

function keysIn(keyspace: string, { start, end }: KeyRange): string {
  return `${baseOf(keyspace)}/kv/?start=${percent(binaryOf({ key: start }))}&end=${percent(binaryOf({ key: end }))}`;
}

function only(key: string): KeyRange {
  return { start: key, end: `${key}\0` };
}

async function countOf(path: string): Promise<number> {
  return (await requestJson<{ readonly count: number }>(`${path}&count`)).count;
}
