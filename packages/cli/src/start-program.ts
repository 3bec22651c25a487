/** Starts a user's program with exactly its arguments. On Windows, that may be a batch file, such as `npm.cmd`. */
import type { ChildProcess, SpawnOptions } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import { spawn } from 'cross-spawn';

/** Like `spawn` of Node.js, it reports a failure by throwing or by the event `error`. */
export function startProgram(program: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  // cross-spawn quotes each argument, but a line with `call` reads it again, and takes a `%` for a variable.
  if (process.platform === 'win32' && args.some((arg) => /[%\r\n]/.test(arg)) && isBatchFile(program, process.env))
    throw new Error('a batch file cannot take a line break or a percent sign; pass that text in a file');
  return spawn(program, args, options);
}

/** Searches as Windows does: in the working directory and then in `PATH`, with each ending of `PATHEXT`. */
export function isBatchFile(program: string, { PATH = '', PATHEXT }: NodeJS.ProcessEnv): boolean {
  const folders = /[\\/]/.test(program) ? [''] : ['', ...PATH.replaceAll('"', '').split(delimiter)];
  const endings = ['', ...(PATHEXT || '.exe;.cmd;.bat;.com').split(';')];
  const paths = folders.flatMap((folder) => endings.map((ending) => resolve(folder, program + ending)));
  return /\.(cmd|bat)$/i.test(paths.find((path) => /\.(exe|com|cmd|bat)$/i.test(path) && existsSync(path)) ?? '');
}
