/** Imports and writes many keys, in small steps so that other writes need not wait. */
import { exportsOpenedBy } from '@kvorum/protocol/internal/export-marks.js';
import { copyPasses, copyPassOf, recipeFolders } from '@kvorum/protocol/internal/recipe-keys.js';
import { count } from './format.js';
import { baseOf, binaryOf, bytesOf, percent, textOf } from './key.js';
import { type KeyPlace, rangeQueryOf } from './place.js';
import { mayHaveHappened, request, RequestError, requestJson, sendTxn } from './request.js';

/** Within the limits of a transaction. */
export const KEYS_PER_STEP = 128;
const BYTES_PER_STEP = 1_000_000;
/** The page holds the whole file, to check it before the first write. */
const FILE_MIB_MAX = 32;
const OTHER_FILES = 'This page reads the JSON Lines of Export. For other files, use kvorum import.';

/** With binary strings. */
export interface Exported {
  readonly key: string;
  readonly value: string;
  /** Infinite if it never expires, and 0 if it has a lease: without that, a lock would be held for ever. */
  readonly expiresAtMs: number;
}

/** Undefined if the line has no key with its value. */
export function exportedOf(line: string): Exported | undefined {
  try {
    const row = JSON.parse(line);
    const [key, value] = ['key', 'value'].map((name) => {
      if (typeof row[name] === 'string') return binaryOf({ key: row[name] });
      return typeof row[`${name}Base64`] === 'string' ? atob(row[`${name}Base64`]) : undefined;
    });
    const expiresAtMs = row.expiresAt === undefined ? Number.POSITIVE_INFINITY : Date.parse(row.expiresAt);
    if (!key || value === undefined || Number.isNaN(expiresAtMs) || 'ttl' in row) return undefined;
    return { key, value, expiresAtMs: row.hasLease === true ? 0 : expiresAtMs };
  } catch {
    return undefined;
  }
}

export async function readFile(file: File): Promise<{ rows: readonly Exported[]; isCut: boolean }> {
  if (file.size > FILE_MIB_MAX * 2 ** 20) throw new Error(`The file is over ${FILE_MIB_MAX} MiB. Use kvorum import.`);
  const text = textOf(new Uint8Array(await file.arrayBuffer()));
  if (text === undefined) throw new Error(`The file is not UTF-8. ${OTHER_FILES}`);
  const rows = new Map<string, Exported>();
  let unended = 0;
  for (const [at, line] of text.split(/\r?\n/).entries()) {
    if (line.trim() === '') continue;
    const row = exportedOf(line.trim());
    if (row === undefined) throw new Error(`Line ${at + 1} is no exported key, so nothing was written. ${OTHER_FILES}`);
    rows.set(row.key, row);
    unended += exportsOpenedBy(line);
  }
  return { rows: [...rows.values()], isCut: unended > 0 };
}

/** The prefix that `target` should replace: the folder that all keys share, if `target` is a folder apart from it. */
export function sourceOf(rows: readonly Exported[], target: string): string {
  let folder = rows[0]?.key.replace(/[^/]+$/, '') ?? '';
  for (const { key } of rows) while (!key.startsWith(folder)) folder = folder.replace(/[^/]*\/$/, '');
  const prefix = binaryOf({ key: target });
  const isApart = target.endsWith('/') && !folder.startsWith(prefix) && !prefix.startsWith(folder);
  return (isApart && textOf(bytesOf(folder))) || target;
}

/** How many keys were written, were left because they exist, and had expired or had a lease. */
export type Tally = Record<'written' | 'existing' | 'ended', number>;

export function skippedIn({ existing, ended }: Tally): string {
  const inUse = existing > 0 ? ` Skipped ${count(existing)} whose name is in use.` : '';
  return inUse + (ended > 0 ? ` Skipped ${count(ended)} that had expired or had a lease.` : '');
}

type Outlook = { readonly keepMs?: number; readonly risk?: 'cache' | 'full' };

/** `now` is by the node's clock. */
export function readPosition(place: KeyPlace): Promise<{ now: string; history?: Outlook }> {
  return requestJson(`${baseOf(place.keyspace)}/position?${rangeQueryOf(place)}`);
}

export async function readAheadMs(place: KeyPlace): Promise<number> {
  const { now } = await readPosition(place);
  return Date.now() - Date.parse(now);
}

