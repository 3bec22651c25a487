/** Checks what this process can do with a file or folder, with messages that lead to the solution. */
import { constants } from 'node:fs';
import * as fs from 'node:fs/promises';
import process from 'node:process';
import { DiskError } from './disk.js';
import { errorCode } from './disk-failure.js';

const permissions = [
  ['read', constants.R_OK],
  ['write', constants.W_OK],
  ['enter', constants.X_OK],
] as const;

/**
 * Fails with a {@link DiskError} that names the missing permissions and the file's owner, unless this process can read
 * and change `path`. Returns the names in a folder.
 */
export async function access(path: string): Promise<readonly string[]> {
  const stat = await fs.stat(path);
  if (!stat.isFile() && !stat.isDirectory()) return [];
  const isFolder = stat.isDirectory();
  const missing: string[] = [];
  let code = '';
  for (const [name, mode] of permissions) {
    if (name === 'enter' && !isFolder) continue;
    try {
      await fs.access(path, mode);
    } catch (error) {
      code ||= errorCode(error);
      missing.push(name);
    }
  }
  if (missing.length === 0) return isFolder ? fs.readdir(path) : [];
  const detail = code === 'EROFS' ? undefined : remedyOf(stat);
  // The format is made only now, because it loads 3 MB of locale data.
  throw new DiskError(new Intl.ListFormat('en').format(missing), path, code, undefined, detail);
}

function remedyOf({ uid, mode }: { readonly uid: number; readonly mode: number }): string {
  const own = process.geteuid?.();
  if (own === undefined || own === uid)
    return `Its permissions are ${(mode & 0o777).toString(8).padStart(3, '0')}: run chmod u+rwX on this path.`;
  return `It belongs to user ${uid}, but kvorum runs as user ${own}: run chown -R ${own} on the data directory.`;
}
