/** Writes keyspaces from the directories of stopped nodes to a backup file. Changes nothing in those directories. */
import type { FlushBatch } from '@kvorum/core/kv/flush-batch.js';
import { keyTimeOf } from '@kvorum/core/kv/meta.js';
import { revisionKeyMain, revisionKeySub } from '@kvorum/core/kv/revision.js';
import { areSameSlots } from '../storage/slot-ranges.js';
import { manifestRecord, missingRecord, shardRecord } from '../storage/snapshots/backup-format.js';
import { type BackupContent, verifyBackup } from '../storage/snapshots/verify-backup.js';
import type { Disk } from '../env/disk.js';
import { StoreError, type StoreSnapshot } from '../storage/revision-store.js';
import { encodeSnapshot } from '../storage/snapshots/snapshot-encoder.js';
import type { KeyspacePlan } from './keyspace-plan.js';
import { type OfflineDeps, StoppedNode } from './stopped-node.js';
import { dropDamagedValues, replayInMemory } from './damaged-values.js';

const READ_BYTES = 256 * 1024;

/** Creates `file`, whose content is durable when it resolves; remove it if this rejects. */
export async function saveKeyspaces(
  deps: OfflineDeps,
  keyspaces: readonly KeyspacePlan[],
  file: string,
): Promise<void> {
  const target = await deps.env.disk.open(file, 'create');
  try {
    let position = 0;
    for await (const chunk of chunksOf(deps, keyspaces)) {
      await target.write(position, chunk);
      position += chunk.length;
    }
    await target.truncate(position);
    await target.sync();
  } finally {
    await target.close();
  }
}

/** Checks every byte of the file. */
export async function readSaved(disk: Disk, file: string): Promise<BackupContent> {
  const source = await disk.open(file, 'read');
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let position = 0; ; position += READ_BYTES) {
      const chunk = new Uint8Array(READ_BYTES);
      const count = await source.read(position, chunk);
      if (count === 0) return;
      yield chunk.subarray(0, count);
    }
  }
  try {
    return await verifyBackup(chunks());
  } finally {
    await source.close();
  }
}

async function* chunksOf(deps: OfflineDeps, keyspaces: readonly KeyspacePlan[]): AsyncGenerator<Uint8Array> {
  const { clock } = deps.env;
  const nodes = new Map<string, StoppedNode>();
  yield manifestRecord(keyspaces);
  for (const keyspace of keyspaces) {
    if (keyspace.copy === undefined) {
      yield missingRecord(keyspace, keyspace.slots);
      continue;
    }
    const { path, shard, slots = keyspace.slots } = keyspace.copy;
    const node = nodes.get(path) ?? (await StoppedNode.open(deps, path));
    nodes.set(path, node);
    const left = await node.openShard(shard);
    if (left === undefined) throw new StoreError('STORE_DAMAGED', `${path} has no data of shard ${shard}`);
    try {
      const replayed = await replayInMemory(clock, left, shard);
      const { machine } = replayed;
      machine.unseal();
      dropDamagedValues(clock, replayed);
      // Without a reading of the clock, the time since the stop is unknown, and does not count.
      const { wallMs, keyTimeMs } = left.clockReading ?? { wallMs: clock.wallMs(), keyTimeMs: keyTimeOf(machine.meta) };
      const details = {
        wallClockMs: Math.max(0, Math.floor(wallMs + keyTimeOf(machine.meta) - keyTimeMs)),
        settings: {},
      };
      yield shardRecord(keyspace.name, shard, keyspace.slots, !areSameSlots(slots, keyspace.slots));
      const snapshot = withBatch(machine.takeFlushBatch(), left.store.openSnapshot());
      yield* encodeSnapshot(clock, snapshot, shard, { details });
    } finally {
      await left.close();
    }
  }
}

interface Change {
  readonly main: number;
  readonly sub: number;
  /** Undefined: the row is deleted. */
  readonly record: Uint8Array | undefined;
}

/** The store as it would be after `batch`. */
function withBatch(batch: FlushBatch, stored: StoreSnapshot): StoreSnapshot {
  const byKey = new Map<string, Change>();
  for (const { key, record } of [...batch.records(), ...batch.deletes.map((key) => ({ key, record: undefined }))])
    byKey.set(key.join(), { main: revisionKeyMain(key), sub: revisionKeySub(key), record });
  const order = (a: Omit<Change, 'record'>, b: Omit<Change, 'record'>): number => a.main - b.main || a.sub - b.sub;
  const changes = [...byKey.values()].sort(order);
  const firstFrom = (main: number, sub: number): number => {
    let low = 0;
    for (let high = changes.length; low < high;) {
      const middle = (low + high) >>> 1;
      const change = changes[middle];
      if (change !== undefined && order(change, { main, sub }) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  return {
    meta: batch.meta,
    close: () => stored.close(),
    scan(fromMain, fromSub, visit) {
      let goesOn = true;
      let at = firstFrom(fromMain, fromSub);
      /** Visits the changes up to this row, and returns whether one of them replaces it. */
      const visitChanges = (main: number, sub: number): boolean => {
        for (let next = changes[at]; goesOn && next !== undefined; next = changes[at]) {
          const position = order(next, { main, sub });
          if (position > 0) break;
          at += 1;
          if (next.record !== undefined) goesOn = visit(next.main, next.sub, next.record);
          if (position === 0) return true;
        }
        return false;
      };
      stored.scan(fromMain, fromSub, (main, sub, record) => {
        if (!visitChanges(main, sub) && goesOn) goesOn = visit(main, sub, record);
        return goesOn;
      });
      visitChanges(Number.POSITIVE_INFINITY, 0);
    },
  };
}
