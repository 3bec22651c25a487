/** `kvorum keyspace restore`: loads keyspaces from a backup into a running cluster. */
import type { BackedUpKeyspace, BackupContent } from '@kvorum/server';
import { counted, listed } from '@kvorum/server/internal/cluster/health/words.js';
import { shellWord } from '@kvorum/server/options/shell-word.js';
import { Command } from 'commander';
import { backupBytes, readBackupFile, verifyBackupFile } from '../backup/backup-file.js';
import { OpeningKeyspaces } from '../backup/opening-keyspaces.js';
import { fetchKeyspaces, uploadKeyspace } from '../client/keyspaces.js';
import { CommandError, usageError } from '../command-error.js';
import { printJson, printLine } from '../output.js';
import { showBytes, showProgress } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';
import { bumpOption } from './restore.js';

interface RestoreFlags extends ClientFlags {
  readonly bumpRevision?: number;
}

/** Keyspaces that may be waiting for their other replicas. Until then they take room on the node that got them. */
const OPENING_MAX = 8;

const EXAMPLES = `
Examples:
  kvorum keyspace restore kvorum.backup
  kvorum keyspace restore kvorum.backup sessions

If the command is interrupted, type it again.`;

export function keyspaceRestoreCommand(terminal: Terminal): Command {
  const command = new Command('restore')
    .summary('load keyspaces from a backup')
    .description(
      'Loads keyspaces from a backup into the running cluster, and waits until they serve. Never overwrites a keyspace.',
    )
    .argument('<file>', 'the backup file')
    .argument('[name]', 'one keyspace, which must be restoring or not exist (default: all that are restoring)')
    .addOption(bumpOption());
  return addClientFlags(command, 'give up if a loaded keyspace has no leader for this time (default: 30s)')
    .addHelpText('after', EXAMPLES)
    .action((file: string, name: string | undefined, flags: RestoreFlags) => restore(terminal, file, name, flags));
}

async function restore(terminal: Terminal, file: string, name: string | undefined, flags: RestoreFlags): Promise<void> {
  const isJson = flags.json === true;
  const { manifestRecord } = await import('@kvorum/server/internal/storage/backup-format.js');
  const content = await verifyBackupFile(terminal, file, await backupBytes(file), isJson);
  const states = new Map((await fetchKeyspaces(terminal, flags)).shown.keyspaces.map((one) => [one.name, one.state]));
  const chosen =
    name === undefined
      ? content.keyspaces.filter((one) => states.get(one.name) === 'restoring')
      : [named(content, file, name)];
  const restored: object[] = [];
  const say = (line: string): void => {
    if (!isJson) printLine(terminal.stdout, line);
  };
  const opening = new OpeningKeyspaces(terminal, flags);
  for (const keyspace of chosen) {
    await opening.waitUntilAtMost(OPENING_MAX - 1);
    const { offset, bytes, records } = keyspace;
    const progress = showProgress(terminal, {
      label: `sending ${keyspace.name}`,
      total: bytes,
      show: showBytes,
      isJson,
    });
    async function* backup(): AsyncGenerator<Uint8Array> {
      yield manifestRecord([keyspace]);
      yield* readBackupFile(file, progress, { start: offset, end: offset + bytes - 1 });
    }
    const loaded = await uploadKeyspace(terminal, flags, keyspace.name, backup).finally(() => progress.stop());
    opening.add(loaded, (nodes) => {
      restored.push({ ...loaded, records, replicas: nodes });
      const where = `${nodes.length === 1 ? 'node' : 'nodes'} ${listed(nodes.map(String), 'and')}`;
      say(
        `ok, restored ${loaded.name} on ${where}: ${counted(records, 'record')}, revision ${loaded.revision}, now ${loaded.bumpedRevision}`,
      );
    });
  }
  await opening.waitUntilAtMost(0);

  const isChosen = (one: string): boolean => chosen.some((keyspace) => keyspace.name === one);
  const waiting = [...states].flatMap(([one, state]) => (state === 'restoring' && !isChosen(one) ? one : []));
  const absent = content.keyspaces.flatMap((one) => (states.has(one.name) || isChosen(one.name) ? [] : one.name));
  if (name === undefined) {
    const notes = [
      ...absent.map(
        (one) =>
          `The cluster has no keyspace ${one}. To create it from this backup, add its name: ${terminal.commandName} keyspace restore ${shellWord(file)} ${one}`,
      ),
      ...waiting.map(
        (one) =>
          `The keyspace ${one} still waits for its data, which this backup lacks. Restore it from another one, or give it up: ${terminal.commandName} keyspace drop ${one}`,
      ),
    ];
    if (chosen.length === 0 && notes.length > 0)
      throw new CommandError('failed', 'nothing was restored', { code: 'KEYSPACE_NOT_FOUND', hint: notes.join('\n') });
    if (chosen.length === 0) say('ok, nothing to restore: the cluster has every keyspace of this backup');
    for (const note of notes) say(note);
  }
  if (isJson) printJson(terminal.stdout, { file, restored, stillRestoring: waiting });
}

function named({ keyspaces, missing }: BackupContent, file: string, name: string): BackedUpKeyspace {
  if (name === 'default')
    throw usageError(
      'the keyspace default is restored offline, into a new cluster',
      `Use: kvorum restore ${shellWord(file)}`,
    );
  const found = keyspaces.find((one) => one.name === name);
  if (found !== undefined) return found;
  const why = missing.some((one) => one.name === name) ? ', because it was not available during the backup' : '';
  throw new CommandError('failed', `${file} has no keyspace ${JSON.stringify(name)}${why}`, {
    code: 'KEYSPACE_NOT_FOUND',
    hint: `Its keyspaces: ${keyspaces.map((one) => one.name).join(', ')}`,
  });
}
