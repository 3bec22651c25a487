// A folder in memory for the data of nodes in tests, which sync it thousands of times.
import { chmodSync, existsSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';

/** A file system in memory, and the free space that it must have for the files of tests. */
const MEMORY = '/dev/shm';
const MEMORY_BYTES_MIN = 2 ** 31;

/** A new folder that is removed when the process ends. Undefined if there is no room, or if `TMPDIR` is set. */
export function folderInMemory() {
  if (process.env.TMPDIR !== undefined || !existsSync(MEMORY)) return undefined;
  const { bavail, bsize } = statfsSync(MEMORY);
  if (bavail * bsize < MEMORY_BYTES_MIN) return undefined;
  const folder = mkdtempSync(join(MEMORY, 'kvorum-tests-'));
  chmodSync(folder, 0o1777); // Same mode as /tmp: some tests run as another user.
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
