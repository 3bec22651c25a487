/** Reads locks, elections and queues from the keys that the client's recipes write (docs/recipes.md). */
import { baseOf, binaryOf, endOf, percent, type Row } from './key.js';
import { requestJson, requestRows, sendTxn } from './request.js';

const CANDIDATES_MAX = 2_000;
const QUEUES_MAX = 50;
const LETTERS_MAX = 20;
const KEYS_PER_REQUEST = 200;

/** A lock or an election. */
interface Claim {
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

export async function readClaims(keyspace: string, prefix: 'locks/' | 'elections/'): Promise<Listed<Claim>> {
  const rows = await requestRows(`${keysWith(keyspace, prefix)}&limit=${CANDIDATES_MAX + 1}`);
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

export interface Letter {
  readonly name: string;
  readonly modRevision: number;
  /** The job as JSON. Undefined if it is too large for the letter, and has stayed in its own key. */
  readonly job: string | undefined;
  readonly error: string;
}

export interface Queue {
  readonly name: string;
  readonly waiting: number;
  /** Held by a worker, or delayed. */
  readonly marked: number;
  readonly dead: number;
  /** The oldest. */
  readonly letters: readonly Letter[];
}

/** Skips the rest of each large folder, so the number of jobs does not matter. */
export async function readQueues(keyspace: string): Promise<Listed<Queue>> {
  const names = new Set<string>();
  const queueKey = /^queues\/(.+)\/(?:jobs|marks|tries|dead|oversized|order|ids|active)\/[^/]+$/s;
  let start: string | undefined = 'queues/';
  for (let step = 0; start !== undefined && names.size <= QUEUES_MAX && step < 4 * QUEUES_MAX; step += 1) {
    const range = `keys&limit=${KEYS_PER_REQUEST}&end=${endOf('queues/')}&start=${percent(start)}`;
    const rows: readonly Row[] = await requestRows(`${baseOf(keyspace)}/kv/?${range}`);
    for (const name of rows.flatMap(({ key = '' }) => queueKey.exec(key)?.[1] ?? [])) names.add(name);
    const last = rows[KEYS_PER_REQUEST - 1];
    start =
      last && (queueKey.test(last.key ?? '') ? endOf(binaryOf(last).replace(/[^/]+$/, '')) : `${binaryOf(last)}\0`);
  }
  const items: Queue[] = [];
  for (const name of [...names].slice(0, QUEUES_MAX)) items.push(await readQueue(keyspace, name));
  return { items, hasMore: start !== undefined || names.size > QUEUES_MAX };
}

async function readQueue(keyspace: string, name: string): Promise<Queue> {
  const keys = (kind: string): string => keysWith(keyspace, `queues/${name}/${kind}/`);
  const count = async (kind: string): Promise<number> =>
    (await requestJson<{ readonly count: number }>(`${keys(kind)}&count`)).count;
  const [jobs = 0, marks = 0, dead = 0] = await Promise.all(['jobs', 'marks', 'dead'].map(count));
  const oversized = dead === 0 ? 0 : await count('oversized');
  const rows = dead === 0 ? [] : await requestRows(`${keys('dead')}&limit=${LETTERS_MAX}`);
  const marked = Math.min(jobs, marks);
  const letters = rows.flatMap((row) => letterOf(row, `queues/${name}/dead/`) ?? []);
  return { name, waiting: jobs - marked, marked: Math.max(0, marked - oversized), dead, letters };
}

/** The job stays text, because parsing would round its numbers. Undefined for a key that no queue has written. */
function letterOf({ key = '', value = '', modRevision }: Row, prefix: string): Letter | undefined {
  const [, job, error] = /^\{(?:"value":(.*),)?"error":"((?:[^"\\]|\\.)*)"\}$/s.exec(value) ?? [];
  const name = key.slice(prefix.length);
  if (error === undefined || name.includes('/')) return undefined;
  return { name, modRevision, job, error: JSON.parse(`"${error}"`) };
}

/** Does what `retry()` of the client's dead letters does. Nothing happens if the letter has changed or is gone. */
export async function retry(keyspace: string, queue: string, { name, modRevision, job }: Letter): Promise<void> {
  const key = (kind: string): string => `queues/${queue}/${kind}/${name}`;
  const back =
    job === undefined ? [{ delete: key('marks') }, { delete: key('oversized') }] : [{ set: key('jobs'), value: job }];
  await sendTxn(keyspace, [{ key: key('dead'), modRevision }], [{ delete: key('dead') }, ...back]);
}
