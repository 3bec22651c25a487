/** The commands that write a key. */
import type { Client } from '@kvorum/client';
import { type ListedOptions, onListed } from '@kvorum/client/internal/kv/many.js';
import { requestBytesCeiling } from '@kvorum/protocol';
import { Command, InvalidArgumentError, Option } from 'commander';
import { byteField } from '../bytes-text.js';
import { hintAtCrossSlot } from '../client/client-failure.js';
import { withClient } from '../client/connection.js';
import { CommandError, usageError } from '../command-error.js';
import { readInput } from '../input.js';
import { printJson, printLine, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import {
  addDataFlags,
  addKeyFlags,
  type KeyFlags,
  leaseHint,
  prefixText,
  readKey,
  readLease,
  readTtlText,
  revisionOption,
} from './client-flags.js';

/** In the order of the help. */
export function writeCommands(terminal: Terminal): readonly Command[] {
  return [putCommand(terminal), incrCommand(terminal), expireCommand(terminal), delCommand(terminal)];
}

/** Commands of other tools, and how to do the same with these; see `familiarCommands`. */
export const familiarWrites: readonly (readonly [words: string, meant: string])[] = [
  ['write, store, update, apply, kv put, kv set', 'kvorum put KEY VALUE'],
  ['mset', 'kvorum put KEY VALUE, once for each key'],
  ['create, add, insert, setnx', 'kvorum put KEY VALUE --if-absent'],
  ['cas, edit, append', 'kvorum put KEY VALUE --if-revision N'],
  ['decr, decrby', 'kvorum incr KEY -1'],
  ['setex, psetex', 'kvorum put KEY VALUE --ttl 30s'],
  ['pexpire, expireat, pexpireat', 'kvorum expire KEY 30s'],
  ['persist', 'kvorum expire KEY never'],
  ['unlink, erase, kv delete, kv del', 'kvorum del KEY'],
  ['deleteall, rmr, flushall, flushdb', 'kvorum del PREFIX --prefix'],
];

interface PutFlags extends KeyFlags {
  readonly ifRevision?: number;
  readonly ifAbsent?: boolean;
  readonly ttl?: string;
  readonly lease?: bigint;
}

const PUT_EXAMPLES = `
Examples:
  kvorum put hello world
  kvorum put config/app - < app.json
  kvorum put lock me --if-absent --ttl 30s
  kvorum put hello again --if-revision 7`;

const EMPTY_VALUE_HINT = `To store an empty value, give "" in place of -: kvorum put KEY ""`;

function putCommand(terminal: Terminal): Command {
  const command = new Command('put')
    .alias('set')
    .summary('write a value')
    .description('Writes the value, and prints the new revision as soon as a majority of the voters has it on disk.')
    .argument('<key>', 'the key')
    .argument('<value>', 'the value, or "-" to read the value from stdin')
    .addOption(
      revisionOption('--if-revision <n>', 'write only if the key was last changed at this revision').conflicts(
        'ifAbsent',
      ),
    )
    .option('--if-absent', 'write only if the key does not exist')
    .addOption(
      new Option(
        '--ttl <time>',
        'the key expires after this time, such as 30s or 12h; with "keep", the key keeps its current expiry time',
      )
        .argParser((text) => (text === 'keep' ? text : readTtlText(text)))
        .conflicts('lease'),
    )
    .addOption(new Option('--lease <id>', 'delete the key when this lease expires or is revoked').argParser(readLease));
  return addDataFlags(terminal, addKeyFlags(command))
    .addHelpText('after', PUT_EXAMPLES)
    .action(async (text: string, valueText: string, flags: PutFlags) => {
      const key = readKey(text, flags.base64);
      const value = valueText === '-' ? await readInput(terminal, requestBytesCeiling) : Buffer.from(valueText, 'utf8');
      // In a pipe, this usually means that the program before it has failed.
      if (valueText === '-' && value.length === 0)
        throw usageError('the standard input is empty, so nothing was written', EMPTY_VALUE_HINT);
      const { ifRevision, ifAbsent, ttl, lease } = flags;
      const lifetime = { ttl, lease: lease === undefined ? undefined : { id: lease } };
      const condition = ifRevision === undefined ? { ifAbsent } : { ifModRevision: ifRevision };
      const result = await withClient(terminal, flags, (client) =>
        client.set(key, value, { ...condition, ...lifetime }),
      ).catch(hintAtCrossSlot('lease', leaseHint(flags)));
      if (flags.json === true) printJson(terminal.stdout, { ...byteField('key', key), ...result });
      else printLine(terminal.stdout, `ok, revision ${result.revision}`);
    });
}

interface IncrFlags extends KeyFlags {
  readonly min?: number;
  readonly max?: number;
  readonly ttl?: string;
}

const INCR_EXAMPLES = `
Examples:
  kvorum incr visits
  kvorum incr stock -3 --min 0       exit code 1 if there are fewer than three
  kvorum incr tries/ann --ttl 10m    the count starts again at 0 ten minutes after the first try`;

function incrCommand(terminal: Terminal): Command {
  const command = new Command('incr')
    .alias('incrby')
    .summary('add to the number in a key')
    .description('Adds to an integer and prints the result. A missing key counts as 0.')
    .argument('<key>', 'the key')
    .argument('[by]', 'what to add; can be negative (default: 1)', readWhole)
    .addOption(new Option('--min <n>', 'fail if the result would be lower than this').argParser(readWhole))
    .addOption(new Option('--max <n>', 'fail if the result would be higher than this').argParser(readWhole))
    .addOption(
      new Option('--ttl <time>', 'if the key is new, it expires after this time, such as 30s').argParser(readTtlText),
    );
  return addDataFlags(terminal, addKeyFlags(command))
    .addHelpText('after', INCR_EXAMPLES)
    .action(async (text: string, by: number | undefined, flags: IncrFlags) => {
      const key = readKey(text, flags.base64);
      const { min, max, ttl } = flags;
      const result = await withClient(terminal, flags, (client) => client.increment(key, { by, min, max, ttl }));
      if (flags.json === true) printJson(terminal.stdout, { ...byteField('key', key), ...result });
      else printLine(terminal.stdout, String(result.value));
    });
}

function readWhole(text: string): number {
  const value = /^[+-]?[0-9]{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(value)) return value;
  throw new InvalidArgumentError('Allowed: an integer between -2^53 and 2^53.');
}

const EXPIRE_EXAMPLES = `
Examples:
  kvorum expire session/ann 30m
  kvorum expire session/ann never
  kvorum get session/ann --json      shows the time that is left`;

function expireCommand(terminal: Terminal): Command {
  const command = new Command('expire')
    .summary("set or remove a key's time to live")
    .description('Sets when the key expires, and keeps its value. Exit code 1 if it does not exist, or has a lease.')
    .argument('<key>', 'the key')
    .argument('<ttl>', 'the time from now, such as 30s or 12h, or "never"', readTtlOrNever);
  return addDataFlags(terminal, addKeyFlags(command))
    .addHelpText('after', EXPIRE_EXAMPLES)
    .action(async (text: string, ttl: string, flags: KeyFlags) => {
      const key = readKey(text, flags.base64);
      const result = await withClient(terminal, flags, (client) => client.expire(key, ttl));
      if (!result.existed) {
        throw new CommandError('failed', 'key not found', { code: 'KEY_NOT_FOUND', fields: { ...result } });
      }
      if (flags.json === true) printJson(terminal.stdout, { ...byteField('key', key), ...result });
      else printLine(terminal.stdout, `ok, revision ${result.revision}`);
    });
}

function readTtlOrNever(text: string): string {
  if (text === 'never') return text;
  try {
    return readTtlText(text);
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    throw new InvalidArgumentError(`${error.message} To remove the time to live: never.`);
  }
}

interface DelFlags extends KeyFlags {
  readonly ifRevision?: number;
  readonly prefix?: boolean;
}

function delCommand(terminal: Terminal): Command {
  const command = new Command('del')
    .aliases(['delete', 'rm'])
    .summary('delete a key')
    .description('Deletes the key. Exit code 1 if it does not exist.')
    .argument('<key>', 'the key')
    .addOption(
      revisionOption('--if-revision <n>', 'delete only if the key was last changed at this revision').conflicts(
        'prefix',
      ),
    )
    .option('--prefix', 'delete all keys that begin with KEY; in a terminal, print how to undo that');
  return addDataFlags(terminal, addKeyFlags(command))
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum del hello\n  kvorum del hello --if-revision 7\n  kvorum del jobs/ --prefix',
    )
    .action(async (text: string, flags: DelFlags) => {
      if (flags.prefix === true) {
        await deleteAll(terminal, flags, prefixText(text, flags));
        return;
      }
      const key = readKey(text, flags.base64);
      const done = await withClient(terminal, flags, (client) =>
        client.delete(key, flags.ifRevision === undefined ? {} : { ifModRevision: flags.ifRevision }),
      );
      const result = { revision: done.revision, deleted: done.deleted ? 1 : 0 };
      if (!done.deleted) {
        throw new CommandError('failed', 'key not found', { code: 'KEY_NOT_FOUND', fields: { ...result } });
      }
      if (flags.json === true) printJson(terminal.stdout, { ...byteField('key', key), ...result });
      else printLine(terminal.stdout, `deleted, revision ${result.revision}`);
    });
}

