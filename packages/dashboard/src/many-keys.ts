/** Deletes and imports many keys, in small steps so that other writes need not wait. */
import { exportsOpenedBy } from '@kvorum/protocol/internal/export-marks.js';
import { copyPassOf } from '@kvorum/protocol/internal/recipe-keys.js';
import { baseOf, binaryOf, percent, rangeQuery, textOf } from './key.js';
import { boundsOf, type KeyPlace } from './place.js';
import { RequestError, requestRows, sendTxn } from './request.js';

/** Within the limits of a transaction. */
const KEYS_PER_STEP = 128;
const CHARS_PER_STEP = 1_000_000;
/** The page holds the whole file, to check it before the first write. */
const FILE_MIB_MAX = 32;
const OTHER_FILES = 'This page reads the JSON Lines of Export. For other files, use kvorum import.';

export interface Steps {
  readonly signal: AbortSignal;
  readonly onDone: (count: number) => void;
}

/** In one transaction, or one by one if the keys have several slots. */
async function apply(keyspace: string, operations: readonly object[], steps: Steps): Promise<void> {
  try {
    await sendTxn(keyspace, [], operations);
    steps.onDone(operations.length);
  } catch (error) {
    if (!(error instanceof RequestError && error.code === 'CROSS_SLOT') || operations.length === 1) throw error;
    await Promise.all(operations.map((operation) => apply(keyspace, [operation], steps)));
  }
}

/** @param place a whole folder, without `within` */
export async function deleteKeys(place: KeyPlace, steps: Steps): Promise<void> {
  const { start, end } = boundsOf(place);
  // The node logs a large delete by its first list.
  let range = `prefix=${percent(start)}&forDelete`;
  for (;;) {
    const rows = await requestRows(`${baseOf(place.keyspace)}/kv/?keys&limit=${KEYS_PER_STEP}&${range}`);
    const last = rows.at(-1);
    if (last === undefined || steps.signal.aborted) return;
    const deletes = rows.map((row) => ({ deleteBase64: btoa(binaryOf(row)) }));
    await apply(place.keyspace, deletes, steps);
    range = rangeQuery(`${binaryOf(last)}\0`, end);
  }
}

/** With binary strings. */
interface Imported {
  readonly key: string;
  readonly value: string;
  /** Infinite if it never expires, and 0 if it has a lease: without that, a lock would be held for ever. */
  readonly expiresAtMs: number;
}

function importedOf(line: string): Imported | undefined {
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

async function readFile(file: File, prefix: string): Promise<{ rows: readonly Imported[]; isCut: boolean }> {
  if (file.size > FILE_MIB_MAX * 2 ** 20) throw new Error(`The file is over ${FILE_MIB_MAX} MiB. Use kvorum import.`);
  const text = textOf(new Uint8Array(await file.arrayBuffer()));
  if (text === undefined) throw new Error(`The file is not UTF-8. ${OTHER_FILES}`);
  const rows = new Map<string, Imported>();
  let unended = 0;
  for (const [at, line] of text.split(/\r?\n/).entries()) {
    if (line.trim() === '') continue;
    const row = importedOf(line.trim());
    if (row === undefined) throw new Error(`Line ${at + 1} is no exported key, so nothing was written. ${OTHER_FILES}`);
    if (!row.key.startsWith(binaryOf({ key: prefix }))) {
      throw new Error(`The key in line ${at + 1} has another prefix, so nothing was written. Clear the filter first.`);
    }
    rows.set(row.key, row);
    unended += exportsOpenedBy(line);
  }
  return { rows: [...rows.values()], isCut: unended > 0 };
}

export interface ImportResult {
  /** Keys that had a lease or have expired. */
  readonly skipped: number;
  /** The file is only the start of an export. */
  readonly isCut: boolean;
}

export async function importKeys({ keyspace, prefix }: KeyPlace, file: File, steps: Steps): Promise<ImportResult> {
  const { rows, isCut } = await readFile(file, prefix);
  const rowsIn = (pass: ReturnType<typeof copyPassOf>) =>
    rows.filter(({ key, value }) => copyPassOf(key, value) === pass);
  const skipped =
    (await writeKeys(keyspace, rowsIn('others'), steps)) + (await writeKeys(keyspace, rowsIn('jobs'), steps));
  for (const { key, value } of rowsIn('groups')) {
    if (steps.signal.aborted) break;
    const write = { setBase64: btoa(key), valueBase64: btoa(value) };
    await sendTxn(keyspace, [{ keyBase64: btoa(key), version: 0 }], [write]);
    steps.onDone(1);
  }
  return { skipped, isCut };
}

/** Returns how many keys it has skipped. */
async function writeKeys(keyspace: string, rows: readonly Imported[], steps: Steps): Promise<number> {
  let [batch, chars, skipped]: [object[], number, number] = [[], 0, 0];
  for (const { key, value, expiresAtMs } of rows) {
    if (batch.length === KEYS_PER_STEP || (batch.length > 0 && chars + key.length + value.length > CHARS_PER_STEP)) {
      await apply(keyspace, batch, steps);
      [batch, chars] = [[], 0];
    }
    if (steps.signal.aborted) return skipped;
    const leftMs = expiresAtMs - Date.now();
    const ttl = Number.isFinite(leftMs) ? `${leftMs}ms` : undefined;
    if (leftMs > 0) batch.push({ setBase64: btoa(key), valueBase64: btoa(value), ttl });
    else skipped += 1;
    chars += key.length + value.length;
  }
  if (batch.length > 0) await apply(keyspace, batch, steps);
  return skipped;
}
