/** Creates folders that only this user can access. */
import { mkdir, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';

const FOLDER_MODE = 0o700;

/**
 * Creates a folder and its parents; existing ones are not changed. Does not use Node.js's `recursive`, which loops
 * forever where folders can't be created, as in /proc. Resolves with the new folders, outermost first.
 */
export async function makeFolder(path: string): Promise<readonly string[]> {
  const made = await tryToMake(path);
  if (made !== undefined) return made;
  const parent = dirname(path);
  const above = parent === path ? [] : await makeFolder(parent);
  await mkdir(path, { mode: FOLDER_MODE });
  return [...above, path];
}

/** Deletes the folders that {@link makeFolder} created, unless they have files. */
export async function removeIfEmpty(made: readonly string[]): Promise<void> {
  for (const path of made.toReversed()) {
    try {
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
