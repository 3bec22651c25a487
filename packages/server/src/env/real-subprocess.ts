/** Runs a program in a child process and reports how it ended. */
import { fork } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { SubprocessEnd } from './subprocess.js';

/** How much of the end of its standard error is kept, in characters. */
const WORDS_MAX = 4096;

export function runSubprocess(program: URL, argument: string): Promise<SubprocessEnd> {
  return new Promise((resolve) => {
    // Flags of this process (`--test`, `--inspect`, loaders) are not for the child.
    const { NODE_OPTIONS: _, ...env } = process.env;
    const stdio = ['ignore', 'ignore', 'pipe', 'ipc'] as const;
    const child = fork(fileURLToPath(program), [argument], { env, execArgv: [], stdio: [...stdio] });
    let hasBegun = false;
    let words = '';
    child.once('message', () => {
      hasBegun = true;
    });
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      words = (words + text).slice(-WORDS_MAX);
    });
    child.once('error', (error) => {
      resolve({ hasBegun, exitCode: undefined, signal: undefined, lastWords: error.message });
    });
    // Not `exit`, because the last output may come after that.
    child.once('close', (code, signal) => {
      const lastWords = words.trimEnd().split('\n').at(-1) ?? '';
      resolve({ hasBegun, exitCode: code ?? undefined, signal: signal ?? undefined, lastWords });
    });
  });
}
