/**
 * Prevents crashes of LMDB: it ends the process (SIGSEGV, SIGBUS) if it cannot open one of its files, has no space for
 * a new one, or runs out of file descriptors. So the same steps are tried first, in the same turn, and fail with an
 * error.
 */
import { closeSync, constants, fstatSync, ftruncateSync, openSync, writeSync } from 'node:fs';
import { DiskError } from './disk.js';
import { errorCode } from './disk-failure.js';

/**
 * Size of LMDB's lock file for 126 readers. LMDB creates it without allocated blocks and writes to it through memory,
 * so a full disk would cause SIGBUS.
 */
const LOCK_FILE_BYTES = 8272;
/** More than a new, empty store needs. */
const NEW_STORE_BYTES = 64 * 1024;
/** File descriptors needed to open a store, with some to spare for other threads. */
const DESCRIPTORS = 8;

/**
 * Fails with a {@link DiskError} unless LMDB can open, or create, the store in `directory` now. Nobody else may have it
 * open.
 */
export function prepareStoreFiles(directory: string): void {
  const opened: number[] = [];
  const open = (name: string): number => {
    const path = `${directory}/${name}`;
    const file = attempt('open', path, () => openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600));
    opened.push(file);
    return file;
  };
  try {
    const lock = open('lock.mdb');
    attempt('write', `${directory}/lock.mdb`, () => extend(lock, fstatSync(lock).size, LOCK_FILE_BYTES));
    const data = open('data.mdb');
    attempt('write', `${directory}/data.mdb`, () => {
      if (fstatSync(data).size > 0) return;
      extend(data, 0, NEW_STORE_BYTES);
      ftruncateSync(data, 0);
    });
    while (opened.length < DESCRIPTORS) open('data.mdb');
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}

/** Extends a file with zeros, to reserve its disk space. When the disk gets full, the last write is a short one. */
function extend(file: number, from: number, to: number): void {
  for (let at = from; at < to;) at += writeSync(file, new Uint8Array(to - at), 0, to - at, at);
}

function attempt<T>(operation: string, path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw new DiskError(operation, path, errorCode(error), error);
  }
}
