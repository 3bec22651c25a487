/**
 * Writes and reads backup files. A new backup is written to a temporary file, and renamed when it is complete, verified
 * and synced. So a file with the final name is always a complete backup.
 */
import assert from 'node:assert';
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { createReadStream, existsSync, statSync } from 'node:fs';
import { open, rename, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import type { Writable } from 'node:stream';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import type { BackupContent } from '@kvorum/server';
import type { Spool } from '@kvorum/server/internal/backups/spooler.js';
import { isBucketAddress } from '@kvorum/server/options/bucket-address.js';
import { shellWord } from '@kvorum/server/options/shell-word.js';
import { CommandError, usageError, wordsOf } from '../command-error.js';
import { deleteOnSignal } from '../delete-on-signal.js';
import { readFileStart } from '../input.js';
import { type Progress, showBytes, showProgress } from '../progress.js';
import type { Terminal } from '../terminal.js';
import {
  AGE_TEXT,
  binaryKind,
  ENCRYPTED,
  ETCD_SNAPSHOT,
  formatNames,
  formatOfText,
  KIND_BYTES,
} from '../transfer/formats.js';
import { explainBackupFailure } from './backup-failures.js';
import { decrypted } from './encryption.js';

export const BACKUP_END = /\.backup(\.age)?$/;
/** How much to read at a time. */
const READ_BYTES = 256 * 1024;
/** The temporary folder may be on the disk of a node, whose reserve is half of this by default. */
const SPOOL_LEFT_BYTES = 512 * 1024 * 1024;
/** Without authentication, because the backup is verified afterwards. */
const SPOOL_CIPHER = 'aes-256-ctr';
const fastCompression = { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } };

/** The size of the file. Throws a usage error if it can't be read, is encrypted, or is one for `kvorum import`. */
export async function backupBytes(file: string, { mayBeEncrypted = false } = {}): Promise<number> {
  refuseBucket(file);
  try {
    const found = await stat(file);
    if (!found.isFile()) throw new Error('not a file');
    const start = readFileStart(file, READ_BYTES);
    const kind = binaryKind(start);
    if (!mayBeEncrypted && (kind === ENCRYPTED || kind === AGE_TEXT)) {
      const plain = file.endsWith('.age') ? shellWord(file.slice(0, -'.age'.length)) : 'plain.backup';
      const command = `kvorum backup fetch ${shellWord(file)} ${plain} --identity KEY-FILE`;
      const hint = kind === ENCRYPTED ? `Decrypt it, and use the new file: ${command}` : kind.hint;
      throw new CommandError('usage', `${file} is ${kind.name}`, { code: 'BACKUP_ENCRYPTED', hint });
    }
    const format = formatOfText(file, start);
    if (format === undefined) return found.size;
    const hint = `To write its keys into a running cluster: kvorum import ${/^[\w./-]+$/.test(file) ? file : 'FILE'}`;
    const message = `${file} is not a backup; it looks like ${formatNames[format]}`;
    throw new CommandError('usage', message, { code: 'NOT_A_BACKUP', hint });
  } catch (error) {
    throw unreadable(file, error);
  }
}

/** For commands that read only files. */
export function refuseBucket(file: string): void {
  if (!isBucketAddress(file) || existsSync(file)) return;
  throw usageError('this command reads no bucket', 'Download the backup first: kvorum backup fetch s3://… FILE');
}

/** Throws unless a backup may be written to that file, or to standard output for `-`. */
export function checkTarget({ isTty }: Terminal, file: string, isForced: boolean): void {
  if (file === '') throw usageError('the file name is empty');
  if (file === '-' && isTty)
    throw usageError('refusing to write a backup to a terminal', 'Name a file, or use a pipe: kvorum backup - | …');
  if (isBucketAddress(file) && !existsSync(dirname(file)))
    throw usageError(
      'this command writes to no bucket',
      'Name a file. To make a new backup there: kvorum backup s3://…',
    );
  if (file === '-' || !existsSync(file)) return;
  const code = 'FILE_EXISTS';
  if (statSync(file).isDirectory())
    throw new CommandError('failed', `${file} is a folder`, { code, hint: 'Name a file in it.' });
  if (!isForced) throw fileExists(file);
}

