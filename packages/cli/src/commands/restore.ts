/** `kvorum restore`: creates a node's data directory for a new cluster from a backup, or a snapshot of etcd. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { toNodeOptions } from '@kvorum/server/options/resolve-options.js';
import { RAISE_BY_MAX } from '@kvorum/server/internal/storage/snapshots/restored-state.js';
import { explainBackupFailure } from '../backup/backup-failures.js';
import { backupBytes, isEtcdSnapshot, readBackupFile } from '../backup/backup-file.js';
import { restoreEtcdFile } from '../backup/etcd-snapshot.js';
import { usageError } from '../command-error.js';
import { reportRestore } from '../backup/restore-report.js';
import { type Progress, showBytes, showProgress } from '../progress.js';
import { requireConfig } from '../config/read-config.js';
import { type SettingName, settingNames } from '../config/setting-rows.js';
import { printJson, printLine, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addSettingFlags } from './setting-flags.js';

interface RestoreFlags {
  readonly config?: string;
  readonly bumpRevision?: number;
  readonly skipHashCheck?: boolean;
  readonly json?: boolean;
  readonly [setting: string]: unknown;
}

/** The help lists these. All other options of `serve` are accepted, too, so that its line can be copied. */
const restoreSettings: readonly SettingName[] = ['nodeId', 'clusterName', 'dataDir', 'peers'];

const UNCHECKED =
  'without the hash, damaged keys and values can go unnoticed. A copy of member/snap/db can also lack the last writes, unless etcd was shut down first';

const EXAMPLES = `
Examples:
  kvorum restore kvorum.backup --data-dir /var/lib/kvorum
  kvorum restore kvorum.backup --config kvorum.yaml
  kvorum restore etcd.db --data-dir /var/lib/kvorum
  kvorum restore kvorum.backup --node-id 2 --peers 1=10.0.0.1:2380,2=10.0.0.2:2380,3=10.0.0.3:2380

Accepts all options of kvorum serve, and prints the next step. If the cluster uses --join, restore one node and start it first; the others join it with empty data directories. If it uses --peers, restore the same file on every node, with the --bump-revision that the first attempt prints.

If the command is interrupted, type it again. It deletes only its own leftovers.

The history can be read and watched, and its age counts from the restore. The
revisions that --bump-revision skips are a gap in it: reads and watches that
begin there fail with COMPACTED, and watches from before it run across it.`;

export function restoreCommand(terminal: Terminal): Command {
  const command = new Command('restore')
    .summary('create a new cluster from a backup')
    .description(
      'Creates the data directory of one node of a new cluster, with the keys, history and settings of the backup. Verifies the whole file before it writes anything. Keyspaces other than default follow when the cluster runs: kvorum keyspace restore.',
    )
    .argument('<file>', 'the backup file, or a snapshot of etcd 3.4 to 3.7')
    .option('--config <path>', 'YAML file with options (or KVORUM_CONFIG)')
    .addOption(bumpOption())
    .option('--skip-hash-check', "accept a copy of etcd's member/snap/db, which has no hash")
    .option('--json', 'print JSON');
  addSettingFlags(command, restoreSettings);
  const listed = command.options.length;
  addSettingFlags(
    command,
    settingNames.filter((name) => !restoreSettings.includes(name)),
  );
  for (const option of command.options.slice(listed)) option.hideHelp();
  return command
    .addHelpText('after', EXAMPLES)
    .action((file: string, flags: RestoreFlags) => restore(terminal, file, flags));
}

async function restore(terminal: Terminal, file: string, flags: RestoreFlags): Promise<void> {
  const isJson = flags.json === true;
  const { settings, warnings } = await requireConfig({ flags, env: terminal.env, path: flags.config });
  if (!isJson) for (const warning of warnings) printLine(terminal.stderr, `warning: ${warning}`);
  const bytes = await backupBytes(file);
  const [isEtcd, skipHashCheck] = [isEtcdSnapshot(file), flags.skipHashCheck === true];
  if (skipHashCheck && !isEtcd) throw usageError(`--skip-hash-check is only for files of etcd, and ${file} is none`);
  if (skipHashCheck && !isJson) printLine(terminal.stderr, `warning: ${UNCHECKED}`);
  const shown: Progress[] = [];
  const startProgress = (label: string): Progress => {
    const progress = showProgress(terminal, { label, total: bytes, show: showBytes, isJson });
    shown.push(progress);
    return progress;
  };
  const read = () => readBackupFile(file, startProgress(shown.length === 0 ? 'verifying' : 'restoring'));
  const { restoreBackup } = await import('@kvorum/server');
  const options = { ...toNodeOptions(settings.node), bumpRevision: flags.bumpRevision };
  const restoring = isEtcd
    ? restoreEtcdFile({ file, skipHashCheck }, options, startProgress)
    : restoreBackup(read, options);
  const restored = await restoring.catch((error: unknown) => {
    for (const progress of shown) progress.stop();
    throw explainBackupFailure(error, file, 'Nothing was restored. Use another copy of the backup.');
  });
  // The second reading ends with the keyspace `default`.
  if (restored.keyspaces.length + restored.missing.length > 1) shown.at(-1)?.finish();
  if (isJson) {
    printJson(terminal.stdout, { file, bytes, ...restored, ...(skipHashCheck && { warning: UNCHECKED }) });
    return;
  }
  printLines(terminal.stdout, reportRestore(restored, { file, settings, flags, commandName: terminal.commandName }));
}

export function bumpOption(): Option {
  return new Option(
    '--bump-revision <n>',
    'skip this many revisions, so that fencing tokens do not go back; 0 keeps the revision (default: up to a revision that grows with the clock)',
  ).argParser(bumpFrom(0));
}

export function bumpFrom(min: number): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= RAISE_BY_MAX) return Number(text);
    throw new InvalidArgumentError(`allowed: ${min} to ${RAISE_BY_MAX}`);
  };
}
