/** The bucket of `kvorum backup s3://…`. No node takes such a file for its own, so none deletes it. */
import { randomBytes } from 'node:crypto';
import { prefixOf } from '@kvorum/server/options/bucket-address.js';
import { CommandError } from '../command-error.js';
import type { Terminal } from '../terminal.js';
import { BACKUP_END, type BackupCopy, type CopiedBackup, fileExists, sendBackup } from './backup-file.js';
import { type BucketFlags, openBucket } from './bucket-flags.js';

export interface Upload {
  /** The address of the new file. */
  readonly file: string;
  readonly isBesideEncrypted: boolean;
  send(copy: BackupCopy, bytes: number): Promise<CopiedBackup>;
}

/** Lists the bucket, so that wrong credentials show before the cluster is read. */
export async function prepareUpload(
  { env, control }: Terminal,
  place: string,
  flags: BucketFlags & { readonly force?: boolean },
  isEncrypted: boolean,
): Promise<Upload> {
  const { bucket, address } = await openBucket(place, flags, env);
  const isNamed = BACKUP_END.test(address.key) && !place.endsWith('/');
  const key = isNamed ? address.key : prefixOf(address) + newName(isEncrypted);
  const file = `s3://${address.bucket}/${key}`;
  const others = await bucket.list(key.slice(0, key.lastIndexOf('/') + 1));
  const replaces = others.some((other) => other.key === key);
  if (replaces && flags.force !== true) throw fileExists(file);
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
  return { file, isBesideEncrypted: others.some((other) => other.key.endsWith('.backup.age')), send };
}

/** Two commands can begin in the same second. */
function newName(isEncrypted: boolean): string {
  const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');
  return `manual-${time}-${randomBytes(3).toString('hex')}.backup${isEncrypted ? '.age' : ''}`;
}
