/** `kvorum watch`: prints changes of keys. */
import { once } from 'node:events';
import {
  type Client,
  ClientError,
  type KeyValue,
  type WatchBatch,
  type WatchEvent,
  type WatchOptions,
} from '@kvorum/client';
import { cursorAfterEvent } from '@kvorum/server/internal/service/merged/cursor.js';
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
  readonly cursor?: string;
  readonly prev?: boolean;
  readonly limit?: number;
}

const EXAMPLES = `
Examples:
  kvorum watch config/app
  kvorum watch --prefix jobs/ --json | jq .key
  kvorum watch --range a m --prev
  kvorum watch --from-revision 1 --limit 10
  kvorum watch config/app -- sh -c '[ $KVORUM_WATCH_EVENT_TYPE = delete ] || { cat > app.json && ./reload; }'
  kvorum watch --prefix '' -- wc -c       a command for changes of all keys

To run a command at each change, put it after "--": kvorum watch KEY -- COMMAND
It runs for one change at a time, with the new value on stdin, and the variables
KVORUM_WATCH_EVENT_TYPE, KVORUM_WATCH_KEY and KVORUM_WATCH_REVISION; across the
slots of a sharded keyspace also KVORUM_WATCH_CURSOR.

With --json, each line has the fields of an event of the HTTP API, and "type".
Exit code 1 if the next changes were already compacted.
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
    .option('--cursor <text>', 'in a sharded keyspace: continue after the change that has this cursor; see --json')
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
  let hasBegun = false;
  /** In a watch of several slots: the position after the last change that was handled. */
  let cursor: string | undefined;
  const handle = async ({ events, cursor: last }: WatchBatch): Promise<void> => {
    for (const event of events) {
      const after =
        cursor === undefined || last === undefined || event === events.at(-1)
          ? last
          : cursorAfterEvent(cursor, last, event.key, event.revision);
      let hasRoom = true;
      if (words.length > 0) await runOnChange(terminal, words, event, after);
      else hasRoom = stdout.write(`${isJson ? JSON.stringify(jsonEvent(event, after)) : showEvent(event)}\n`);
      cursor = after;
      if (!hasRoom) await once(stdout, 'drain', { signal: stop.signal });
      count += 1;
      if (count === limit) return;
    }
    cursor = last;
  };
  try {
    // With progress, the first batch has no events, and says where the watch begins.
    for await (const batch of client.watch({ ...options, progress: true, signal: stop.signal })) {
      const from = batch.cursor === undefined ? `, from revision ${batch.revision + 1}` : '';
      if (!hasBegun && !isJson) printLine(stderr, `watching ${subject}${from}; stop with Ctrl-C`);
      hasBegun = true;
      await handle(batch);
      if (count === limit) break;
    }
  } catch (error) {
    if (!stop.signal.aborted) throw withResumeHint(error, flags);
  } finally {
    stop.close();
  }
  if (cursor !== undefined && !isJson) printLine(stderr, `to continue from here, watch with --cursor ${cursor}`);
}

function watchOptions(
  key: string | undefined,
  { prefix, range, fromRevision, cursor, prev, base64 }: WatchFlags,
): WatchOptions {
  const given = [key, prefix, range].filter((each) => each !== undefined);
  if (given.length > 1) throw usageError(EXCLUDED);
  if (cursor !== undefined && fromRevision !== undefined)
    throw usageError('--cursor and --from-revision cannot be combined');
  const [start, end, ...more] = range ?? [];
  if (more.length > 0) throw usageError('--range needs one or two keys');
  return {
    ...(key === undefined ? {} : { key: readKey(key, base64) }),
    ...(prefix === undefined || prefix === '' ? {} : { prefix }),
    ...(start === undefined ? {} : { start }),
    ...(end === undefined ? {} : { end }),
    ...(fromRevision === undefined ? {} : { fromRevision }),
    ...(cursor === undefined ? {} : { cursor }),
    prevKv: prev === true,
  };
}

/** Adds a hint to the error if the next changes were compacted, or the watch needs a cursor. */
function withResumeHint(error: unknown, flags: WatchFlags): unknown {
  if (!(error instanceof ClientError)) return error;
  const { code, compactRevision, field } = error;
  if (code === 'CROSS_SLOT') {
    const hint =
      'Leave out --from-revision. To continue an earlier watch, use --cursor: it printed one at its end, or with --json in each line.';
    return new CommandError('failed', error.message, { code, fields: { field }, hint, cause: error });
  }
  if (code !== 'COMPACTED') return error;
  const start = field === 'cursor' ? '--cursor' : '--from-revision';
  return new CommandError('failed', error.message, {
    code,
    fields: { compactRevision },
    hint: `To catch up, start ${sameKeyspace('watch', flags)} without ${start}, and read the current values with ${sameKeyspace('ls', flags)} while it runs.`,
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
function jsonEvent({ type, key, revision, kv, prevKv, expired }: WatchEvent, cursor: string | undefined): unknown {
  return {
    type,
    ...byteField('key', key),
    ...(kv === undefined ? { modRevision: revision } : stateFields(kv)),
    ...(expired ? { expired } : {}),
    ...(prevKv === undefined ? {} : { prev: stateFields(prevKv) }),
    cursor,
  };
}

function stateFields({ value, modRevision, createRevision, version }: KeyValue): Record<string, unknown> {
  return { ...byteField('value', value), modRevision, createRevision, version };
}