export function fileExists(file: string): CommandError {
  const hint = 'Choose another name, or replace it with --force.';
  return new CommandError('failed', `${file} already exists`, { code: 'FILE_EXISTS', hint });
}

/** Not true of the backups that etcdctl saves from kvorum. */
export function isEtcdSnapshot(file: string): boolean {
  return binaryKind(readFileStart(file, READ_BYTES)) === ETCD_SNAPSHOT;
}

export function isEncrypted(file: string): boolean {
  return binaryKind(readFileStart(file, KIND_BYTES)) === ENCRYPTED;
}

/** Checks every byte, and shows the progress. */
export async function verifyBackupFile(
  terminal: Terminal,
  file: string,
  bytes: number,
  isJson: boolean,
  identities: readonly string[] = [],
): Promise<BackupContent> {
  if (isEtcdSnapshot(file)) {
    const message = `${file} is not a backup; it looks like ${ETCD_SNAPSHOT.name}`;
    throw new CommandError('usage', message, { code: 'NOT_A_BACKUP', hint: ETCD_SNAPSHOT.hint });
  }
  const progress = showProgress(terminal, { label: 'verifying', total: bytes, show: showBytes, isJson });
  const { verifyBackup } = await import('@kvorum/server');
  return verifyBackup(decrypted(readBackupFile(file, progress), identities)).catch((error: unknown) => {
    progress.stop();
    throw explainBackupFailure(error, file, 'Use another copy of the backup.');
  });
}

/** Reads the whole file, or from `start` up to and including `end`. */
export async function* readBackupFile(
  file: string,
  progress: Progress,
  range: { readonly start?: number; readonly end?: number } = {},
): AsyncGenerator<Uint8Array> {
  let done = 0;
  try {
    for await (const chunk of createReadStream(file, { ...range, highWaterMark: READ_BYTES })) {
      const bytes = Buffer.isBuffer(chunk) ? chunk : Buffer.from(String(chunk));
      done += bytes.length;
      progress.update(done);
      yield bytes;
    }
  } catch (error) {
    throw unreadable(file, error);
  }
  progress.finish();
}

/** A backup that is being received. */
export interface BackupCopy {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** With any, the copy is encrypted. */
  readonly recipients?: readonly string[];
  readonly progress: Progress;
}

export type CopiedBackup = BackupContent & { readonly bytes: number; readonly recipients?: readonly string[] };

/**
 * Receives a backup into the temporary folder, because a pipe cannot take back the start of one that breaks off. The copy
 * is compressed, and encrypted with a key that is only in memory: the blocks of a deleted file stay on the disk.
 */
export async function spoolBackup(
  chunks: AsyncIterable<Uint8Array>,
  note: (line: string) => void,
): Promise<Spool & { readonly bytes: number }> {
  const { createRealDisk } = await import('@kvorum/server/internal/env/real-disk.js');
  const { createRealRandom } = await import('@kvorum/server/internal/env/real-random.js');
  const { Spooler } = await import('@kvorum/server/internal/backups/spooler.js');
  const onNoRoom = (reason: string) =>
    note(`no room for a temporary copy (${reason}), so the backup fails if its node stops; to avoid that, set TMPDIR`);
  const env = { disk: createRealDisk(), random: createRealRandom() };
  const [key, iv] = [randomBytes(32), randomBytes(16)];
  const [cipher, decipher] = [createCipheriv(SPOOL_CIPHER, key, iv), createDecipheriv(SPOOL_CIPHER, key, iv)];
  let bytes = 0;
  const packed = mapChunks(chunks, (chunk) => {
    bytes += chunk.length;
    return cipher.update(brotliCompressSync(chunk, fastCompression));
  });
  const roomIn = async (folder: string) => (await env.disk.space(folder)).freeBytes - SPOOL_LEFT_BYTES;
  const spool = await new Spooler({ ...env, folder: tmpdir(), roomIn, onNoRoom }).read(packed);
  return { ...spool, bytes, chunks: mapChunks(spool.chunks, (chunk) => brotliDecompressSync(decipher.update(chunk))) };
}

