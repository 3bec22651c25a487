/** The small files of a data directory, in the root of a disk. */
import type { Disk } from '../../env/disk.js';
import { replaceFile } from '../../env/replace-file.js';
import type { OwnBackupsDeps } from '../own-backups.js';

export function filesOn(disk: Disk): OwnBackupsDeps['directory'] {
  return {
    read: async (name) => ((await disk.exists(name)) ? disk.readFile(name) : undefined),
    write: (name, content) => replaceFile({ disk }, name, content, 'registry'),
  };
}
