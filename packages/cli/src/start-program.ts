/** Starts a user's program with exactly its arguments. On Windows, that may be a batch file, such as `npm.cmd`. */
import type { ChildProcess, SpawnOptions } from 'node:child_process';
import crossSpawn from 'cross-spawn';

/** cross-spawn exports its search for the program without a type. It searches only on Windows. */
interface Search {
  _parse(program: string, args: readonly string[], options: SpawnOptions): { readonly file?: string };
}

/** Like `spawn` of Node.js, it reports a failure by throwing or by the event `error`. */
export function startProgram(program: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  if (process.platform === 'win32') {
    const { file } = (crossSpawn as typeof crossSpawn & Search)._parse(program, args, options);
    if (file === undefined) throw Object.assign(new Error(`${program} was not found`), { code: 'ENOENT' });
    if (/\.(cmd|bat)$/i.test(file) && !areSafeForBatchFile(args))
      throw new Error(
        'a batch file cannot take a line break, a percent sign, or one of & | < > ^ after a double quote; pass that text in a file',
      );
  }
  return crossSpawn(program, args, options);
}

/**
 * cross-spawn quotes each argument, but `cmd.exe` reads it again where the file uses it. There a quote within an argument
 * ends the quoting until the next one, so that what follows an `&` would run as a command. A `%` can be taken for
 * a variable, as in a line with `call`.
 */
export function areSafeForBatchFile(args: readonly string[]): boolean {
  if (args.some((arg) => /[%\r\n]/.test(arg))) return false;
  const quoted = args.map((arg) => `"${arg}"`);
  // A file may use single arguments, or all at once.
  return [...quoted, quoted.join(' ')].every((line) => !/[&|<>^]/.test(line.replace(/"[^"]*"?/g, '')));
}
