/** Reads passwords and tokens from a prompt, a file or standard input. No message contains them. */
import { createInterface } from 'node:readline';
import { decodeText } from '@kvorum/server/internal/env/decode-text.js';
import { CommandError, usageError, wordsOf } from './command-error.js';
import { readInput, readSmallFile } from './input.js';
import type { Terminal } from './terminal.js';

const SECRET_BYTES_MAX = 4096;

export function canPrompt({ stdin }: Terminal): boolean {
  return 'isTTY' in stdin && stdin.isTTY === true;
}

/** @param setting the flag or variable with the path, which is not shown: it may be the secret itself */
export function readSecretFile(setting: string, path: string): string {
  let bytes: Uint8Array;
  try {
    bytes = readSmallFile(path, SECRET_BYTES_MAX);
  } catch (error) {
    const message = `${setting}: cannot read the file (${wordsOf(error).replace(path, 'FILE')})`;
    throw new CommandError('usage', message, { code: 'INVALID_OPTION' });
  }
  return onlyLine(bytes, `${setting}: the file`);
}

export interface PasswordQuestion {
  readonly user: string;
  /** The flag that can name a file, and its value. */
  readonly flag: string;
  readonly file: string | undefined;
  /** A new one is typed twice. */
  readonly isNew?: boolean;
}

/** From the file, else from a prompt, else from standard input. */
export async function readPassword(terminal: Terminal, { user, flag, file, isNew }: PasswordQuestion): Promise<string> {
  if (file !== undefined && file !== '-') return readSecretFile(flag, file);
  if (!canPrompt(terminal)) {
    const hint = `Send the password of ${user} to standard input, or name a file with ${flag}.`;
    return onlyLine(await readInput(terminal, SECRET_BYTES_MAX), 'standard input', hint);
  }
  const questions = isNew === true ? [`New password of ${user}: `, 'Type it again: '] : [`Password of ${user}: `];
  const [password = '', again = password] = await prompt(terminal, questions);
  if (password !== again) throw usageError('the two passwords differ; nothing was changed');
  return password;
}

async function prompt({ stdin, stderr }: Terminal, questions: readonly string[]): Promise<string[]> {
  // Without an output, readline edits the line but shows nothing. Ctrl-C and Ctrl-D close it.
  const reader = createInterface({ input: stdin, terminal: true, historySize: 0 });
  const lines = reader[Symbol.asyncIterator]();
  const answers: string[] = [];
  try {
    for (const question of questions) {
      stderr.write(question);
      const typed = await lines.next();
      stderr.write('\n');
      if (typed.done === true || typed.value === '') throw usageError('no password was typed; nothing was changed');
      answers.push(typed.value);
    }
    return answers;
  } finally {
    reader.close();
  }
}

function onlyLine(bytes: Uint8Array, source: string, hint?: string): string {
  // As a node reads `rootPasswordFile`, so that the same file works for both.
  const text = decodeText(bytes, (problem) => usageError(`${source}: ${problem}`, hint)).replace(/\n+$/, '');
  if (text === '') throw usageError(`${source} is empty`, hint);
  if (text.includes('\n')) throw usageError(`${source} has several lines; allowed: one`, hint);
  return text;
}
