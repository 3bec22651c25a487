/**
 * Names that a file system or the operating system creates in the root of a disk. A data directory may be such a root,
 * and counts as empty if it has nothing else. These files belong to others, often to root: never read, move or remove
 * them.
 */

/** `lost+found` of ext4, quota files, and hidden names: snapshots of network disks, trash folders. */
const nameOfDisk = /^(\..*|lost\+found|a?quota\.(user|group))$/;

/** Whether a name in the root of a disk is of this kind. */
export function isNameOfDisk(name: string): boolean {
  return nameOfDisk.test(name);
}
