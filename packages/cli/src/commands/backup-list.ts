/** `kvorum backup list`: the backups in a bucket or a folder. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isBucketAddress, prefixOf } from '@kvorum/server/options/bucket-address.js';
import { parseBackupName } from '@kvorum/server/internal/backups/backup-names.js';
import { Command } from 'commander';
import { BACKUP_END } from '../backup/backup-file.js';
import {
  addBucketFlags,
  type BucketFlags,
  explainBucketFailure,
  openBucket,
  refuseFlagsOfParent,
} from '../backup/bucket-flags.js';
import { showOnOneLine } from '../bytes-text.js';
import { CommandError, wordsOf } from '../command-error.js';
import { formatTable, printJson, printLines } from '../output.js';
import { showBytes } from '../progress.js';
import type { Terminal } from '../terminal.js';

const EXAMPLES = `
Examples:
  kvorum backup list /mnt/backups
  kvorum backup list s3://backups/prod --backup-credentials-file s3.credentials`;

interface Found {
  /** Its path or address. */
  readonly source: string;
  readonly bytes: number;
  readonly wallMs: number;
}

export function listCommand(terminal: Terminal): Command {
  const command = new Command('list')
    .summary('list the backups in a bucket or folder; needs no node')
    .description(
      'Lists the files that end in .backup or .backup.age, oldest first. The newest need not be the right one: a cluster that has lost its data makes backups, too. A restored or replaced node has another DATA-DIR-ID.',
    )
    .argument('<place>', 's3://BUCKET/PREFIX, or a folder');
  return addBucketFlags(command)
    .hook('preAction', refuseFlagsOfParent)
    .option('--json', 'print JSON')
    .addHelpText('after', EXAMPLES)
    .action(async (place: string, _own: object, self: Command) => {
      // commander assigns these flags to the parent command.
      const flags = self.optsWithGlobals<BucketFlags & { json?: boolean }>();
      const found = await (isBucketAddress(place) ? inBucket(place, flags, terminal) : inFolder(place));
      const backups = found.map(describe).sort((a, b) => a.time.localeCompare(b.time));
      if (flags.json === true) return printJson(terminal.stdout, { backups });
      if (backups.length === 0) return printLines(terminal.stderr, [`no backups directly in ${place}`]);
      const rows = backups.map(({ time, bytes, source, dataDirId = '-' }) => [
        time,
        showBytes(bytes),
        showOnOneLine(Buffer.from(source)),
        dataDirId,
      ]);
      printLines(terminal.stdout, formatTable(['TIME', 'SIZE', 'BACKUP', 'DATA-DIR-ID'], rows));
    });
}

/** The name of a scheduled backup says when it began, also after it was copied. */
function describe({ source, bytes, wallMs }: Found) {
  const named = parseBackupName(source.replace(/^.*[/\\]/s, ''));
  const time = new Date(named?.wallMs ?? wallMs).toISOString().replace(/\.\d+/, '');
  return {
    source,
    time,
    bytes,
    encrypted: source.endsWith('.age'),
    cluster: named?.cluster,
    nodeId: named?.nodeId,
    dataDirId: named?.incarnation,
  };
}

async function inBucket(place: string, flags: BucketFlags, terminal: Terminal): Promise<readonly Found[]> {
  const { bucket, address } = await openBucket(place, flags, terminal);
  const files = await bucket.list(prefixOf(address)).catch((error: unknown) => {
    throw explainBucketFailure(error, place);
  });
  return files
    .filter(({ key }) => BACKUP_END.test(key))
    .map(({ key, ...file }) => ({ ...file, source: `s3://${address.bucket}/${key}` }));
}

async function inFolder(folder: string): Promise<readonly Found[]> {
  try {
    const found: Found[] = [];
    for (const name of (await readdir(folder)).filter((one) => BACKUP_END.test(one))) {
      const source = join(folder, name);
      // A node may have deleted it just now.
      const file = await stat(source).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error;
      });
      if (file?.isFile() === true) found.push({ source, bytes: file.size, wallMs: file.mtimeMs });
    }
    return found;
  } catch (error) {
    const hint = 'Name a folder, or a bucket as s3://BUCKET/PREFIX.';
    throw new CommandError('failed', `cannot list ${folder}: ${wordsOf(error)}`, { hint, cause: error });
  }
}
