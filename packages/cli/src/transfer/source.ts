/** What `kvorum import` reads. It is read twice: to check all of it, and then to write it. */
import type { FileHandle } from 'node:fs/promises';
import type { Progress } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { checkLimits } from './check-entries.js';
import { badInput, type Entries, lineOf, type Report } from './entry.js';
import { detectFormat, type Format, formatNames } from './formats.js';
import { type CsvFlags, readCsv } from './read-csv.js';
import { readEnv } from './read-env.js';
import { readConsul, readJsonLines, readJsonObject } from './read-json.js';
import { type SourceServer, sourceFailure } from './server-address.js';
import { detectEncoding, openFile, temporaryCopy, textOf } from './text-file.js';

export interface SourceFlags extends CsvFlags {
  readonly format?: Format;
  readonly encoding?: string;
  readonly only?: string;
}

export interface Source {
  /** Undefined for a server. */
  readonly format: Format | undefined;
  read(report: Report): Entries;
  close(): Promise<void>;
}

/** Enough for the longest key, or for a title and a header. */
const START_CHARS = 512 * 1024;
/** As a JSON object, it would give the keys `header`, `kvs` and `count`. */
const ETCDCTL_JSON = /^\s*\{\s*"header":\s*\{\s*"cluster_id"/;

export async function fileSource(
  { stdin }: Terminal,
  path: string,
  flags: SourceFlags,
  { note }: Report,
): Promise<Source> {
  const file = await openFile(path, stdin);
  try {
    const encoding = flags.encoding ?? (await detectEncoding(file));
    if (encoding === 'windows-1252' && flags.encoding === undefined)
      note('the text is not UTF-8, and was read as Windows-1252; --encoding names another');
    const start = await startOf(file, encoding);
    // The program that wrote it has probably failed.
    if (start.trim() === '' && flags.format === undefined)
      throw badInput(undefined, 'it is empty', 'To accept an export without keys: --format jsonl');
    if (flags.format === undefined && ETCDCTL_JSON.test(start))
      throw badInput(undefined, 'this is the output of etcdctl', 'Copy from the server: kvorum import etcd://HOST');
    const isCsv = [flags.keyColumn, flags.delimiter, flags.ttlUnit, flags.spaces].some((flag) => flag !== undefined);
    const format = flags.format ?? detectFormat(path, start) ?? (isCsv ? 'csv' : undefined);
    if (format === undefined)
      throw badInput(
        undefined,
        'its format is unknown',
        `Name it with --format: ${Object.keys(formatNames).join(', ')}.`,
      );
    if (isCsv && format !== 'csv')
      throw badInput(
        undefined,
        `--key-column, --delimiter, --ttl-unit and --spaces are for CSV, and this is ${formatNames[format]}`,
        'If it is CSV: --format csv',
      );
    const readers: Record<Format, (text: AsyncIterable<string>, report: Report) => Entries> = {
      jsonl: (text, report) => readJsonLines(text, report.skip),
      json: readJsonObject,
      csv: (text, report) => readCsv(text, start, flags, report),
      env: readEnv,
      consul: (text, report) => readConsul(text, flags.format === 'consul', report.note),
    };
    return { format, read: (report) => readers[format](textOf(file, encoding), report), close: () => file.close() };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Copies the server's keys to a file first, so that nothing is written if the server fails half way. */
export async function serverSource(
  server: SourceServer,
  { only = '' }: SourceFlags,
  report: Report,
  progress: Progress,
): Promise<Source> {
  const read =
    server.kind === 'etcd' ? (await import('./read-etcd.js')).readEtcd : (await import('./read-redis.js')).readRedis;
  async function* lines(): AsyncGenerator<string> {
    let count = 0;
    for await (const entries of read(server, Buffer.from(only), report)) {
      // At once, and because a line cannot hold every time of expiry.
      for (const entry of entries) checkLimits(entry);
      yield entries.map(lineOf).join('');
      count += entries.length;
      progress.update(count);
    }
  }
  const file = await temporaryCopy(lines()).catch((error: unknown) => Promise.reject(sourceFailure(server, error)));
  async function* withoutLines(): Entries {
    for await (const entries of readJsonLines(textOf(file, 'utf-8'), report.skip)) {
      yield entries.map(({ key, value, expiresAtMs }) => ({ key, value, expiresAtMs }));
    }
  }
  return { format: undefined, read: withoutLines, close: () => file.close() };
}

async function startOf(file: FileHandle, encoding: string): Promise<string> {
  let start = '';
  for await (const piece of textOf(file, encoding)) {
    start += piece;
    if (start.length >= START_CHARS) break;
  }
  return start;
}
