/** `kvorum backup`: backs up a running cluster, and verifies backups. */
import { backupOptions } from '@kvorum/server/options/backup-options.js';
import { isBucketAddress } from '@kvorum/server/options/bucket-address.js';
import { Command } from 'commander';
import { explainBackupFailure } from '../backup/backup-failures.js';
import {
  backupBytes,
  checkTarget,
  type CopiedBackup,
  isEncrypted,
  printBackup,
  spoolBackup,
  verifyBackupFile,
  writeBackupFile,
} from '../backup/backup-file.js';
import { printSaved, reportBackup } from '../backup/backup-report.js';
import { prepareUpload, type Upload } from '../backup/backup-upload.js';
import { addBucketFlags, type BucketFlags, explainBucketFailure, refuseFlagsOfParent } from '../backup/bucket-flags.js';
import { identityOption, readIdentities, readRecipients, recipientOption } from '../backup/encryption.js';
import { showBytes, showProgress } from '../progress.js';
import { readEndpoints } from '../client/endpoint.js';
import { type BackupAnswer, receiveBackup } from '../client/fetch-backup.js';
import { usageError } from '../command-error.js';
import { printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { fetchCommand } from './backup-fetch.js';
import { listCommand } from './backup-list.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';

interface BackupFlags extends ClientFlags, BucketFlags {
  readonly serializable?: boolean;
  readonly keyspace?: string;
  readonly skipUnavailable?: boolean;
  readonly force?: boolean;
  readonly recipient?: readonly string[];
}

const EXAMPLES = `
Examples:
  kvorum backup kvorum.backup
  kvorum backup nightly.backup --force --endpoint 10.0.0.2:2379
  kvorum backup sessions.backup --keyspace sessions
  kvorum backup kvorum.backup.age --recipient age1…
  kvorum backup s3://backups/prod --backup-region eu-central-1
  kvorum backup - | ssh storage 'cat > kvorum.backup'
  kvorum backup verify kvorum.backup
  kvorum restore kvorum.backup --data-dir /var/lib/kvorum

On standard output, only exit code 0 means that the backup is complete. It lacks
keyspaces that are created or dropped while it runs.`;

const VERIFY_EXAMPLES = `
Examples:
  kvorum backup verify kvorum.backup
  kvorum backup verify kvorum.backup --json
  kvorum backup verify kvorum.backup.age --identity backup.key`;

export function backupCommand(terminal: Terminal): Command {
  const command = new Command('backup')
    .summary('back up a running cluster')
    .usage('[options] <file>')
    .description(
      'Writes all keyspaces with their history, each shard at one revision, to a file. Verifies the backup, and creates the file only when it is complete.',
    )
    .argument('<file>', 'the file to write, s3://BUCKET/PREFIX, or "-" for standard output')
    .option(
      '--serializable',
      'back up the local data of the connected node: needs no quorum, but the data can be out of date',
    )
    .option('--keyspace <name>', 'save only this keyspace (default: all, whatever KVORUM_KEYSPACE says)')
    .option(
      '--skip-unavailable',
      'leave out keyspaces and shards that do not answer or wait for a restore, instead of failing',
    )
    .addOption(recipientOption())
    .option('--force', 'replace an existing file');
  addClientFlags(addBucketFlags(command), "time limit for the backup to start (default: the node's requestTimeoutMs)")
    .addHelpText('after', EXAMPLES)
    .action((file: string, flags: BackupFlags) => backUp(terminal, file, flags));
  return command
    .addCommand(verifyCommand(terminal))
    .addCommand(listCommand(terminal))
    .addCommand(fetchCommand(terminal));
}

function verifyCommand(terminal: Terminal): Command {
  return new Command('verify')
    .summary('check every byte of a backup file; needs no node')
    .description(
      'Checks the checksums, order, row count and content hash of the whole file. Exit code 6 if the file is damaged.',
    )
    .argument('<file>', 'the backup file')
    .addOption(identityOption())
    .option('--json', 'print JSON')
    .addHelpText('after', VERIFY_EXAMPLES)
    .action(async (file: string, own: { identity?: readonly string[] }, self: Command) => {
      refuseFlagsOfParent(self);
      // commander may have assigned --json to the parent command.
      const isJson = self.optsWithGlobals<{ json?: boolean }>().json === true;
      const bytes = await backupBytes(file, { mayBeEncrypted: true });
      const content = await verifyBackupFile(terminal, file, bytes, isJson, readIdentities(own.identity));
      const encrypted = own.identity && isEncrypted(file);
      if (isJson) return printJson(terminal.stdout, { file, bytes, encrypted, ...content });
      printLines(terminal.stdout, reportBackup('ok, ', content, bytes));
      if (encrypted === false)
        printLines(terminal.stderr, ['warning: the backup is not encrypted, so the identity was not tried']);
    });
}

async function backUp(terminal: Terminal, place: string, flags: BackupFlags): Promise<void> {
  const isJson = flags.json === true;
  const warn = (text: string): void => {
    if (!isJson) printLines(terminal.stderr, [`warning: ${text}`]);
  };
  const hasBucketFlag = Object.keys(flags).some((name) => name in backupOptions);
  const isBucket = isBucketAddress(place);
  const recipients = readRecipients(flags.recipient ?? (isBucket ? recipientsOfNode(terminal) : undefined));
  if (!isBucket) {
    if (hasBucketFlag) throw usageError('the --backup-… flags are for a bucket', 'Name one as s3://BUCKET/PREFIX.');
    checkTarget(terminal, place, flags.force === true);
  }
  try {
    const isPlain = recipients.length === 0;
    const upload = isBucket ? await prepareUpload(terminal, place, flags, !isPlain) : undefined;
    if (isPlain && place.endsWith('.age')) warn('without --recipient, the backup is not encrypted, whatever its name');
    printSaved(terminal, upload?.file ?? place, await save(terminal, upload ?? place, flags, recipients), isJson);
  } catch (error) {
    throw explainBackupFailure(explainBucketFailure(error, place), 'the received backup', 'Run kvorum backup again.');
  }
}

/** In a node's pod, the command gets the bucket from variables, and must not put a plain backup there. */
function recipientsOfNode({ env }: Terminal): readonly string[] {
  const { kind } = backupOptions.backupRecipients;
  const read = kind.read(env['KVORUM_BACKUP_RECIPIENTS'] ?? 'none');
  if (read === undefined) throw usageError(`KVORUM_BACKUP_RECIPIENTS is invalid; allowed: ${kind.allowed}`);
  return read.value;
}

async function save(
  terminal: Terminal,
  target: string | Upload,
  flags: BackupFlags,
  recipients: readonly string[],
): Promise<CopiedBackup> {
  const isJson = flags.json === true;
  const request = {
    endpoints: readEndpoints(flags, terminal.env),
    timeoutMs: flags.timeout,
    isSerializable: flags.serializable,
    keyspace: flags.keyspace,
    skipUnavailable: flags.skipUnavailable,
  };
  const note = (line: string): void => {
    if (!isJson) printLines(terminal.stderr, [line]);
  };
  const onRepeat = () =>
    note('the backup ended early; it starts again when a node answers. For the cause, see kvorum health');
  const copyOf = ({ chunks, bytesEstimate: total }: BackupAnswer, label = 'receiving') => {
    return {
      chunks,
      recipients,
      progress: showProgress(terminal, { label, total, show: showBytes, isJson }),
    };
  };
  if (typeof target === 'string' && target !== '-')
    return receiveBackup(request, (answer) => writeBackupFile(terminal, target, copyOf(answer)), onRepeat);
  // If the reader of a backup ends early, that is an error here.
  if (target === '-') terminal.control.outliveReaders();
  const receive = async (answer: BackupAnswer) => ({ ...answer, ...(await spoolBackup(answer.chunks, note)) });
  const spooled = await receiveBackup(request, receive, onRepeat);
  if (typeof target === 'string') return printBackup(terminal.stdout, copyOf(spooled)).finally(spooled.close);
  const bytes = Math.max(spooled.bytes, spooled.bytesEstimate ?? 0);
  return target.send(copyOf({ ...spooled, bytesEstimate: bytes }, 'uploading'), bytes).finally(spooled.close);
}
