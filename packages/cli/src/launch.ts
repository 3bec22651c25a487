/**
 * Loads and runs the command. Scripts call the commands for keys in loops, so the package has those once more, in one
 * file whose compiled code is cached: see docs/adr/esbuild.md.
 */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { loadScript } from './code-cache.js';
import { inOrder } from './usage/in-order.js';

const deletes = ['del', 'delete', 'rm'];
/** Names and aliases of the commands in that file. */
export const keyCommands = ['get', 'put', 'set', 'incr', 'incrby', 'expire', ...deletes, 'ls', 'list'];

export async function launch(args: readonly string[]): Promise<void> {
  const path = fileURLToPath(new URL('key-commands.cjs', import.meta.url));
  const [name = ''] = inOrder(args);
  // The undo line needs the code for HTTP, which would slow the start of the others.
  const printsUndo = deletes.includes(name) && args.includes('--prefix') && process.stderr.isTTY;
  if (!keyCommands.includes(name) || printsUndo || !existsSync(path)) {
    await import('./main.js');
    return;
  }
  const { script, save } = loadScript(path, process.env);
  process.once('exit', (code) => {
    // Only a call that has reached a node has compiled what later calls need.
    if (code === 0 && !args.includes('--help') && !args.includes('-h')) save();
  });
  const main: (url: string) => Promise<void> = script.runInThisContext();
  await main(import.meta.url);
}
