/** Reads locks, elections and queues from the keys that the client's recipes write (docs/recipes.md). */
import {
  leaseOfCandidate,
  prefixBeforeRecipe,
  queueKey,
  queueNameIn,
  type QueuePart,
  recipeFolders,
} from '@kvorum/protocol/internal/recipe-keys.js';
import { baseOf, binaryOf, endOf, percent, type Row } from './key.js';
import { requestJson, requestRows, sendTxn } from './request.js';

const CANDIDATES_MAX = 2_000;
const QUEUES_MAX = 50;
const LETTERS_MAX = 20;
const KEYS_PER_REQUEST = 200;
/** How many marks are read to tell active jobs from delayed ones. */
const MARKS_MAX = 5_000;
const SEARCH_REQUESTS_MAX = 30;

/** The folders of the recipes, in the order of their keys. */
export const kinds = Object.values(recipeFolders);

/** Where the recipes of one kind are. */
export interface Folder {
  readonly keyspace: string;
  /** Such as `app/locks/`. */
  readonly prefix: string;
  /** The prefixes within it that the user may read: itself, or those of single recipes. */
  readonly readable: readonly string[];
}

/** A lock or an election. */
export interface Claim {
  readonly name: string;
  /** In order of arrival: the first one holds or leads. */
  readonly line: readonly Row[];
}

export interface Listed<T> {
  readonly items: readonly T[];
  readonly hasMore: boolean;
}

function keysWith(keyspace: string, prefix: string): string {
  return `${baseOf(keyspace)}/kv/?prefix=${percent(binaryOf({ key: prefix }))}`;
}

/** Reads each readable part of a folder. */
export async function readAll<T>({ readable }: Folder, read: (part: string) => Promise<Listed<T>>): Promise<Listed<T>> {
  const parts = await Promise.all(readable.map(read));
  return { items: parts.flatMap(({ items }) => items), hasMore: parts.some(({ hasMore }) => hasMore) };
}

/**
 * Looks for recipes that were made with `prefix()`. Within a large folder it jumps to where its recipes would be, so it
 * can miss those of deeper folders.
 */
export async function findPrefixes(keyspace: string, below: string): Promise<readonly string[]> {
  const found = new Set<string>();
  const first = binaryOf({ key: below });
  const end = endOf(first);
  let start: string | undefined = first;
  for (let step = 0; start !== undefined && step < SEARCH_REQUESTS_MAX; step += 1) {
    const range = `keys&limit=${KEYS_PER_REQUEST}&end=${percent(end)}&start=${percent(start)}`;
    const rows: readonly Row[] = await requestRows(`${baseOf(keyspace)}/kv/?${range}`);
    for (const prefix of rows.flatMap(({ key = '' }) => prefixBeforeRecipe(key) ?? [])) found.add(prefix);
    const last = rows[KEYS_PER_REQUEST - 1];
    start = last && afterFolderOf(binaryOf(last), first.length);
    if (start === '' || (start !== undefined && end !== '' && start >= end)) break;
  }
  return [...found];
}

/** The next recipe folder within the key's first folder after `from`, or else the end of that folder. */
function afterFolderOf(key: string, from: number): string {
  const length = key.slice(from).search(/[/:]/) + 1;
  if (length === 0) return `${key}\0`;
  const folder = key.slice(0, from + length);
  return kinds.map((kind) => folder + kind).find((start) => start > key) ?? endOf(folder);
}

export async function readClaims({ keyspace, prefix }: Folder, part: string): Promise<Listed<Claim>> {
  const rows = await requestRows(`${keysWith(keyspace, part)}&preview&limit=${CANDIDATES_MAX + 1}`);
  const unread = rows[CANDIDATES_MAX];
  const lines = new Map<string, Row[]>();
  for (const row of rows.toSorted((a, b) => (a.createRevision ?? 0) - (b.createRevision ?? 0))) {
    const folder = row.key?.slice(0, row.key.lastIndexOf('/') + 1) ?? prefix;
    // Of a line that is not read to its end, the first is not known.
    if (folder !== prefix && !unread?.key?.startsWith(folder)) lines.set(folder, [...(lines.get(folder) ?? []), row]);
  }
  const items = [...lines].map(([folder, line]) => ({ name: folder.slice(prefix.length, -1), line }));
  return { items: items.sort((a, b) => (a.name < b.name ? -1 : 1)), hasMore: unread !== undefined };
}

/** The client's candidates have the id of their lease in their name. */
export function leaseOf({ key = '' }: Row): string | undefined {
  return leaseOfCandidate(key)?.toString();
}

