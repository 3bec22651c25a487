/**
 * Shared by all code that opens a data directory: the lock, the errors, and the check whether a folder can be used. The
 * layouts are in member-files.ts and founding-directory.ts.
 */
import { type Disk, DiskError, type DiskLock } from '../../env/disk.js';
import type { Clock, Random } from '../../env/env.js';
import type { Failpoints } from '../../env/failpoints.js';
import { makeIgnoredDir } from '../../env/make-ignored-dir.js';
import { resourceErrorOf } from '../../env/resource-error.js';
import type { ChecksummedFileError } from '../checksummed-file.js';

/** Marks a data directory whose log has had content. */
export const STARTED = 'STARTED';

/** What a data directory needs from the machine. */
export interface DataDirectoryDeps {
  readonly disk: Disk;
  readonly random: Random;
  /** For the time of creation, which is only informative. */
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly failpoints?: Failpoints | undefined;
}

/** Why a data directory was refused. */
export type DataDirectoryErrorCode =
  | 'DATA_DIR_LOCKED'
  | 'DATA_DIR_NEWER_FORMAT'
  | 'DATA_DIR_OTHER_NODE'
  | 'DATA_DIR_OTHER_CLUSTER'
  | 'DATA_DIR_FOREIGN'
  | 'DATA_DIR_COPY'
  | 'DATA_DIR_NOT_EMPTY'
  | 'DATA_DIR_DAMAGED'
  | 'DATA_DIR_UNUSABLE';

/** A data directory that cannot be used; the message names it and says what to do. */
export class DataDirectoryError extends Error {
  override readonly name = 'DataDirectoryError';
  /** Why the directory cannot be used. */
  readonly code: DataDirectoryErrorCode;
  /** The directory or file that the error is about. */
  readonly path: string;
  /** Whether a later start may succeed without a change. */
  readonly retryable: boolean;

  constructor(code: DataDirectoryErrorCode, path: string, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.path = path;
    this.retryable = code === 'DATA_DIR_LOCKED';
  }
}

/** The error for a directory with a file that cannot be used. */
export function refusedFile(path: string, error: ChecksummedFileError): DataDirectoryError {
  return error.isNewer
    ? new DataDirectoryError('DATA_DIR_NEWER_FORMAT', path, `in the data directory ${path}, ${error.message}`, error)
    : new DataDirectoryError(
        'DATA_DIR_DAMAGED',
        path,
        `the data directory ${path} is damaged: ${error.message}`,
        error,
      );
}

/**
 * Creates the directory if necessary, and locks it. Fails with {@link DataDirectoryError}.
 *
 * @param look checks the content before anything is written, so that foreign directories stay unchanged
 */
export async function lockDirectory(
  disk: Disk,
  path: string,
  look?: (disk: Disk, path: string) => Promise<unknown>,
): Promise<DiskLock> {
  try {
    if (await disk.exists(path)) await look?.(disk, path);
    await makeIgnoredDir(disk, path);
  } catch (error) {
    throw unusable(path, error);
  }
  const lock = await disk.lock(`${path}/LOCK`);
  if (lock === undefined) {
    throw new DataDirectoryError('DATA_DIR_LOCKED', path, `the data directory ${path} is in use by another process`);
  }
  try {
    // A killed process may have left unsynced names, which a power failure could undo after they were read.
    await disk.syncDir(path);
    return lock;
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** 8 random bytes as 16 hex digits: an incarnation, or the id of a new cluster. */
export function randomHexId(random: Random): string {
  return random.bytes(8).toHex();
}

/** Converts the error of a first look at a path that cannot be a data directory; returns other errors unchanged. */
export function unusable(path: string, error: unknown): unknown {
  const reason = error instanceof DiskError ? unusableReasons.get(error.code) : undefined;
  const why = reason ?? resourceErrorOf(error)?.message;
  if (why === undefined) return error;
  return new DataDirectoryError('DATA_DIR_UNUSABLE', path, `cannot use ${path} as data directory: ${why}`, error);
}

/**
 * Converts problems of the machine, such as a missing permission, to a DataDirectoryError; returns other errors
 * unchanged.
 */
export function asUnusable(error: unknown): unknown {
  if (error instanceof DataDirectoryError) return error;
  const resourceError = resourceErrorOf(error);
  return resourceError === undefined
    ? error
    : new DataDirectoryError('DATA_DIR_UNUSABLE', resourceError.path, resourceError.message, error);
}

const unusableReasons: ReadonlyMap<string, string> = new Map([
  ['ENOTDIR', 'the path, or a part of the path, is a file. Choose another directory.'],
  ['EEXIST', 'the path is a file. Choose another directory.'],
  ['ENOENT', 'the directory cannot be created. Choose another directory.'],
]);
