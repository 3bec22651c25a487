/** `kvorum watch … -- COMMAND`: runs a program for each change. */
import type { WatchEvent } from '@kvorum/client';
import type { Command } from 'commander';
import { showOnOneLine } from '../bytes-text.js';
import { CommandError, usageError, wordsOf } from '../command-error.js';
import { printLine } from '../output.js';
import { startProgram } from '../start-program.js';
import type { Terminal } from '../terminal.js';

/** The words after `--`, which commander mixes with the other arguments. Throws if `--` is there without any. */
export function wordsAfterDashes(command: Command): readonly string[] {
  let root = command;
  while (root.parent !== null) root = root.parent;
  const { rawArgs } = root as Command & { readonly rawArgs: readonly string[] };
  const at = rawArgs.indexOf('--');
  if (at === -1) return [];
  // In a script, this is usually a variable that is not set.
  if ((rawArgs[at + 1] ?? '') === '') throw usageError('the command after "--" is empty');
  return rawArgs.slice(at + 1);
}

/**
 * Resolves when the program has ended, also if it failed. It gets the new value on stdin, because values can be larger
 * than a variable and have any bytes.
 */
export async function runOnChange(
  { env, stderr }: Terminal,
  [program = '', ...args]: readonly string[],
  { type, key, revision, kv }: WatchEvent,
  cursor: string | undefined,
): Promise<void> {
  const variables = {
    ...env,
    KVORUM_WATCH_EVENT_TYPE: type,
    KVORUM_WATCH_KEY: showOnOneLine(key),
    KVORUM_WATCH_REVISION: String(revision),
    KVORUM_WATCH_CURSOR: cursor,
  };
  const end = await new Promise<string | undefined>((resolve, reject) => {
    const child = startProgram(program, args, { stdio: ['pipe', 'inherit', 'inherit'], env: variables });
    // The program may ignore its input.
    child.stdin?.on('error', () => undefined).end(kv?.value);
    child.once('error', reject);
    child.once('close', (code, signal) => resolve(code === 0 ? undefined : (signal ?? `exit code ${code}`)));
  }).catch((cause: unknown) => {
    throw new CommandError('usage', `cannot run ${program}: ${wordsOf(cause)}`, { code: 'INVALID_USAGE', cause });
  });
  if (end !== undefined)
    printLine(stderr, `${program} failed with ${end} at revision ${revision}; the watch continues`);
}