export interface Letter {
  readonly name: string;
  readonly modRevision: number;
  /** The job as JSON. Undefined if it is too large for the letter, and has stayed in its own key. */
  readonly job: string | undefined;
  readonly error: string;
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
  /** The oldest. */
  readonly letters: readonly Letter[];
}

/**
 * Skips the rest of each large folder, so the number of jobs does not matter.
 * @param known the result of the last read
 */
export async function readQueues(folder: Folder, part: string, known: readonly Queue[]): Promise<Listed<Queue>> {
  const { keyspace, prefix } = folder;
  const names = new Set<string>();
  const nameIn = ({ key = '' }: Row): string | undefined => queueNameIn(key.slice(prefix.length));
  let start: string | undefined = binaryOf({ key: part });
  const end = endOf(start);
  for (let step = 0; start !== undefined && names.size <= QUEUES_MAX && step < 4 * QUEUES_MAX; step += 1) {
    const range = `keys&limit=${KEYS_PER_REQUEST}&end=${percent(end)}&start=${percent(start)}`;
    const rows: readonly Row[] = await requestRows(`${baseOf(keyspace)}/kv/?${range}`);
    for (const name of rows.flatMap((row) => nameIn(row) ?? [])) names.add(name);
    const last = rows[KEYS_PER_REQUEST - 1];
    start = last && (nameIn(last) ? endOf(binaryOf(last).replace(/[^/]+$/, '')) : `${binaryOf(last)}\0`);
  }
  const items: Queue[] = [];
  // A grant on a part of a queue's keys is not enough to count its jobs.
  for (const name of [...names].slice(0, QUEUES_MAX).filter((each) => `${prefix}${each}/`.startsWith(part))) {
    const letters = known.find((queue) => queue.name === name)?.letters ?? [];
    items.push({ name, ...(await readQueue(keyspace, `${prefix}${name}/`, letters)) });
  }
  return { items, hasMore: start !== undefined || names.size > QUEUES_MAX };
}

async function readQueue(keyspace: string, prefix: string, known: readonly Letter[]): Promise<Omit<Queue, 'name'>> {
  const count = async (kind: QueuePart): Promise<number> =>
    (await requestJson<{ readonly count: number }>(`${keysWith(keyspace, queueKey(prefix, kind))}&count`)).count;
  const [jobs, marks, dead] = await Promise.all([count('jobs'), count('marks'), count('dead')]);
  const oversized = dead === 0 ? 0 : await count('oversized');
  const letters = dead === 0 ? [] : await readLetters(keyspace, queueKey(prefix, 'dead'), known);
  const marked = Math.min(jobs, marks);
  const { held, isExact } = marked === 0 ? { held: 0, isExact: true } : await countHeld(keyspace, prefix);
  const active = Math.min(marked, held);
  const delayed = Math.max(0, marked - active - oversized);
  return { prefix, waiting: jobs - marked, active, delayed, isExact, dead, letters };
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
async function readLetters(keyspace: string, prefix: string, known: readonly Letter[]): Promise<readonly Letter[]> {
  const path = `${keysWith(keyspace, prefix)}&limit=${LETTERS_MAX}`;
  const keys = await requestRows(`${path}&keys`);
  const isKnown = ({ key, modRevision }: Row, at: number): boolean =>
    key === `${prefix}${known[at]?.name}` && modRevision === known[at]?.modRevision;
  if (keys.length === known.length && keys.every(isKnown)) return known;
  return (await requestRows(path)).flatMap((row) => letterOf(row, prefix) ?? []);
}

/** The job stays text, because parsing would round its numbers. Undefined for a key that no queue has written. */
function letterOf({ key = '', value = '', modRevision }: Row, prefix: string): Letter | undefined {
  const [, job, error] =
    /^\{(?:"value":(.*),)?"error":"((?:[ !#-[\]-\uffff]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*)"\}$/s.exec(value) ?? [];
  const name = key.slice(prefix.length);
  if (error === undefined || name.includes('/')) return undefined;
  return { name, modRevision, job, error: JSON.parse(`"${error}"`) };
}

/** Does what `retry()` of the client's dead letters does. Nothing happens if the letter has changed or is gone. */
export async function retry(keyspace: string, { prefix }: Queue, { name, modRevision, job }: Letter): Promise<void> {
  const key = (kind: QueuePart): string => queueKey(prefix, kind, name);
  const back =
    job === undefined ? [{ delete: key('marks') }, { delete: key('oversized') }] : [{ set: key('jobs'), value: job }];
  await sendTxn(keyspace, [{ key: key('dead'), modRevision }], [{ delete: key('dead') }, ...back]);
}