interface Writing {
  /** How far the browser's clock is ahead of the node's, by which keys expire. */
  readonly aheadMs: number;
  readonly signal?: AbortSignal;
  readonly keepsExisting?: boolean;
  readonly onDone: (outcome: keyof Tally, key: string) => void;
}

export async function writeKeys(keyspace: string, rows: readonly Exported[], writing: Writing): Promise<void> {
  const write = async (some: readonly Exported[], keepsExisting: boolean): Promise<boolean> => {
    const absent = keepsExisting ? some.map(({ key }) => ({ keyBase64: btoa(key), version: 0 })) : [];
    const sets = some.map((row) => ({ setBase64: btoa(row.key), valueBase64: btoa(row.value), ttl: ttlOf(row) }));
    const large = keepsExisting && some.find(({ key, value }) => 2 * key.length + value.length > BYTES_PER_STEP);
    const isWritten = await (large ? createLarge(keyspace, large) : sendTxn(keyspace, absent, sets));
    const outcome = isWritten ? 'written' : 'existing';
    if (isWritten || some.length === 1) for (const { key } of some) writing.onDone(outcome, key);
    return isWritten;
  };
  for (const pass of copyPasses) {
    const own = rows
      .filter(({ key, value }) => copyPassOf(key, value) === pass)
      .map((row) => ({ ...row, expiresAtMs: row.expiresAtMs + writing.aheadMs }));
    for (const step of stepsOf(own, ({ key, value }) => 2 * key.length + value.length)) {
      if (writing.signal?.aborted) return;
      const nowMs = Date.now();
      for (const { key, expiresAtMs } of step) if (expiresAtMs <= nowMs) writing.onDone('ended', key);
      const live = step.filter(({ expiresAtMs }) => expiresAtMs > nowMs);
      // Recipes compare the revisions of their keys. For example, a job with two equal ones counts as active.
      const isAlone = live.some(({ key }) => Object.values(recipeFolders).some((folder) => key.includes(folder)));
      await togetherOrAlone(live, (some) => write(some, writing.keepsExisting ?? pass === 'groups'), isAlone);
    }
  }
}

function ttlOf({ expiresAtMs }: Exported): string | undefined {
  return Number.isFinite(expiresAtMs) ? `${Math.max(1, expiresAtMs - Date.now())}ms` : undefined;
}

/** Says whether the key was new. In a transaction, the condition would count towards the limit of one write. */
function createLarge(keyspace: string, row: Exported): Promise<boolean> {
  // With plain slashes, the browser would resolve `..` in the name.
  const path = `${baseOf(keyspace)}/kv/${percent(row.key).replaceAll('/', '%2f')}`;
  const put = { method: 'PUT', headers: { 'X-Kvorum-Dashboard': '1', 'If-None-Match': '*' }, body: bytesOf(row.value) };
  return request(ttlOf(row) ? `${path}?ttl=${ttlOf(row)}` : path, put).then(Boolean, (error: RequestError) =>
    error.code === 'CONDITION_FAILED' ? false : Promise.reject(error),
  );
}

/** Each step fits into a transaction, or has only one row. */
export function stepsOf<T>(rows: readonly T[], sizeOf: (row: T) => number): readonly (readonly T[])[] {
  const steps: T[][] = [];
  let room = 0;
  for (const row of rows) {
    room -= sizeOf(row);
    if (room < 0 || steps.at(-1)?.length === KEYS_PER_STEP) {
      steps.push([]);
      room = BYTES_PER_STEP - sizeOf(row);
    }
    steps.at(-1)?.push(row);
  }
  return steps;
}

/** Says whether its condition held. */
type Transact<T> = (some: readonly T[]) => Promise<boolean>;

/**
 * Sends one transaction for all rows. If its condition fails or the keys have several slots, sends one for each, and
 * waits for all of them even after a failure, so that the caller's count is final.
 */
export async function togetherOrAlone<T>(rows: readonly T[], run: Transact<T>, isAlone = false): Promise<void> {
  try {
    if (!isAlone && rows.length > 1 && (await run(rows))) return;
  } catch (error) {
    if (!(error instanceof RequestError && error.code === 'CROSS_SLOT')) throw error;
  }
  const errors: unknown[] = [];
  await Promise.all(rows.map((row) => run([row]).catch((error: unknown) => errors.push(error))));
  if (errors.length > 0) throw errors.find(mayHaveHappened) ?? errors[0];
}
