/**
 * The machine's disk over `node:fs`. Every call that changes a name is separate from the sync that makes it durable.
 */
import { constants } from 'node:fs';
import * as fs from 'node:fs/promises';
import { dirname } from 'node:path';
import { type Disk, DiskError, type DiskFile } from './disk.js';
import { asDiskCall, errorCode } from './disk-failure.js';
import { access } from './real-access.js';
import { RealDiskFile } from './real-disk-file.js';
import { diskSpace } from './real-disk-space.js';
import { takeLock } from './real-lock.js';
import { openRealLogWriter } from './real-log-writer.js';
import { withDescriptors } from './spare-descriptors.js';

/** Largest file for `readFile`. */
const READ_FILE_BYTES_MAX = 64 * 1024 * 1024;

const DIRECTORY_MODE = 0o700;
const FILE_MODE = 0o600;

const OPEN_FLAGS = {
  read: constants.O_RDONLY,
  write: constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT,
} as const;

/** The disk of this machine. Has no state. */
export function createRealDisk(): Disk {
  return {
    makeDir: (path) => onDisk('makeDir', path, () => makeDir(path)),
    list: (path) => onDisk('list', path, async () => (await fs.readdir(path)).sort()),
    exists: (path) => onDisk('exists', path, () => exists(path)),
    access: (path) => onDisk('access', path, () => access(path)),
    readFile: (path) => onDisk('readFile', path, () => readFile(path)),
    open: (path, mode) => onDisk('open', path, () => open(path, mode)),
    rename: (from, to) => onDisk('rename', from, () => fs.rename(from, to)),
    remove: (path) => onDisk('remove', path, () => fs.rm(path, { recursive: true, force: true })),
    syncDir: (path) => onDisk('syncDir', path, () => syncDir(path)),
    space: (path) => onDisk('space', path, () => diskSpace(path)),
    deviceOf: (path) => onDisk('space', path, async () => (await fs.stat(path, { bigint: true })).dev),
    lock: (path) => onDisk('lock', path, () => takeLock(path)),
    openLogWriter: openRealLogWriter,
  };
}

/** A call that opens files uses a spare file descriptor if no other is left. */
function onDisk<T>(operation: string, path: string, run: () => Promise<T>): Promise<T> {
  return asDiskCall(operation, path, () => withDescriptors(run));
}

async function exists(path: string): Promise<boolean> {
  try {
    await fs.stat(path);
    return true;
  } catch (error) {
    const code = errorCode(error);
    if (code === 'ENOENT' || code === 'ENOTDIR') return false;
    throw error;
  }
}

/** Parents first; each new name is synced in its parent before the next level is created. */
async function makeDir(path: string): Promise<void> {
  if (await exists(path)) {
    if (!(await fs.stat(path)).isDirectory()) throw new DiskError('makeDir', path, 'ENOTDIR');
    return;
  }
  const parent = dirname(path);
  if (parent !== path) await makeDir(parent);
  try {
    await fs.mkdir(path, { mode: DIRECTORY_MODE });
  } catch (error) {
    if (errorCode(error) !== 'EEXIST') throw error;
  }
  await syncDir(parent);
}

async function readFile(path: string): Promise<Uint8Array> {
  const handle = await fs.open(path, 'r');
  try {
    if ((await handle.stat()).size > READ_FILE_BYTES_MAX) throw new DiskError('readFile', path, 'EFBIG');
    return new Uint8Array(await handle.readFile());
  } finally {
    await handle.close();
  }
}

async function open(path: string, mode: 'read' | 'write' | 'create'): Promise<DiskFile> {
  return new RealDiskFile(path, await fs.open(path, OPEN_FLAGS[mode], FILE_MODE));
}

async function syncDir(path: string): Promise<void> {
  // Windows cannot sync directories; NTFS journals names by itself.
  if (process.platform === 'win32') return;
  const handle = await fs.open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
