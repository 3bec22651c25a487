/**
 * The bucket of `kvorum backup s3://…`. No node takes such a file for its own, so none deletes it.
 *
 * The file is named `manual-TIME-….backup`, or `manual-partial-…` if it may lack keyspaces, unless the address ends in
 * `.backup` or `.backup.age`. It is encrypted for `--recipient`, or else for `KVORUM_BACKUP_RECIPIENTS`. A plain one
 * beside encrypted ones needs that variable set to `none`.
 */
import { randomBytes } from 'node:crypto';
import { prefixOf } from '@kvorum/server/options/bucket-address.js';
import { CommandError, usageError } from '../command-error.js';
import type { Terminal } from '../terminal.js';
import { BACKUP_END, type BackupCopy, type CopiedBackup, fileExists, sendBackup } from './backup-file.js';
import { type BucketFlags, openBucket } from './bucket-flags.js';

type UploadFlags = BucketFlags & {
  readonly force?: boolean;
  readonly keyspace?: string;
  readonly skipUnavailable?: boolean;
};

export interface Upload {
  /** The address of the new file. */
  readonly file: string;
  send(copy: BackupCopy, bytes: number): Promise<CopiedBackup>;
}

/** Lists the bucket, so that wrong credentials show before the cluster is read. */
export async function prepareUpload(
  terminal: Terminal,
  place: string,
  flags: UploadFlags,
  isEncrypted: boolean,
): Promise<Upload> {
  const { bucket, address } = await openBucket(place, flags, terminal);
  const { env, control } = terminal;
  const isNamed = BACKUP_END.test(address.key) && !place.endsWith('/');
  const key = isNamed ? address.key : prefixOf(address) + newName(flags, isEncrypted);
  const file = `s3://${address.bucket}/${key}`;
  const others = await bucket.list(key.slice(0, key.lastIndexOf('/') + 1));
  const replaces = others.some((other) => other.key === key);
  if (replaces && flags.force !== true) throw fileExists(file);
  if (isEncrypted && !key.endsWith('.age'))
    throw usageError('this backup is encrypted, but its name does not say so', `Name it ${file}.age.`);
  const isBesideEncrypted = others.some((other) => other.key.endsWith('.backup.age'));
  if (!isEncrypted && isBesideEncrypted && env['KVORUM_BACKUP_RECIPIENTS'] === undefined) {
    const hint = 'Add --recipient. For a plain backup, set KVORUM_BACKUP_RECIPIENTS=none.';
    throw usageError('other backups there are encrypted, and this one would not be', hint);
  }
  const send = async (copy: BackupCopy, bytes: number): Promise<CopiedBackup> => {
    // The parts of an upload cost money until it is aborted. A second signal ends the process at once.
    const stopped = new AbortController();
    const stopListening = control.onSignal(() => {
      stopListening();
      stopped.abort();
    });
    try {
      const options = { bytesExpected: () => 2 * bytes, replaces, signal: stopped.signal };
      const content = await sendBackup(copy, (chunks) => bucket.upload(key, chunks, options));
      copy.progress.finish();
      return content;
    } catch (cause) {
      copy.progress.stop();
      throw stopped.signal.aborted ? new CommandError('interrupted', 'stopped by a signal', { cause }) : cause;
    } finally {
      stopListening();
    }
  };
  return { file, send };
}

/** Two commands can begin in the same second. */
function newName({ keyspace, skipUnavailable }: UploadFlags, isEncrypted: boolean): string {
  const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const kind = keyspace === undefined && skipUnavailable !== true ? 'manual' : 'manual-partial';
  return `${kind}-${time}-${randomBytes(3).toString('hex')}.backup${isEncrypted ? '.age' : ''}`;
}
