/** Finds the shards of a keyspace in backup files, and sends them to a node. */
import type { BackedUpKeyspace, BackedUpShard, BackupContent } from '@kvorum/server';
import { type LoadedKeyspace, uploadKeyspace } from '../client/keyspaces.js';
import { CommandError } from '../command-error.js';
import { showBytes, showProgress } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { backupBytes, readBackupFile, verifyBackupFile } from './backup-file.js';

export interface CheckedBackup extends BackupContent {
  readonly file: string;
}

export interface FoundKeyspace
  extends Pick<BackedUpKeyspace, 'name' | 'replicas' | 'isSharded' | 'quota' | 'missingSlots'> {
  readonly shards: readonly (BackedUpShard & { readonly file: string })[];
}

/** Reads the whole file. */
export async function checkBackup(terminal: Terminal, file: string, isJson: boolean): Promise<CheckedBackup> {
  return { ...(await verifyBackupFile(terminal, file, await backupBytes(file), isJson)), file };
}

/** With the newest copy of each shard. Undefined if no file has any. */
export function findKeyspace(backups: readonly CheckedBackup[], name: string): FoundKeyspace | undefined {
  const all = backups.flatMap(({ file, keyspaces }) =>
    keyspaces.flatMap((one) => (one.name === name ? { ...one, file } : [])),
  );
  const [first] = all;
  if (first === undefined) return undefined;
  const other = all.find((one) => layoutOf(one) !== layoutOf(first));
  if (other !== undefined)
    throw new CommandError('failed', `the keyspace ${name} has other shards in ${other.file} than in ${first.file}`, {
      code: 'INVALID_ARGUMENT',
      hint: 'They are different keyspaces of the same name. Restore it from one of the files.',
    });
  const best = new Map<number, FoundKeyspace['shards'][number]>();
  for (const { file, shards } of all)
    for (const shard of shards) {
      const known = best.get(shard.slots[0]);
      if (known === undefined || isNewer(shard, known)) best.set(shard.slots[0], { ...shard, file });
    }
  const { replicas, isSharded, quota } = first;
  const shards = [...best.values()].sort((a, b) => a.slots[0] - b.slots[0]);
  return {
    name,
    replicas,
    isSharded,
    quota,
    shards,
    missingSlots: first.missingSlots.filter(({ slots }) => !best.has(slots[0])),
  };
}

/** Sends a backup that has only this keyspace. */
export function sendKeyspace(
  terminal: Terminal,
  flags: Parameters<typeof uploadKeyspace>[1] & { readonly json?: boolean },
  keyspace: FoundKeyspace,
): Promise<LoadedKeyspace> {
  const { name, shards, missingSlots } = keyspace;
  const total = shards.reduce((sum, { bytes }) => sum + bytes, 0);
  const progress = showProgress(terminal, {
    label: `sending ${name}`,
    total,
    show: showBytes,
    isJson: flags.json === true,
  });
  async function* backup(): AsyncGenerator<Uint8Array> {
    const { manifestRecord, missingRecord } = await import(
      '@kvorum/server/internal/storage/snapshots/backup-format.js'
    );
    yield manifestRecord([keyspace]);
    let sent = 0;
    for (const part of [...shards, ...missingSlots].sort((a, b) => a.slots[0] - b.slots[0])) {
      if ('problem' in part) yield missingRecord({ ...keyspace, problem: part.problem }, part.slots);
      else {
        const ofPart = { ...progress, update: (done: number) => progress.update(sent + done), finish: () => undefined };
        yield* readBackupFile(part.file, ofPart, { start: part.offset, end: part.offset + part.bytes - 1 });
        sent += part.bytes;
      }
    }
    progress.finish();
  }
  return uploadKeyspace(terminal, flags, name, backup).finally(() => progress.stop());
}

function layoutOf({ isSharded, shards, missingSlots }: BackedUpKeyspace): string {
  return `${isSharded} ${[...shards, ...missingSlots].map(({ slots }) => slots[0]).sort((a, b) => a - b)}`;
}

/** Logs of different histories cannot be compared, so there the earlier file counts. */
function isNewer(a: BackedUpShard, b: BackedUpShard): boolean {
  return (
    a.historyId === b.historyId && (a.lastTerm === b.lastTerm ? a.lastIndex > b.lastIndex : a.lastTerm > b.lastTerm)
  );
}
