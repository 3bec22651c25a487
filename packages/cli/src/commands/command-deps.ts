/** What commands get from the process. Most need only the terminal. */
import type { ProcessOptions } from '../config/process-options.js';
import type { StartNode } from '../node/node-handle.js';
import type { Terminal } from '../terminal.js';

export interface CommandDeps {
  readonly terminal: Terminal;
  /** Loads the server, which only the commands that run a node need. */
  readonly loadStartServer: (options: Pick<ProcessOptions, 'tuneV8'>) => Promise<StartNode>;
  /** The script that runs the nodes of a demo. */
  readonly nodeScript: string;
  /** Called with the exit code. */
  readonly exitWith: (code: number) => void;
}
