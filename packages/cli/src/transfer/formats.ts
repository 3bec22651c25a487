/** Tells the kinds of files apart by their name and their start. */
import { isEntry } from './entry.js';

/** The values of `--format`, and what messages call them. */
export const formatNames = {
  jsonl: 'JSON Lines',
  json: 'a JSON object',
  csv: 'CSV',
  env: 'an env file',
  consul: 'an export of Consul',
} as const;

export type Format = keyof typeof formatNames;

/** The start of a line of an env file, up to its value. */
export const ASSIGNMENT = /^\s*(?:export\s+)?([^\s=#"',;]+)\s*=/;

const SPREADSHEET = { name: 'a spreadsheet or an archive', hint: 'Save it as CSV, or unpack it.' };
export const ETCD_SNAPSHOT = { name: 'a snapshot of etcd', hint: 'Create a new cluster from it: kvorum restore FILE' };
export const BACKUP = {
  name: 'a backup',
  hint: "Use kvorum restore FILE, or kvorum keyspace restore FILE NAME. To take some of its keys, add --only PREFIX, or --only '' for all.",
};
export const ENCRYPTED = {
  name: 'encrypted with age',
  hint: 'To take keys from a backup, add --identity KEY-FILE and --only PREFIX. For other files: age -d -i KEY-FILE FILE | kvorum import -',
};
export const AGE_TEXT = { name: 'encrypted with age, as text', hint: 'Decrypt it: age -d -i KEY-FILE -o PLAIN FILE' };
/** Enough for {@link binaryKind}. */
export const KIND_BYTES = 64;
/** By their first bytes, in Latin-1. */
const binaryKinds = new Map([
  ['kvsnap\r\n', BACKUP],
  ['age-encryption.org/v1\n', ENCRYPTED],
  ['-----BEGIN AGE ENCRYPTED FILE-----', AGE_TEXT],
  ['\0\0\0\0\0\0\0\0\x04\0\0\0\0\0\0\0\xed\xda\x0c\xed', ETCD_SNAPSHOT],
  ['PK\x03\x04', SPREADSHEET],
  ['\xd0\xcf\x11\xe0', SPREADSHEET],
  ['\x1f\x8b', { name: 'a compressed file', hint: 'Unpack it: gunzip -c FILE | kvorum import -' }],
  ['REDIS00', { name: 'a dump of Redis', hint: 'Start Redis with it, then: kvorum import redis://HOST' }],
]);

/** Files that people may try to import, and what to do instead. */
export function binaryKind(start: Buffer): { readonly name: string; readonly hint: string } | undefined {
  const text = start.toString('latin1');
  return [...binaryKinds].find(([magic]) => text.startsWith(magic))?.[1];
}

/** Undefined if nothing speaks for a format. */
export function detectFormat(path: string, start: string): Format | undefined {
  if (/\.[ct]sv$/i.test(path)) return 'csv';
  if (/\.(jsonl|ndjson)$/i.test(path)) return 'jsonl';
  const text = start.trimStart();
  const lines = text.split('\n').filter((line) => !/^\s*(#|$)/.test(line));
  const [first = ''] = lines;
  if (text.startsWith('[')) return 'consul';
  if (text.startsWith('{'))
    return isEntry(first) || beginsLikeEntry(first) || /^\s*\{/.test(lines[1] ?? '') ? 'jsonl' : 'json';
  if (/\.json$/i.test(path)) return 'json';
  // Excel reads `sep=;` above a header as the delimiter.
  if (/\.env$/i.test(path) || (ASSIGNMENT.test(first) && !/^sep=.$/.test(first))) return 'env';
  return lines.some((line) => /[,;\t|]/.test(line)) ? 'csv' : undefined;
}

/** The same for bytes that may be anything. It looks only at ASCII, which all the usual encodings have in common. */
export function formatOfText(path: string, start: Buffer): Format | undefined {
  const text = start.toString('latin1').replace(/[\0\x80-\xff]/g, '');
  if (binaryKind(start) !== undefined || /[^\t\n\r -~]/.test(text)) return undefined;
  return detectFormat(path, text.replace(/\r\n?/g, '\n'));
}

/** By its first two fields, as the line may be longer than the start of the file. */
function beginsLikeEntry(line: string): boolean {
  return /^\{\s*"key(?:Base64)?"\s*:\s*"(?:[^"\\]|\\.)*"\s*,\s*"value(?:Base64)?"\s*:\s*"/.test(line);
}
