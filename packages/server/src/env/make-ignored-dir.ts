/** Keeps the folders that a node creates out of git, because developers start nodes inside their projects. */
import { type Disk, DiskError } from './disk.js';

export const GITIGNORE = '.gitignore';

/** Like `disk.makeDir`. A folder that exists stays as it is: it may be the root of a project. */
export async function makeIgnoredDir(disk: Disk, path: string): Promise<void> {
  const isNew = !(await disk.exists(path));
  await disk.makeDir(path);
  try {
    // A path such as `missing/..` also seems new.
    if (!isNew || (await disk.list(path)).length > 0) return;
    const file = await disk.open(`${path}/${GITIGNORE}`, 'create');
    try {
      await file.write(0, new TextEncoder().encode('*\n'));
      await file.sync();
    } finally {
      await file.close();
    }
  } catch (error) {
    // The node works without this file. A lasting fault of the disk is reported by the next write.
    if (!(error instanceof DiskError)) throw error;
  }
}