/** No error if there are no keys. */
async function deleteAll(terminal: Terminal, flags: DelFlags, prefix: string): Promise<void> {
  // Not in the file of the commands for keys: see launch.ts.
  const undo = terminal.isErrorTty ? await import('./undo-line.js') : undefined;
  let printUndo: (() => Promise<void>) | undefined;
  const { deleted, revision } = await withClient(terminal, flags, (client) => {
    if (undo === undefined) return client.deletePrefix(prefix);
    return deleteUntilSignal(terminal, client, prefix, (position) => {
      if (position === undefined) return;
      const warning = undo.undoWarning(terminal, flags, prefix);
      printUndo = async () => {
        printLines(terminal.stderr, ['To undo it:', undo.undoLine(terminal, flags, prefix, position)]);
        for (const line of await warning) printLine(terminal.stderr, line);
      };
    });
  }).catch(async (error: unknown) => {
    if (!(error instanceof CommandError) || ['outcomeUnknown', 'interrupted'].includes(error.exit)) await printUndo?.();
    throw error;
  });
  // Keys of several slots have no common revision.
  const isMerged = deleted > 0 && revision === 0;
  if (flags.json === true) printJson(terminal.stdout, isMerged ? { prefix, deleted } : { prefix, deleted, revision });
  else if (deleted === 0) printLine(terminal.stdout, 'no keys to delete');
  else printLine(terminal.stdout, isMerged ? `deleted ${deleted}` : `deleted ${deleted}, revision ${revision}`);
  if (deleted > 0) await printUndo?.();
}

/** Whoever notices a mistake presses Ctrl-C, and needs the undo line then. A second signal ends the process at once. */
async function deleteUntilSignal(
  { control }: Terminal,
  client: Client,
  prefix: string,
  onPosition: NonNullable<ListedOptions[typeof onListed]>,
) {
  const stopped = new AbortController();
  const stopListening = control.onSignal(() => {
    stopListening();
    stopped.abort();
  });
  const options: ListedOptions = { signal: stopped.signal, [onListed]: onPosition };
  try {
    return await client.deletePrefix(prefix, options);
  } catch (cause) {
    if (!stopped.signal.aborted) throw cause;
    throw new CommandError('interrupted', 'stopped by a signal; some of the keys may have been deleted', { cause });
  } finally {
    stopListening();
  }
}
