/** A key on its way in or out, and its form in an export: one line of JSON. */
import { byteField, showJson, showOnOneLine } from '../bytes-text.js';
import { CommandError } from '../command-error.js';
import { parseJson } from '../parse-json.js';

export interface Entry {
  readonly key: Buffer;
  readonly value: Buffer;
  /** In ms since 1970. */
  readonly expiresAtMs?: number | undefined;
  /** Where it begins, if it is from a file. */
  readonly line?: number;
}

/** Entries in batches, because a promise for each would take most of the time. */
export type Entries = AsyncIterable<readonly Entry[]>;

/** What a reader tells the user beside its entries. */
export interface Report {
  /** Counts a key that is left out. */
  readonly skip: (reason: SkipReason) => void;
  /** The same text is shown once. */
  readonly note: (text: string) => void;
}

/** The names are those in the output of `--json`. The words follow "skipped 3 keys". */
const skipWords = {
  leased: 'with a lease',
  expired: 'already expired',
  existing: 'already there',
  filtered: 'outside of --only',
  folder: 'with no value, and no name after --strip-prefix',
} as const;

/** `type:hash` is a key of Redis that is not a string. */
export type SkipReason = keyof typeof skipWords | `type:${string}`;

/** The longest line, row or member of a file: enough for the largest value with every byte escaped. */
export const RECORD_CHARS_MAX = 64 * 1024 * 1024;
/** How long a request may take by default: enough for an election or the restart of a node. */
export const TRANSFER_TIMEOUT_MS = 30_000;
export const RECORDS_HINT = 'If these are records, name the field of the keys with --key-column.';
const SHOWN_CHARS_MAX = 100;

/** The fields of an export, and those of `kvorum ls --json` and of lists over HTTP. */
const FIELDS: ReadonlySet<string> = new Set([
  ...['key', 'keyBase64', 'value', 'valueBase64', 'expiresAt'],
  ...['hasLease', 'modRevision', 'createRevision', 'version'],
]);
const TIME = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:?\d\d)$/;
/** The usual line of an export, without escapes. Matching it is faster than parsing it. */
const PLAIN_LINE = /^\{"key":"([ !#-[\]-\ud7ff]*)","value":"([ !#-[\]-\ud7ff]*)"\}$/;

export interface ExportedRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly expiresAtMs?: number | undefined;
}

export function lineOf(row: ExportedRow): string {
  const fields = Object.assign(byteField('key', row.key), byteField('value', row.value));
  if (row.expiresAtMs !== undefined) fields['expiresAt'] = new Date(row.expiresAtMs).toISOString();
  return showJson(fields);
}

/** Whether this is a whole line of an export, with its fields in any order. */
export function isEntry(text: string): boolean {
  const fields = parseJson(text);
  const names = isObject(fields) ? Object.keys(fields) : [];
  return (
    names.every((name) => FIELDS.has(name)) &&
    ['key', 'value'].every((start) => names.some((name) => name.startsWith(start)))
  );
}

/** Undefined for a key with a lease. */
export function entryOf(text: string, line: number): Entry | undefined {
  const [, key, value] = PLAIN_LINE.exec(text) ?? [];
  if (key && value) return { key: Buffer.from(key), value: Buffer.from(value), expiresAtMs: undefined, line };
  const fields = parseJson(text);
  if (!isObject(fields)) throw badInput(line, `${shown(text)} is not a complete and valid JSON object`);
  const unknown = Object.keys(fields).find((name) => !FIELDS.has(name));
  if (unknown === 'error' || unknown === 'cursor') throw badInput(line, 'this line says that the export is incomplete');
  if (unknown !== undefined)
    throw badInput(
      line,
      `unknown field ${shown(unknown)}; allowed: key or keyBase64, value or valueBase64, expiresAt`,
      RECORDS_HINT,
    );
  const { expiresAt = null, hasLease } = fields;
  const expiresAtMs = expiresAt === null ? undefined : expiryAt(expiresAt, line);
  const entry = { key: bytesIn(fields, 'key', line), value: bytesIn(fields, 'value', line), expiresAtMs, line };
  return hasLease === true ? undefined : entry;
}

export function expiryAt(given: unknown, line: number): number {
  const ms = typeof given === 'string' ? timeOf(given) : undefined;
  if (ms === undefined) throw badInput(line, 'expiresAt must be a time with its zone, such as "2030-01-31T12:00:00Z"');
  return ms;
}

/** `Date.parse` alone takes 30 February for a day in March. */
function timeOf(text: string): number | undefined {
  const ms = TIME.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(ms) || new Date(text.slice(0, 10)).getUTCDate() !== Number(text.slice(8, 10)) ? undefined : ms;
}

function bytesIn(fields: Readonly<Record<string, unknown>>, name: 'key' | 'value', line: number): Buffer {
  const [text, base64] = [fields[name], fields[name === 'key' ? 'keyBase64' : 'valueBase64']];
  if (typeof text === 'string' && base64 === undefined) return fromText(text, line);
  if (typeof base64 === 'string' && text === undefined) return fromBase64(base64, line);
  throw badInput(line, `either ${name} or ${name}Base64 must be there, as text in double quotes`);
}

/** For text from JSON, whose escapes can leave half of a character. */
export function fromText(text: string, line: number): Buffer {
  const bytes = Buffer.from(text);
  if (text.isWellFormed()) return bytes;
  throw badInput(line, `${shown(text)} has half of a Unicode surrogate pair`);
}

/** Node.js skips invalid characters, which would give other bytes. */
export function fromBase64(text: string, line: number): Buffer {
  const bytes = Buffer.from(text, 'base64');
  if (bytes.toString('base64') !== text.padEnd(Math.ceil(text.length / 4) * 4, '='))
    throw badInput(line, `${shown(text)} is not base64`);
  return bytes;
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The start of a user's text, in quotes and without control characters. */
export function shown(given: string | Buffer): string {
  const text = showOnOneLine(Buffer.from(given));
  const start = text.length > SHOWN_CHARS_MAX ? `${text.slice(0, SHOWN_CHARS_MAX)}…` : text;
  return start.startsWith('"') ? start : `"${start}"`;
}

export function keysText(count: number): string {
  return `${count.toLocaleString('en-US')} ${count === 1 ? 'key' : 'keys'}`;
}

export function skippedText(reason: SkipReason, count: number): string {
  const words: Readonly<Record<string, string>> = skipWords;
  return `${keysText(count)} ${words[reason] ?? `of the type ${shown(reason.slice('type:'.length))}`}`;
}

export function badInput(line: number | undefined, message: string, hint?: string): CommandError {
  const place = line === undefined ? '' : `line ${line}: `;
  return new CommandError('usage', place + message, { code: 'INVALID_INPUT', hint, fields: { line } });
}
