/** `kvorum backup fetch`: makes a plain, verified file of a backup that is in a bucket, or encrypted. */
import { statSync } from 'node:fs';
import { isBucketAddress } from '@kvorum/server/options/bucket-address.js';
import { shellWord } from '@kvorum/server/options/shell-word.js';
import { Command } from 'commander';
import { explainBackupFailure } from '../backup/backup-failures.js';
import { backupBytes, checkTarget, printBackup, readBackupFile, writeBackupFile } from '../backup/backup-file.js';
import { printSaved } from '../backup/backup-report.js';
import {
  addBucketFlags,
  type BucketFlags,
  explainBucketFailure,
  openBucket,
  refuseFlagsOfParent,
} from '../backup/bucket-flags.js';
import { decrypted, identityOption, readIdentities } from '../backup/encryption.js';
import { usageError } from '../command-error.js';
import { printLines } from '../output.js';
import { showBytes, showProgress, silent } from '../progress.js';
import type { Terminal } from '../terminal.js';

interface FetchFlags extends BucketFlags {
  readonly identity?: readonly string[];
  readonly force?: boolean;
  readonly json?: boolean;
}

const EXAMPLES = `
Examples:
  kvorum backup fetch monday.backup.age monday.backup --identity backup.key
  kvorum backup fetch s3://backups/prod/NAME.backup kvorum.backup --backup-endpoint https://s3.example.com --backup-credentials-file s3.credentials`;

export function fetchCommand(terminal: Terminal): Command {
  const command = new Command('fetch')
    .summary('download and decrypt a backup; needs no node')
    .description(
      'Copies one backup from a bucket or a file, and decrypts it if it is encrypted. Verifies it, and creates the file only when it is complete. kvorum backup list shows which backups there are.',
    )
    .argument('<source>', 's3://BUCKET/PREFIX/NAME, or a file')
    .argument('<file>', 'the plain file to write, or "-" for standard output')
    .addOption(identityOption());
  return addBucketFlags(command)
    .hook('preAction', refuseFlagsOfParent)
    .option('--force', 'replace an existing file')
    .option('--json', 'print JSON')
    .addHelpText('after', EXAMPLES)
    .action((source: string, file: string, _own: object, self: Command) =>
      // commander may have assigned --force and --json to the parent command.
      fetchBackup(terminal, source, file, self.optsWithGlobals<FetchFlags>()),
    );
}

async function fetchBackup(terminal: Terminal, source: string, file: string, flags: FetchFlags): Promise<void> {
  const isJson = flags.json === true;
  checkTarget(terminal, file, flags.force === true);
  const identities = readIdentities(flags.identity);
  const stop = new AbortController();
  try {
    const { bytes: total, chunks } = await (isBucketAddress(source)
      ? fromBucket(terminal, source, flags, stop.signal)
      : fromFile(source, file));
    const progress = showProgress(terminal, { label: 'fetching', total, show: showBytes, isJson });
    const copy = { chunks: decrypted(chunks, identities), progress };
    if (file === '-') terminal.control.outliveReaders();
    const content = await (file === '-' ? printBackup(terminal.stdout, copy) : writeBackupFile(terminal, file, copy));
    printSaved(terminal, file, content, isJson);
    if (file.endsWith('.age') && !isJson)
      printLines(terminal.stderr, [`warning: ${file} is not encrypted, whatever its name`]);
  } catch (error) {
    throw explainBackupFailure(explainBucketFailure(error, source), source, 'Use another copy of the backup.');
  } finally {
    stop.abort();
  }
}

async function fromBucket(terminal: Terminal, source: string, flags: BucketFlags, signal: AbortSignal) {
  const { bucket, address } = await openBucket(source, flags, terminal);
  if (address.key === '' || source.endsWith('/')) throw notOneBackup(source);
  return bucket.download(address.key, signal);
}

async function fromFile(source: string, file: string) {
  const [found, part] = [source, `${file}.part`].map(statOf);
  if (found?.isDirectory() === true) throw notOneBackup(source);
  if (found !== undefined && found.dev === part?.dev && found.ino === part.ino)
    throw usageError(`${source} would be overwritten while ${file} is written`, 'Choose another name.');
  return { bytes: await backupBytes(source, { mayBeEncrypted: true }), chunks: readBackupFile(source, silent) };
}

/** Whoever uses the file reports what is wrong with it. */
function statOf(path: string) {
  try {
    return statSync(path, { bigint: true });
  } catch {
    return undefined;
  }
}

/** The newest may be that of a cluster that had lost its data. */
function notOneBackup(place: string): Error {
  return usageError(`${place} is a folder, not a backup`, `Choose one from: kvorum backup list ${shellWord(place)}`);
}
