/** `kvorum keyspace restore`: loads keyspaces from a backup into a running cluster. */
import { counted, listed } from '@kvorum/server/internal/cluster/health/words.js';
import { slotsText } from '@kvorum/server/internal/storage/slot-ranges.js';
import { shellWord } from '@kvorum/server/options/shell-word.js';
import { Command } from 'commander';
import { MISSING_SLOTS_ADVICE, missingSlotsLine } from '../backup/backup-report.js';
import {
  type CheckedBackup,
  checkBackup,
  type FoundKeyspace,
  findKeyspace,
  sendKeyspace,
} from '../backup/backup-parts.js';
import { OpeningKeyspaces } from '../backup/opening-keyspaces.js';
import { fetchKeyspaces } from '../client/keyspaces.js';
import { askRights, seenSwitch } from '../client/rights.js';
import { CommandError, usageError } from '../command-error.js';
import { printJson, printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';
import { bumpOption } from './restore.js';

interface RestoreFlags extends ClientFlags {
  readonly bumpRevision?: number;
  readonly with?: readonly string[];
  readonly allowMissing?: boolean;
}

/** Keyspaces that may be waiting for their other replicas. Until then they take room on the node that got them. */
const OPENING_MAX = 8;

const EXAMPLES = `
Examples:
  kvorum keyspace restore kvorum.backup
  kvorum keyspace restore kvorum.backup sessions
  kvorum keyspace restore recovered.backup --with node5.backup --with node6.backup

A keyspace opens when each of its shards is on as many nodes as it should be, or
on all that there are. If the command is interrupted, type it again. To replace
a keyspace, or to give up one that is restoring, drop it.

If the files of --with have different histories of a keyspace, later files only
fill gaps. With --allow-missing, fencing tokens of the empty slots may go back.`;

export function keyspaceRestoreCommand(terminal: Terminal): Command {
  const command = new Command('restore')
    .summary('load keyspaces from a backup')
    .description(
      'Loads keyspaces from a backup into the running cluster, and waits until they serve. Never overwrites a keyspace.',
    )
    .argument('<file>', 'the backup file')
    .argument('[name]', 'one keyspace, which must be restoring or not exist (default: all that are restoring)')
    .option(
      '--with <file>',
      'another backup of the same cluster: each shard comes from the file with its newest copy; repeatable',
      (file: string, before: readonly string[] | undefined) => [...(before ?? []), file],
    )
    .option('--allow-missing', 'restore a sharded keyspace although slots are missing; they begin empty')
    .addOption(bumpOption());
  return addClientFlags(command, 'give up if a loaded keyspace has no leader for this time (default: 30s)')
    .addHelpText('after', EXAMPLES)
    .action((file: string, name: string | undefined, flags: RestoreFlags) => restore(terminal, file, name, flags));
}

async function restore(terminal: Terminal, file: string, name: string | undefined, flags: RestoreFlags): Promise<void> {
  const isJson = flags.json === true;
  const backups: CheckedBackup[] = [];
  for (const one of [file, ...(flags.with ?? [])]) backups.push(await checkBackup(terminal, one, isJson));
  const found = [...new Set(backups.flatMap(({ keyspaces }) => keyspaces.map((one) => one.name)))].flatMap(
    (one) => findKeyspace(backups, one) ?? [],
  );
  const states = new Map((await fetchKeyspaces(terminal, flags)).shown.keyspaces.map((one) => [one.name, one.state]));
  const chosen =
    name === undefined
      ? found.filter((one) => states.get(one.name) === 'restoring')
      : [named(backups, found, file, name)];
  const partial = chosen.flatMap(missingSlotsLine);
  if (partial.length > 0 && flags.allowMissing !== true) {
    const hint = [...partial, MISSING_SLOTS_ADVICE].join('\n');
    throw new CommandError('failed', 'nothing was restored, because slots are missing', {
      code: 'SLOTS_MISSING',
      hint,
    });
  }
  if (chosen.length > 0 && backups.some(({ wasClosed }) => wasClosed)) await warnIfOpen(terminal, flags);
  const restored: object[] = [];
  const say = (line: string): void => {
    if (!isJson) printLine(terminal.stdout, line);
  };
  const opening = new OpeningKeyspaces(terminal, flags);
  for (const keyspace of chosen) {
    await opening.waitUntilAtMost(OPENING_MAX - 1);
    const { shards, missingSlots, isSharded } = keyspace;
    const records = shards.reduce((sum, shard) => sum + shard.records, 0);
    const loaded = await sendKeyspace(terminal, flags, keyspace);
    opening.add(loaded, (nodes) => {
      restored.push({ ...loaded, records, replicas: nodes, emptySlots: missingSlots.map(({ slots }) => slots) });
      const where = `${nodes.length === 1 ? 'node' : 'nodes'} ${listed(nodes.map(String), 'and')}`;
      const state =
        isSharded === true
          ? counted(shards.length + missingSlots.length, 'shard')
          : `revision ${loaded.revision}, now ${loaded.bumpedRevision}`;
      say(`ok, restored ${loaded.name} on ${where}: ${counted(records, 'record')}, ${state}`);
      for (const from of backups.length > 1 ? backups : []) {
        const slots = shards.flatMap((shard) => (shard.file === from.file ? [shard.slots] : []));
        if (slots.length > 0) say(`  from ${from.file}${isSharded === true ? `: ${slotsText(slots)}` : ''}`);
      }
      if (missingSlots.length > 0) say(`  empty: ${slotsText(missingSlots.map(({ slots }) => slots))}`);
    });
  }
  await opening.waitUntilAtMost(0);

  const isChosen = (one: string): boolean => chosen.some((keyspace) => keyspace.name === one);
  const waiting = [...states].flatMap(([one, state]) => (state === 'restoring' && !isChosen(one) ? one : []));
  const absent = found.flatMap((one) => (states.has(one.name) || isChosen(one.name) ? [] : one.name));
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

async function warnIfOpen(terminal: Terminal, flags: RestoreFlags): Promise<void> {
  if ((await askRights(terminal, flags, { method: 'GET', path: ['status'] }, seenSwitch)).shown.enabled) return;
  const problem = 'the backup is of a cluster with rights on, but here they are off, so everybody can use its keys';
  printLine(terminal.stderr, `warning: ${problem}. To turn them on: ${terminal.commandName} auth enable`);
}

function named(
  backups: readonly CheckedBackup[],
  keyspaces: readonly FoundKeyspace[],
  file: string,
  name: string,
): FoundKeyspace {
  const missing = backups.flatMap((backup) => backup.missing);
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
