/**
 * The empty file RESTORING marks a directory that a restore has found empty and is filling. So the next restore knows
 * that it may delete what an interrupted one has left. A node that has run there leaves other names, such as `wal`.
 */
import type { Disk } from '../../env/disk.js';
import { DataDirectoryError } from './data-directory.js';
import { isNameOfDisk } from './names-of-disk.js';

export const RESTORING = 'RESTORING';

/** All that a restore writes. FORMAT is deleted first, so that no node starts with half of the data. */
const WRITTEN = ['FORMAT', 'IDENTITY', 'INCARNATIONS'].flatMap((name) => [name, `${name}.tmp`]).concat('shards');
/** Files that a lock may leave in an otherwise empty directory. */
const LOCK_NAME = /^\.?LOCK/;

/** Fails with DATA_DIR_NOT_EMPTY unless the directory is missing, empty, or has only the leftovers of a restore. */
export async function requireRestorable(disk: Disk, path: string): Promise<void> {
  const names = (await disk.exists(path)) ? await disk.list(path) : [];
  const leftovers = names.includes(RESTORING) ? [RESTORING, ...WRITTEN] : [];
  const found = names.find((name) => !LOCK_NAME.test(name) && !isNameOfDisk(name) && !leftovers.includes(name));
  if (found === undefined) return;
  const what = `"${path}" is not empty (it contains "${found}"); a restore needs an empty or new directory`;
  throw new DataDirectoryError('DATA_DIR_NOT_EMPTY', path, what);
}

/** Call it with the lock. Afterwards the directory has only the mark, durably. */
export async function beginRestore(disk: Disk, path: string): Promise<void> {
  await requireRestorable(disk, path);
  await (await disk.open(`${path}/${RESTORING}`, 'create')).close();
  await removeWritten(disk, path);
}

/** @param isComplete if not, what the restore has written is deleted */
export async function endRestore(disk: Disk, path: string, isComplete: boolean): Promise<void> {
  if (!isComplete) await removeWritten(disk, path);
  await disk.remove(`${path}/${RESTORING}`);
  await disk.syncDir(path);
}

async function removeWritten(disk: Disk, path: string): Promise<void> {
  for (const name of WRITTEN) {
    await disk.remove(`${path}/${name}`);
    if (name === 'FORMAT') await disk.syncDir(path);
  }
  await disk.syncDir(path);
}
