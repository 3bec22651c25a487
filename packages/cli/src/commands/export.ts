/** `kvorum export`: writes keys as JSON Lines or CSV, which `kvorum import` reads. */
import { existsSync, statSync } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import type { Client } from '@kvorum/client';
import { Command, Option } from 'commander';
import { explainFailure } from '../client/client-failure.js';
import { withClient } from '../client/connection.js';
import { CommandError, usageError, wordsOf } from '../command-error.js';
import { deleteOnSignal } from '../delete-on-signal.js';
import { printJson, printLine, printPaced } from '../output.js';
import { showProgress } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { keysText, skippedText, TRANSFER_TIMEOUT_MS } from '../transfer/entry.js';
import { type ExportFormat, exportFormats } from '../transfer/export-formats.js';
import { explainPosition, findPosition, type Past, type Position, positionFields, readPast } from '../transfer/past.js';
import { addDataFlags, type ClientFlags, inKeyspace, serializableOption } from './client-flags.js';

interface ExportFlags extends ClientFlags {
  readonly at?: Past;
  readonly output?: string;
  readonly format?: keyof typeof exportFormats;
  readonly force?: boolean;
  readonly serializable?: boolean;
}

type Write = (text: string) => Promise<void>;

const WRITE_CHARS = 64 * 1024;

const EXAMPLES = `
Examples:
  kvorum export --output keys.jsonl
  kvorum export customers/ --format csv --output customers.csv
  kvorum export config/ | gzip > config.jsonl.gz
  kvorum export --keyspace carts | kvorum import - --keyspace carts-64
  kvorum export customers/ --at 10m | kvorum import - --skip-existing`;

export function exportCommand(terminal: Terminal): Command {
  const command = new Command('export')
    .summary('write keys to a file that kvorum import reads')
    .description(
      'Writes keys, values and times of expiry as JSON Lines or CSV, all at one revision (in a sharded keyspace: one for each shard). Keys with a lease are skipped. To save history, leases and users, too, use kvorum backup.',
    )
    .argument('[prefix]', 'export only keys that begin with PREFIX')
    .option(
      '--at <when>',
      'the keys as they were: at an age such as 10m, a time such as 14:30 or 2030-01-31T14:30:00Z, a revision or a cursor',
      (text) => readPast(text),
    )
    .option('-o, --output <file>', 'the file to write (default: standard output)')
    .addOption(new Option('--format <name>', 'the format (default: jsonl)').choices(Object.keys(exportFormats)))
    .option('--force', 'replace an existing file')
    .addOption(serializableOption());
  return addDataFlags(terminal, command, 'time limit for receiving each key, not for the whole export (default: 30s)')
    .addHelpText('after', EXAMPLES)
    .action((prefix: string | undefined, flags: ExportFlags) => exportKeys(terminal, prefix ?? '', flags));
}

async function exportKeys(terminal: Terminal, prefix: string, flags: ExportFlags): Promise<void> {
  const { output: file = '-' } = flags;
  if (file === '') throw usageError('the file name is empty');
  if (file !== '-' && existsSync(file)) checkReplaceable(file, flags);
  const found = await findPosition(terminal, flags, prefix, flags.at ?? {});
  const { time, ...position } = positionFields(found);
  const { exported, leased } = await withClient(terminal, flags, (client) => {
    const run = (write: Write) =>
      writeKeys(terminal, client, { ...position, prefix }, flags, write).catch((error: unknown) => {
        throw flags.at === undefined ? error : explainPosition(error, prefix, flags);
      });
    return file === '-' ? toOutput(terminal, formatOf(flags), run) : toFile(terminal, file, formatOf(flags), run);
  });
  if (flags.format === undefined && /\.[ct]sv$/i.test(file))
    printLine(terminal.stderr, `note: ${file} has JSON Lines; for a spreadsheet, add --format csv`);
  const report = file === '-' ? terminal.stderr : terminal.stdout;
  if (flags.json === true) {
    printJson(report, { exported, skipped: leased === 0 ? {} : { leased }, ...position, time });
    return;
  }
  const when = time ?? (position.revision === undefined ? undefined : `revision ${position.revision}`);
  const asOf = when === undefined ? '' : `, as of ${when}`;
  printLine(report, `exported ${keysText(exported)}${inKeyspace(flags)}${file === '-' ? '' : ` to ${file}`}${asOf}`);
  if (leased > 0) printLine(report, `skipped ${skippedText('leased', leased)}`);
  if (exported + leased === 0 && /\.(jsonl?|ndjson|csv)$/.test(prefix))
    printLine(terminal.stderr, `note: ${prefix} was taken as the prefix of the keys; name a file with --output`);
}

