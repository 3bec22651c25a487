/** Explains a second `startNode` for one directory. Development servers cause that when they load a module again. */
import { resolve } from 'node:path';
import type { Server } from '../node/server.js';
import type { NodeOptions } from '../options/node-options.js';
import { optionTable } from '../options/option-table.js';
import { DataDirectoryError } from '../storage/directory/data-directory.js';

interface Use {
  readonly path: string;
  isStarting: boolean;
}

/** On the global object, because this file may be loaded again, too. */
const USES = Symbol.for('kvorum.openDirectories');
const shared: typeof globalThis & { [USES]?: Set<Use> } = globalThis;

/** Rejects with DATA_DIR_LOCKED if another node of this process has the directory. */
export async function startUnlessOpen(
  { storage, dataDir = optionTable.dataDir.default }: NodeOptions,
  start: () => Promise<Server>,
): Promise<Server> {
  if (storage === 'memory' || typeof dataDir !== 'string') return start();
  const uses = (shared[USES] ??= new Set());
  const own = { path: resolve(dataDir), isStarting: true };
  const others = [...uses].filter(({ path }) => path === own.path);
  // Of two that take the lock together, both may fail.
  if (others.some(({ isStarting }) => isStarting)) throw openHere(dataDir);
  uses.add(own);
  const end = (): boolean => uses.delete(own);
  try {
    const node = await start();
    own.isStarting = false;
    node.closed.then(end, end);
    return node;
  } catch (error) {
    end();
    const isLocked = error instanceof DataDirectoryError && error.code === 'DATA_DIR_LOCKED';
    throw isLocked && others.length > 0 ? openHere(dataDir) : error;
  }
}

function openHere(path: string): DataDirectoryError {
  const message = `this process has a node with the data directory ${path} already; close that node first, or, if a development server loads your module again, share it: const kv = await (globalThis.kvorumNode ??= startNode(options))`;
  return new DataDirectoryError('DATA_DIR_LOCKED', path, message);
}
