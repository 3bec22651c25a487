/**
 * The steps of an import: open the source, check all of it, write it, and say what happened.
 *
 * With `--json`, `notes` has the guesses, and `skipped` counts keys by reason: `leased`, `expired`, `existing`,
 * `filtered` (by `--only`), `folder` (no value, and no name after `--strip-prefix`) or, for Redis, `type:NAME`.
 */
import { refuseBucket } from '../backup/backup-file.js';
import { showOnOneLine } from '../bytes-text.js';
import { explainFailure } from '../client/client-failure.js';
import { openClient } from '../client/connection.js';
import { CommandError } from '../command-error.js';
import { type ClientFlags, inKeyspace } from '../commands/client-flags.js';
import { printJson, printLine, printLines } from '../output.js';
import { type Progress, showBytes, showProgress } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { checkEntries, silence } from './check-entries.js';
import { fetchBorders } from './check-rights.js';
import {
  badInput,
  type Entries,
  type Entry,
  keysText,
  type Report,
  shown,
  type SkipReason,
  skippedText,
  TRANSFER_TIMEOUT_MS,
} from './entry.js';
import { readServer, type ServerFlags } from './server-address.js';
import { fileSource, serverSource, type Source, type SourceFlags } from './source.js';
import { type Outcome, writeEntries, type WriteFlags } from './write-entries.js';

export interface ImportFlags extends ClientFlags, SourceFlags, ServerFlags, WriteFlags {
  readonly prefix?: string;
  readonly stripPrefix?: string;
  readonly keepLast?: boolean;
}

/** How many keys of each kind a dry run names. */
const EXAMPLES_MAX = 10;
/** A step of 4,096 keys fills up to this many batches. They leave together, so that a far cluster costs one round trip. */
const BATCHES_OF_STEP = 32;

export async function runImport(terminal: Terminal, from: string, flags: ImportFlags): Promise<void> {
  refuseBucket(from);
  const server = readServer(from, flags, terminal.env);
  const tally = new Tally();
  let progress: Progress | undefined;
  const show = (label: string, total?: number, format = keysText): Progress => {
    progress?.stop();
    progress = showProgress(terminal, { label, total, show: format, isJson: flags.json === true, isErased: true });
    return progress;
  };
  // With a session, writes are sent again after the loss of a node.
  const timeoutMs = flags.timeout ?? TRANSFER_TIMEOUT_MS;
  const client = await openClient(terminal, flags, { timeoutMs, maxBatchesInFlight: BATCHES_OF_STEP });
  let source: Source | undefined;
  try {
    let total: number;
    try {
      const borders = await fetchBorders(terminal, flags);
      const opened = await (server === undefined
        ? fileSource(terminal, from, flags, tally, (bytes) => show('reading', bytes, showBytes))
        : serverSource(server, flags, tally, show('reading')));
      source = opened;
      total = await checkEntries(client, (report) => renamed(opened, flags, report), {
        // SCAN may return a key of Redis twice.
        refusesRepeats: server === undefined && flags.keepLast !== true,
        skipExisting: flags.skipExisting === true,
        borders,
        report: tally,
        progress: show('checking'),
      });
    } catch (error) {
      throw refusal(error, server?.name ?? (from === '-' ? 'standard input' : from), source);
    }
    const bar = show(flags.dryRun === true ? 'comparing' : 'importing', total);
    const checked = source;
    await writeEntries(
      client,
      () => renamed(checked, flags, silence),
      flags,
      (outcome, key) => bar.update(tally.add(outcome, key)),
    ).catch((error: unknown) => {
      throw flags.dryRun === true ? explainFailure(error) : interruption(error, tally.done, total);
    });
  } finally {
    progress?.stop();
    await source?.close();
    await client.close();
  }
  tally.print(terminal, flags);
}

