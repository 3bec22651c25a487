/**
 * Temporary folders whose names have the process id, so that a run can remove those of earlier runs that were killed.
 */
import { lstatSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const PREFIX = 'kvorum-cluster-test-';

/** A new folder of this process. */
export function makeScratch(parent = tmpdir()) {
  return mkdtempSync(join(parent, `${PREFIX}${process.pid}-`));
}

/** Removes the folders of runs that have ended. Resolves with their number. */
export function removeLeftovers(parent = tmpdir()) {
  const left = readdirSync(parent).filter((name) => {
    const pid = new RegExp(`^${PREFIX}(\\d+)-`).exec(name)?.[1];
    return pid !== undefined && !isAlive(Number(pid));
  });
  for (const name of left) rmSync(join(parent, name), { recursive: true, force: true });
  return left.length;
}

function isAlive(pid) {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return error.code === 'EPERM';
  }
}

/** Used disk space like `du`, not the nominal size of files. */
export function bytesOnDisk(folder) {
  let bytes = 0;
  for (const entry of readdirSync(folder, { recursive: true })) {
    // Files can disappear during the count.
    bytes += (lstatSync(join(folder, entry), { throwIfNoEntry: false })?.blocks ?? 0) * 512;
  }
  return bytes;
}