async function* mapChunks(
  chunks: AsyncIterable<Uint8Array>,
  map: (chunk: Uint8Array) => Uint8Array,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) yield map(chunk);
}

/** Writes and verifies a backup on a stream. If this fails, the reader must discard what it got. */
export async function printBackup(stream: Writable, copy: BackupCopy): Promise<CopiedBackup> {
  const content = await copyBackup(
    copy,
    (chunk) =>
      new Promise((resolve, reject) => {
        stream.write(chunk, (error) =>
          error instanceof Error ? reject(unwritable('standard output', error)) : resolve(),
        );
      }),
  );
  copy.progress.finish();
  return content;
}

/** Writes and verifies a backup. Deletes the file if this fails or is interrupted. */
export async function writeBackupFile(terminal: Terminal, file: string, copy: BackupCopy): Promise<CopiedBackup> {
  const { createRealDisk } = await import('@kvorum/server/internal/env/real-disk.js');
  const { progress } = copy;
  const part = `${file}.part`;
  const handle = await open(part, 'w', 0o600).catch((error: unknown) => {
    throw unwritable(part, error);
  });
  const stopListening = deleteOnSignal(terminal, part);
  try {
    const content = await copyBackup(copy, (chunk) =>
      handle.writeFile(chunk).catch((error: unknown) => {
        throw unwritable(part, error);
      }),
    );
    await handle.sync();
    await handle.close();
    await rename(part, file);
    await createRealDisk().syncDir(dirname(file));
    progress.finish();
    return content;
  } catch (error) {
    progress.stop();
    await handle.close().catch(() => undefined);
    await rm(part, { force: true });
    throw error;
  } finally {
    stopListening();
  }
}

function copyBackup(copy: BackupCopy, write: (chunk: Uint8Array) => Promise<void>): Promise<CopiedBackup> {
  return sendBackup(copy, async (chunks) => {
    for await (const chunk of chunks) await write(chunk);
  });
}

/** `send` gets chunks before the whole is verified. They end without an error only if it is correct. */
export async function sendBackup(
  { chunks, recipients = [], progress }: BackupCopy,
  send: (chunks: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<CopiedBackup> {
  const { encrypt } = await import('@kvorum/server/internal/env/real-age.js');
  const { encryptBackup, whileVerifying } = await import('@kvorum/server/internal/backups/backup-encryption.js');
  let content: BackupContent | undefined;
  let bytes = 0;
  const onVerified = (verified: BackupContent): void => void (content = verified);
  const isPlain = recipients.length === 0;
  const copy = isPlain
    ? whileVerifying(chunks, onVerified)
    : encryptBackup({ encrypt }, recipients, chunks, onVerified);
  await send(
    mapChunks(copy, (chunk) => {
      bytes += chunk.length;
      progress.update(bytes);
      return chunk;
    }),
  );
  assert(content !== undefined, 'a copy ends only after it is verified');
  return { ...content, bytes, ...(!isPlain && { recipients }) };
}

export function unreadable(file: string, cause: unknown): unknown {
  if (cause instanceof CommandError) return cause;
  return new CommandError('usage', `cannot read ${file} (${wordsOf(cause)})`, { code: 'FILE_UNREADABLE', cause });
}

function unwritable(file: string, cause: unknown): CommandError {
  return new CommandError('failed', `cannot write ${file} (${wordsOf(cause)})`, { code: 'FILE_UNWRITABLE', cause });
}
