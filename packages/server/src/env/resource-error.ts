/**
 * Host problems that do not mean damaged data: missing permissions, disk space or file descriptors. They must leave no
 * trace on disk, so that the node starts again once they are fixed.
 */
import { DiskError } from './disk.js';

const noPermission = {
  cause: 'no permission to',
  remedy: 'Give the user that runs kvorum read and write access to the whole data directory.',
};

/** By the system's code: the cause, as the start of the message, and what to do. */
const problems: ReadonlyMap<string, { readonly cause: string; readonly remedy: string }> = new Map([
  ['EACCES', noPermission],
  ['EPERM', noPermission],
  [
    'EROFS',
    {
      cause: 'the file system is read-only: cannot',
      remedy: 'Mount the file system for writing. Linux makes a file system read-only after disk errors: see dmesg.',
    },
  ],
  [
    'EMFILE',
    {
      cause: 'too many open files in this process: cannot',
      remedy: 'Raise the limit: ulimit -n, or LimitNOFILE in systemd.',
    },
  ],
  [
    'ENFILE',
    {
      cause: 'too many open files on this machine: cannot',
      remedy: 'Stop the program that has opened them, or raise the limit: sysctl fs.file-max.',
    },
  ],
  ['ENOSPC', { cause: 'the disk is full: cannot', remedy: 'Free some space.' }],
  ['EDQUOT', { cause: 'disk quota exceeded: cannot', remedy: 'Raise the quota, or free some space.' }],
]);

/** Disk calls whose names are not English words. */
const verbs: ReadonlyMap<string, string> = new Map([
  ['append', 'write'],
  ['list', 'read'],
  ['makeDir', 'create'],
  ['readFile', 'read'],
  ['syncDir', 'sync'],
]);

export interface ResourceError {
  readonly code: string;
  /** The path that could not be used. */
  readonly path: string;
  /** The cause, with the path, and what to do. */
  readonly message: string;
}

/** The problem behind an error or its cause; undefined for other errors. */
export function resourceErrorOf(error: unknown): ResourceError | undefined {
  if (!(error instanceof Error)) return undefined;
  const problem = error instanceof DiskError ? problems.get(error.code) : undefined;
  if (!(error instanceof DiskError) || problem === undefined) return resourceErrorOf(error.cause);
  const { code, path, detail } = error;
  return { code, path, message: `${problem.cause} ${failedCall(error)}. ${detail ?? problem.remedy}` };
}

/** The failed action, worded to follow `cannot` in a message. */
export function failedCall({ operation, path, code }: DiskError): string {
  return `${verbs.get(operation) ?? operation} ${path} (${code})`;
}
