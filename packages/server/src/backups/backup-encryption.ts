/**
 * Encrypts a backup in the format of age. Who makes it has only public keys, and cannot read the result. So the backup is
 * verified on its way in. `recipientProblem` in options/age-keys.ts checks the keys.
 */
import type { Env } from '../env/env.js';
import { ignore } from '../service/streams.js';
import { type BackupContent, verifyBackup } from '../storage/snapshots/verify-backup.js';

/**
 * The encrypted backup. It ends only if the backup is complete and correct, and otherwise throws as `verifyBackup` does.
 * Read it to its end, or leave its loop.
 */
export function encryptBackup(
  { encrypt }: Pick<Env, 'encrypt'>,
  recipients: readonly string[],
  chunks: AsyncIterable<Uint8Array>,
  onVerified?: (content: BackupContent) => void,
): AsyncIterable<Uint8Array> {
  if (encrypt === undefined) throw new Error('this machine cannot encrypt backups');
  if (recipients.length === 0) throw new Error('nobody could decrypt a backup without recipients');
  return encrypt(recipients, whileVerifying(chunks, onVerified));
}

/** The same chunks, which must not be reused. Throws instead of ending if they are no complete and correct backup. */
export async function* whileVerifying(
  chunks: AsyncIterable<Uint8Array>,
  onVerified: (content: BackupContent) => void = ignore,
): AsyncGenerator<Uint8Array> {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  const [copy, writer] = [readable.values(), writable.getWriter()];
  // A write fails once the check has ended, whose error is the cause.
  const verified = verifyBackup(copy);
  verified.catch(() => copy.return?.()).catch(ignore);
  try {
    for await (const chunk of chunks) {
      await writer.write(chunk).catch(() => verified);
      yield chunk;
    }
  } finally {
    writer.close().catch(ignore);
  }
  onVerified(await verified);
}
