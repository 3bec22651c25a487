/** Finds the shards of a keyspace in backup files, and sends them to a node. */
import type { BackedUpKeyspace, BackedUpShard, BackupContent } from '@kvorum/server';
import { areSameSlots, containsSlots, narrowestRanges } from '@kvorum/server/internal/storage/slot-ranges.js';
import type { KeyspaceSettings } from '@kvorum/server/internal/storage/snapshots/backup-format.js';
import { type LoadedKeyspace, uploadKeyspace } from '../client/keyspaces.js';
import { CommandError } from '../command-error.js';
import { showBytes, showProgress } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { backupBytes, readBackupFile, verifyBackupFile } from './backup-file.js';

export interface CheckedBackup extends BackupContent {
  readonly file: string;
}

export interface FoundKeyspace extends KeyspaceSettings, Pick<BackedUpKeyspace, 'missingSlots'> {
  /** `isWider`: in its file it has more than these slots. */
  readonly shards: readonly (BackedUpShard & { readonly file: string; readonly isWider: boolean })[];
}

/** Reads the whole file. */
export async function checkBackup(terminal: Terminal, file: string, isJson: boolean): Promise<CheckedBackup> {
  return { ...(await verifyBackupFile(terminal, file, await backupBytes(file), isJson)), file };
}

/** With the newest copy of each slot. Undefined if no file has any. */
export function findKeyspace(backups: readonly CheckedBackup[], name: string): FoundKeyspace | undefined {
  const all = backups.flatMap(({ file, keyspaces }) =>
    keyspaces.flatMap((one) => (one.name === name ? { ...one, file } : [])),
  );
  const [first] = all;
  if (first === undefined) return undefined;
  // Within one history, shards can have split between two backups.
  const other = all.find(
    (one) => one.shards[0]?.historyId !== first.shards[0]?.historyId && layoutOf(one) !== layoutOf(first),
  );
  if (other !== undefined)
    throw new CommandError('failed', `the keyspace ${name} has other shards in ${other.file} than in ${first.file}`, {
      code: 'INVALID_ARGUMENT',
      hint: 'They are different keyspaces of the same name. Restore it from one of the files.',
    });
  const copies = all.flatMap(({ file, shards }) => shards.map((shard) => ({ ...shard, file })));
  const gaps = all.flatMap(({ missingSlots }) => missingSlots);
  const ranges = narrowestRanges([...copies, ...gaps].map(({ slots }) => slots));
  const shards = ranges.flatMap((slots) => {
    const [one, ...more] = copies.filter((copy) => containsSlots(copy.slots, slots));
    const best = one && more.reduce((known, copy) => (isNewer(copy, known) ? copy : known), one);
    return best === undefined ? [] : { ...best, slots, isWider: !areSameSlots(best.slots, slots) };
  });
  const missingSlots = ranges
    .filter((slots) => !shards.some((shard) => shard.slots === slots))
    .map((slots) => ({ slots, problem: gaps.find((gap) => containsSlots(gap.slots, slots))?.problem ?? '' }));
  return { ...first, shards, missingSlots };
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
    const { manifestRecord, missingRecord, shardRecord } = await import(
      '@kvorum/server/internal/storage/snapshots/backup-format.js'
    );
    const parts = [...shards, ...missingSlots].sort((a, b) => a.slots[0] - b.slots[0]);
    // The parts around one shard are only gaps of any width, which nodes without splits take, too.
    yield manifestRecord(flags.shard === undefined ? parts.map(({ slots }) => ({ ...keyspace, slots })) : [keyspace]);
    let sent = 0;
    for (const part of parts) {
      if ('problem' in part) yield missingRecord({ ...keyspace, problem: part.problem }, part.slots);
      else {
        const ofPart = { ...progress, update: (done: number) => progress.update(sent + done), finish: () => undefined };
        if (part.isWider) yield shardRecord(name, part.shard, part.slots, true);
        const start = part.isWider ? part.dataOffset : part.offset;
        yield* readBackupFile(part.file, ofPart, { start, end: part.offset + part.bytes - 1 });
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
  // A child has a higher id than its parent, and a log of its own.
  return a.historyId === b.historyId && (a.shard - b.shard || a.lastTerm - b.lastTerm || a.lastIndex - b.lastIndex) > 0;
}
