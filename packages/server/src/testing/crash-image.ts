/** Copies the data directory of a running node, which creates, replaces and deletes files at any time. */
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { errorCode } from '../env/disk-failure.js';

/** Files that only mean something while their process runs. */
const LOCKS = /^(\.?LOCK.*|lock\.mdb)$/;

/** The content of each file by its path, and undefined for each folder. Parents come first. */
type Tree = ReadonlyMap<string, Buffer | undefined>;

/**
 * Writes to `to` what a kill of a node of this process would leave in `from`.
 *
 * It is synchronous, so the node starts nothing new. Writes that other threads have begun go on, so it reads until two
 * readings in a row are equal: then all files had this content at one moment.
 */
export function copyCrashImage(from: string, to: string): void {
  let [last, tree] = [readTree(from), readTree(from)];
  while (tree === undefined || !isDeepStrictEqual(tree, last)) [last, tree] = [tree, readTree(from)];
  for (const [path, content] of tree) {
    if (content === undefined) mkdirSync(join(to, path), { recursive: true, mode: 0o700 });
    else writeFileSync(join(to, path), content, { mode: 0o600 });
  }
}

/** Undefined if something below `root` vanished meanwhile. */
function readTree(root: string): Tree | undefined {
  const tree = new Map<string, Buffer | undefined>();
  const read = (folder: string): void => {
    tree.set(folder, undefined);
    for (const entry of readdirSync(join(root, folder), { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) read(path);
      else if (!LOCKS.test(entry.name)) tree.set(path, readFileSync(join(root, path)));
    }
  };
  try {
    read('.');
    return tree;
  } catch (error) {
    if (errorCode(error) === 'ENOENT' && existsSync(root)) return undefined;
    throw error;
  }
}