function formatOf({ format = 'jsonl' }: ExportFlags): ExportFormat {
  return exportFormats[format];
}

function checkReplaceable(file: string, { force = false }: ExportFlags): void {
  // Renaming would put a file in the place of a device or a pipe.
  if (!statSync(file).isFile())
    throw usageError(`${file} is not a regular file`, 'Name a file, or leave out --output and redirect the output.');
  if (force) return;
  const hint = 'Choose another name, or replace it with --force.';
  throw new CommandError('failed', `${file} already exists`, { code: 'FILE_EXISTS', hint });
}

async function writeKeys(
  terminal: Terminal,
  client: Client,
  { prefix, revision, cursor }: Position & { readonly prefix: string },
  flags: ExportFlags,
  write: Write,
) {
  const consistency = flags.serializable === true ? 'serializable' : 'linearizable';
  const keys = {
    prefix: prefix === '' ? undefined : prefix,
    revision,
    consistency,
    timeoutMs: flags.timeout ?? TRANSFER_TIMEOUT_MS,
  } as const;
  // A bar would be drawn between the keys.
  const isQuiet = flags.json === true || (terminal.isTty && (flags.output ?? '-') === '-');
  let total: number | undefined;
  // A count of the past can be as much work as the export. Without a total, the progress is a number of keys.
  if (!isQuiet && flags.at === undefined)
    void client.count(keys).then(
      (count) => (total = count),
      () => undefined,
    );
  const progress = showProgress(terminal, {
    label: 'exporting',
    get total() {
      return total;
    },
    show: keysText,
    isJson: isQuiet,
    isErased: true,
  });
  let [exported, leased, text] = [0, 0, ''];
  const { header, line, marked } = formatOf(flags);
  // A line waits until it is known whether it is the last.
  let waiting = header;
  let isFirst = true;
  try {
    for await (const row of client.list({ ...keys, cursor, lifetimes: true })) {
      if (row.hasLease === true) {
        leased += 1;
        continue;
      }
      exported += 1;
      if (waiting !== undefined) {
        text += `${isFirst ? marked(waiting, 'first') : waiting}\n`;
        isFirst = false;
      }
      waiting = line(row);
      if (text.length < WRITE_CHARS) continue;
      await write(text);
      text = '';
      progress.update(exported + leased);
    }
    if (waiting !== undefined) text += `${isFirst ? waiting : marked(waiting, 'last')}\n`;
    await write(text);
    return { exported, leased };
  } finally {
    progress.stop();
  }
}

/** After a failure, a last line keeps `import` from taking the part for the whole. */
async function toOutput<T>(
  { stdout }: Terminal,
  { failure }: ExportFormat,
  run: (write: Write) => Promise<T>,
): Promise<T> {
  let hasBegun = false;
  try {
    return await run((text) => {
      hasBegun = true;
      return printPaced(stdout, text);
    });
  } catch (cause) {
    const error = explainFailure(cause);
    if (hasBegun) printLine(stdout, failure);
    if (!hasBegun || !(error instanceof CommandError)) throw error;
    throw new CommandError('failed', `the export is incomplete: ${error.message}`, {
      code: 'EXPORT_INCOMPLETE',
      fields: { reason: error.code },
      hint: error.code === 'COMPACTED' ? error.hint : undefined,
      cause,
    });
  }
}

/** The file gets its name only when it is complete. */
async function toFile<T>(
  terminal: Terminal,
  file: string,
  { fileStart }: ExportFormat,
  run: (write: Write) => Promise<T>,
): Promise<T> {
  const part = `${file}.part`;
  const unwritable = (cause: unknown): never => {
    throw new CommandError('failed', `cannot write ${file} (${wordsOf(cause)})`, { code: 'FILE_UNWRITABLE', cause });
  };
  const handle = await open(part, 'w', 0o600).catch(unwritable);
  const stopListening = deleteOnSignal(terminal, part);
  try {
    const write: Write = (text) => handle.writeFile(text).catch(unwritable);
    await write(fileStart);
    const result = await run(write);
    await handle.sync().catch(unwritable);
    await rename(part, file).catch(unwritable);
    return result;
  } finally {
    stopListening();
    await handle.close();
    await rm(part, { force: true });
  }
}
