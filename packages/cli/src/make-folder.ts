/** Creates folders that only this user can access, and that git ignores. */
import { mkdir, readdir, rm, rmdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';

const FOLDER_MODE = 0o700;
const GITIGNORE = '.gitignore';

/**
 * Creates a folder and its parents; existing ones are not changed. Resolves with the new folders, outermost first.
 * @param ignored the `.gitignore` of the folder, if it is new
 */
export async function makeFolder(path: string, ignored = '*\n'): Promise<readonly string[]> {
  const made = await makeWithParents(path);
  // The command works without this file. A lasting fault of the disk is reported by the next write.
  if (made.length > 0) await writeFile(join(path, GITIGNORE), ignored, { flag: 'wx' }).catch(() => undefined);
  return made;
}

/** Does not use Node.js's `recursive`, which loops forever where folders can't be created, as in /proc. */
async function makeWithParents(path: string): Promise<readonly string[]> {
  const made = await tryToMake(path);
  if (made !== undefined) return made;
  const parent = dirname(path);
  const above = parent === path ? [] : await makeWithParents(parent);
  await mkdir(path, { mode: FOLDER_MODE });
  return [...above, path];
}

/** Deletes the folders that {@link makeFolder} created, unless they have other files than its own. */
export async function removeIfEmpty(made: readonly string[]): Promise<void> {
  for (const path of made.toReversed()) {
    try {
      if ((await readdir(path)).join() === GITIGNORE) await rm(join(path, GITIGNORE));
      await rmdir(path);
    } catch {
      return;
    }
  }
}

/** Undefined if a parent is missing. */
async function tryToMake(path: string): Promise<readonly string[] | undefined> {
  try {
    await mkdir(path, { mode: FOLDER_MODE });
    return [path];
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined;
    if (code === 'ENOENT') return undefined;
    // If it is a file, the next write fails with a clear error.
    if (code === 'EEXIST') return [];
    throw error;
  }
}
