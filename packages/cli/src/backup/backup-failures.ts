/** Explains errors of backups and restores. */
import { CommandError } from '../command-error.js';
import type { ExitName } from '../exit-codes.js';

interface Ending {
  readonly exit: ExitName;
  /** If undefined, the caller's advice is used. */
  readonly hint?: string;
  /** Text to put between the file name and the reason in the message. */
  readonly state?: string;
}

const endings: Readonly<Record<string, Ending>> = {
  SNAPSHOT_DAMAGED: { exit: 'dataDamaged', state: ' is damaged' },
  SNAPSHOT_INCOMPLETE: { exit: 'dataDamaged', state: ' is incomplete' },
  SNAPSHOT_NEWER_FORMAT: { exit: 'failed', hint: 'Use the newer version of kvorum that made the backup.' },
  SNAPSHOT_OTHER_SHARD: {
    exit: 'failed',
    hint: 'Load its other keyspaces into a running cluster: kvorum keyspace restore FILE NAME',
  },
  SNAPSHOT_OVER_LIMIT: {
    exit: 'failed',
    hint: 'Nothing was restored. Change or delete that in etcd, compact the history of such a key, and save a new snapshot.',
  },
  SNAPSHOT_WITHOUT_HASH: {
    exit: 'dataDamaged',
    hint: "Nothing was restored. If it is a copy of etcd's member/snap/db, add --skip-hash-check. Otherwise it is incomplete: use another copy.",
  },
  DATA_DIR_NOT_EMPTY: { exit: 'failed', hint: 'Choose an empty or a new directory with --data-dir.' },
  DATA_DIR_LOCKED: {
    exit: 'cannotStart',
    hint: 'Stop the process that uses the directory, or choose another --data-dir.',
  },
  DATA_DIR_UNUSABLE: { exit: 'cannotStart' },
  INVALID_OPTION: { exit: 'usage' },
};

/**
 * Explains an error; unknown ones are returned unchanged.
 * @param advice what to do if the backup is damaged
 */
export function explainBackupFailure(error: unknown, file: string, advice: string): unknown {
  if (!(error instanceof Error) || error instanceof CommandError) return error;
  const code = 'code' in error && typeof error.code === 'string' ? error.code : '';
  if (error.name === 'DiskError' || error.name === 'StoreError') {
    return new CommandError('diskFailed', `the backup was not restored because of a storage error (${error.message})`, {
      code,
      cause: error,
      hint: 'Check the disk, then restore again into an empty directory.',
    });
  }
  const ending = endings[code];
  if (ending === undefined) return error;
  const { exit, state = '', hint = state === '' ? undefined : advice } = ending;
  const message = code.startsWith('SNAPSHOT_') ? `${file}${state}: ${error.message}` : error.message;
  return new CommandError(exit, message, { code, hint, cause: error });
}
