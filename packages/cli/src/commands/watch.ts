/** `kvorum watch`: prints changes of keys. */
import { once } from 'node:events';
import { type Client, ClientError, type KeyValue, type WatchEvent, type WatchOptions } from '@kvorum/client';
import { Command } from 'commander';
import { byteField, showOnOneLine } from '../bytes-text.js';
import { withClient } from '../client/connection.js';
import { CommandError, usageError } from '../command-error.js';
import { listenForStop } from '../node/stop-requests.js';
import { printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import {
  addDataFlags,
  addKeyFlags,
  inKeyspace,
  type KeyFlags,
  limitOption,
  readKey,
  revisionOption,
  sameKeyspace,
} from './client-flags.js';
import { runOnChange, wordsAfterDashes } from './run-on-change.js';

interface WatchFlags extends KeyFlags {
  readonly prefix?: string;
  readonly range?: readonly string[];
  readonly fromRevision?: number;
  readonly prev?: boolean;
  readonly limit?: number;
}

const EXAMPLES = `
Examples:
  kvorum watch config/app
  kvorum watch --prefix jobs/ --json | jq .key
  kvorum watch --range a m --prev
  kvorum watch --from-revision 1 --limit 10
  kvorum watch config/app -- sh -c 'cat > app.json && ./reload'
  kvorum watch --prefix '' -- wc -c       a command for changes of all keys

To run a command at each change, put it after "--": kvorum watch KEY -- COMMAND
To watch a key that begins with "-": kvorum watch -- -key`;

const EXCLUDED = 'give only one of these: a key, --prefix or --range';

export function watchCommand(terminal: Terminal): Command {
  const command = new Command('watch')
    .summary('follow changes of keys')
    .description(
      'Prints a line for each change until Ctrl-C: revision, put or delete, key, value. If a node fails, continues on another without missing or repeating changes.',
    )
    .argument('[key]', 'the key (default: all keys)')
    .argument('[command...]', 'after --: a program to run for each change, with the new value on stdin')
    .option('--prefix <text>', 'watch all keys that begin with this text')
    .option('--range <start...>', 'watch all keys from START to END, without END itself: --range START END')
    .addOption(
      revisionOption('--from-revision <n>', 'start with the changes of this revision (default: only new changes)'),
    )
    .option('--prev', 'also print the previous value')
    .addOption(limitOption('--limit <n>', 'stop after this many changes'));
  return addDataFlags(terminal, addKeyFlags(command), 'time limit for connecting (default: 1s for each endpoint)')
    .addHelpText('after', EXAMPLES)
    .action((_key: string | undefined, _words: readonly string[], flags: WatchFlags, self: Command) => {
      const afterDashes = wordsAfterDashes(self);
      const [named, ...others] = self.args.slice(0, self.args.length - afterDashes.length);
      if (named !== undefined && flags.prefix !== undefined) {
        const shown = showOnOneLine(Buffer.from(named));
        throw usageError(
          EXCLUDED,
          `To watch all keys that begin with ${shown}: ${sameKeyspace('watch', flags)} --prefix ${shown}`,
        );
      }
      if (others.length > 0)
        throw usageError(
          `watch takes one key; to run a command at each change, use: ${sameKeyspace('watch', flags)} KEY -- COMMAND`,
        );
      // A single word after `--` is a key that may begin with a dash. A key from a script must never be run as a
      // command.
      const isKey =
        afterDashes.length === 1 && [named, flags.prefix, flags.range].every((given) => given === undefined);
      const [key, words] = isKey ? [afterDashes[0], []] : [named, afterDashes];
      const options = watchOptions(key, flags);
      const subject = `${subjectOf(key, flags)}${inKeyspace(flags)}${isKey && key?.startsWith('-') === false ? notRun(key, flags) : ''}`;
      return withClient(terminal, flags, (client) => follow(terminal, client, options, { ...flags, subject, words }));
    });
}

/** What is watched, for the first line. */
function subjectOf(key: string | undefined, { prefix = '', range, base64 }: WatchFlags): string {
  const show = (text: string): string => showOnOneLine(Buffer.from(text));
  // For users who expect a prefix, as in `kvorum ls jobs/`.
  const isFolder = key?.endsWith('/') === true && base64 !== true;
  if (key !== undefined)
    return `the key ${show(key)}${isFolder ? ` (for all keys below it: --prefix ${show(key)})` : ''}`;
  if (prefix !== '') return `keys that begin with ${show(prefix)}`;
  const [start, end] = range ?? [];
  if (start === undefined) return 'all keys';
  return `keys from ${show(start)}${end === undefined ? '' : ` to ${show(end)} (excluded)`}`;
}

/** For users who expect a command after `--`. */
function notRun(key: string, flags: WatchFlags): string {
  return ` (to run it as a command for all changes: ${sameKeyspace('watch', flags)} --prefix '' -- ${showOnOneLine(Buffer.from(key))})`;
}

interface Following extends WatchFlags {
  readonly subject: string;
  /** The command to run. */
  readonly words: readonly string[];
}

async function follow(terminal: Terminal, client: Client, options: WatchOptions, flags: Following): Promise<void> {
  const { stdout, stderr, control } = terminal;
  const { limit = Number.POSITIVE_INFINITY, json: isJson = false, subject, words } = flags;
  const stop = listenForStop(control, false);
  let count = 0;
  try {
    const watch = client.watch({ ...options, signal: stop.signal });
    if (!isJson) printLine(stderr, `watching ${subject}, from revision ${await watch.started()}; stop with Ctrl-C`);
    for await (const event of watch.events()) {
      if (words.length > 0) await runOnChange(terminal, words, event);
      else if (!stdout.write(`${isJson ? JSON.stringify(jsonEvent(event)) : showEvent(event)}\n`)) {
        await once(stdout, 'drain', { signal: stop.signal });
      }
      count += 1;
      if (count === limit) return;
    }
  } catch (error) {
    if (!stop.signal.aborted) throw withResumeHint(error, flags);
  } finally {
    stop.close();
  }
}

function watchOptions(
  key: string | undefined,
  { prefix, range, fromRevision, prev, base64 }: WatchFlags,
): WatchOptions {
  const given = [key, prefix, range].filter((each) => each !== undefined);
  if (given.length > 1) throw usageError(EXCLUDED);
  const [start, end, ...more] = range ?? [];
  if (more.length > 0) throw usageError('--range needs one or two keys');
  return {
    ...(key === undefined ? {} : { key: readKey(key, base64) }),
    ...(prefix === undefined || prefix === '' ? {} : { prefix }),
    ...(start === undefined ? {} : { start }),
    ...(end === undefined ? {} : { end }),
    ...(fromRevision === undefined ? {} : { fromRevision }),
    prevKv: prev === true,
  };
}

/** Adds a hint to the error if the next changes were compacted. */
function withResumeHint(error: unknown, flags: WatchFlags): unknown {
  if (!(error instanceof ClientError) || error.code !== 'COMPACTED') return error;
  const { code, compactRevision } = error;
  return new CommandError('failed', error.message, {
    code,
    fields: { compactRevision },
    hint: `To catch up, start ${sameKeyspace('watch', flags)} without --from-revision, and read the current values with ${sameKeyspace('ls', flags)} while it runs.`,
    cause: error,
  });
}

function showEvent({ type, key, revision, kv, prevKv, expired }: WatchEvent): string {
  const value = kv === undefined ? [] : [showOnOneLine(kv.value)];
  const before = prevKv === undefined ? [] : [`was ${showOnOneLine(prevKv.value)}`];
  const why = expired ? ['expired'] : [];
  return [String(revision), type, showOnOneLine(key), ...value, ...why, ...before].join('\t');
}

/** The format of the HTTP API, with the type of the event. */
function jsonEvent({ type, key, revision, kv, prevKv, expired }: WatchEvent): unknown {
  return {
    type,
    ...byteField('key', key),
    ...(kv === undefined ? { modRevision: revision } : stateFields(kv)),
    ...(expired ? { expired } : {}),
    ...(prevKv === undefined ? {} : { prev: stateFields(prevKv) }),
  };
}

function stateFields({ value, modRevision, createRevision, version }: KeyValue): Record<string, unknown> {
  return { ...byteField('value', value), modRevision, createRevision, version };
}
