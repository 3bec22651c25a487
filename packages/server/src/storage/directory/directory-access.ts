/**
 * Whether this user can use everything in a data directory. Checked before anything is opened or changed: a command
 * that was once run as root leaves files that the service's user cannot open, and a start that notices this later would
 * leave traces, or be ended by LMDB.
 */
import { type Disk, DiskError } from '../../env/disk.js';

/**
 * What a node opens. Without the lock, which is checked separately, `removed-…`, and files of others, such as
 * `lost+found`.
 */
const OPENED = /^([A-Z_]+(\.tmp)?|wal|shards|next|damaged-.*|recovered\.tmp)$/;

/**
 * Fails with a DiskError that names the first file or folder that this process cannot read and change. A missing
 * directory is fine.
 */
export async function requireAccess(disk: Disk, root: string): Promise<void> {
  for (const name of await namesIn(disk, root)) if (OPENED.test(name)) await requireAll(disk, `${root}/${name}`);
}

async function requireAll(disk: Disk, path: string): Promise<void> {
  for (const name of await namesIn(disk, path)) await requireAll(disk, `${path}/${name}`);
}

/** Empty if there is no directory, because a running node may remove it meanwhile. */
async function namesIn(disk: Disk, path: string): Promise<readonly string[]> {
  try {
    return await disk.access(path);
  } catch (error) {
    if (error instanceof DiskError && (error.code === 'ENOENT' || error.code === 'ENOTDIR')) return [];
    throw error;
  }
}