/** Applies `--only`, `--strip-prefix` and `--prefix`. */
async function* renamed(source: Source, flags: ImportFlags, report: Report): Entries {
  const [only, old, prefix] = [
    Buffer.from(flags.only ?? ''),
    Buffer.from(flags.stripPrefix ?? ''),
    Buffer.from(flags.prefix ?? ''),
  ];
  const begins = (key: Buffer, start: Buffer): boolean => start.equals(key.subarray(0, start.length));
  const rename = (entry: Entry): Entry[] => {
    const { key, line } = entry;
    if (key.length === 0) return [entry];
    if (!begins(key, only)) {
      report.skip('filtered');
      return [];
    }
    if (!begins(key, old))
      throw badInput(
        line,
        `the key ${shown(key)} does not begin with ${shown(old)}`,
        'To leave out such keys, give that prefix to --only, too.',
      );
    const name = Buffer.concat([prefix, key.subarray(old.length)]);
    if (name.length > 0) return [{ ...entry, key: name }];
    if (entry.value.length > 0)
      throw badInput(line, `--strip-prefix leaves nothing of the key ${shown(key)}`, 'Strip less, or add --prefix.');
    // Consul has such a key for each folder.
    report.skip('folder');
    return [];
  };
  const isSame = only.length + old.length + prefix.length === 0;
  for await (const entries of source.read(report)) yield isSame ? entries : entries.flatMap(rename);
}

function refusal(cause: unknown, name: string, source: Source | undefined): unknown {
  const error = explainFailure(cause);
  if (!(error instanceof CommandError)) return error;
  const { exit, code, fields, hint, message } = error;
  const format = code === 'INVALID_INPUT' && source?.formatName !== undefined ? ` as ${source.formatName}` : '';
  const text = `cannot import ${name}${format}; nothing was written\n${message}`;
  // The transactions of the check write nothing, even if their answer is lost.
  if (exit === 'outcomeUnknown') return new CommandError('unavailable', text, { code, cause });
  return new CommandError(exit, text, { code, fields, hint, cause });
}

function interruption(cause: unknown, done: number, total: number): unknown {
  const error = explainFailure(cause);
  if (!(error instanceof CommandError)) return error;
  return new CommandError(
    'failed',
    `the import stopped after at least ${done.toLocaleString('en-US')} of ${keysText(total)}\n${error.message}`,
    {
      ...{ code: 'IMPORT_INCOMPLETE', fields: { reason: error.code, done, total }, cause },
      hint: 'When the cause is gone, run the same command again.',
    },
  );
}

/** What became of the keys. */
class Tally implements Report {
  done = 0;
  readonly #counts = { created: 0, overwritten: 0, written: 0 };
  readonly #examples = { created: [] as string[], overwritten: [] as string[], written: [] as string[] };
  readonly #skipped = new Map<SkipReason, number>();
  readonly #notes = new Set<string>();

  readonly skip = (reason: SkipReason): void => void this.#skipped.set(reason, (this.#skipped.get(reason) ?? 0) + 1);
  readonly note = (text: string): void => void this.#notes.add(text);

  /** Returns how many keys are done. */
  add(outcome: Outcome, key: Uint8Array): number {
    if (outcome === 'existing' || outcome === 'expired') this.skip(outcome);
    else if (++this.#counts[outcome] <= EXAMPLES_MAX) this.#examples[outcome].push(showOnOneLine(key));
    return ++this.done;
  }

  print({ stdout, stderr }: Terminal, flags: ImportFlags): void {
    const { created, overwritten, written } = this.#counts;
    const { dryRun = false } = flags;
    const imported = created + overwritten + written;
    if (flags.json === true) {
      const known = written === 0 ? { created, overwritten } : {};
      printJson(stdout, {
        dryRun,
        imported,
        ...known,
        skipped: Object.fromEntries(this.#skipped),
        notes: [...this.#notes],
      });
      return;
    }
    for (const note of this.#notes) printLine(stderr, `note: ${note}`);
    if (dryRun) {
      for (const [outcome, verb] of [
        ['created', 'create'],
        ['overwritten', 'overwrite'],
      ] as const) {
        const more = this.#counts[outcome] > EXAMPLES_MAX ? ['…'] : [];
        printLine(stdout, `would ${verb} ${keysText(this.#counts[outcome])}${inKeyspace(flags)}`);
        printLines(
          stdout,
          [...this.#examples[outcome], ...more].map((key) => `  ${key}`),
        );
      }
    } else {
      const parts =
        written > 0
          ? ''
          : `: ${created.toLocaleString('en-US')} created, ${overwritten.toLocaleString('en-US')} overwritten`;
      printLine(stdout, `imported ${keysText(imported)}${inKeyspace(flags)}${parts}`);
    }
    for (const [reason, count] of this.#skipped)
      printLine(stdout, `${dryRun ? 'would skip' : 'skipped'} ${skippedText(reason, count)}`);
  }
}
