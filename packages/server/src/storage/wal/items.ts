/**
 * Items that wait to be written: their size, and their conversion to records and in-memory state. Both happen together,
 * so memory always equals the result of a replay.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { BatchEncoder } from './batch-encoder.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { HardState } from '@kvorum/core/raft/types.js';
import * as payload from './payload.js';
import { RECORD_TYPE, recordBytes } from './record.js';
import { ShardLog } from './shard-log.js';
import type { ShardAppend, ShardId, SnapshotMark, Tombstone } from './wal.js';

/** Something that is written atomically, within one batch. */
export type Item =
  | { readonly kind: 'append'; readonly updates: readonly ShardAppend[] }
  | { readonly kind: 'compact'; readonly shard: ShardId; readonly mark: payload.LogStartMark }
  | { readonly kind: 'remove'; readonly shard: ShardId; readonly tombstone: Tombstone }
  | { readonly kind: 'copy'; readonly shard: ShardId; readonly segment: number; readonly entries: readonly Entry[] }
  | { readonly kind: 'opened' };

/** The shards of a log. */
export type ShardLogs = Map<ShardId, ShardLog>;

const entryRecordBytes = (entry: Entry) => recordBytes(payload.entryPayloadBytes(entry));

/** Upper limit of the item's size in the log. */
export function itemBytes(item: Item): number {
  switch (item.kind) {
    case 'append':
      return item.updates.reduce((sum, update) => sum + appendBytes(update), 0);
    case 'compact':
      return recordBytes(payload.logStartPayloadBytes(item.mark));
    case 'remove':
      return recordBytes(payload.TOMBSTONE_BYTES);
    case 'opened':
      return recordBytes(payload.U64_BYTES);
    case 'copy':
      // If none of the entries is still live, an `opened` record is written instead.
      return item.entries.reduce((sum, entry) => sum + entryRecordBytes(entry), recordBytes(payload.U64_BYTES));
  }
}

function appendBytes(update: ShardAppend): number {
  let bytes = update.hardState === undefined ? 0 : recordBytes(payload.HARD_STATE_BYTES);
  if (update.snapshot !== undefined) bytes += recordBytes(payload.snapshotPayloadBytes(update.snapshot));
  for (const entry of update.entries) bytes += entryRecordBytes(entry);
  return bytes;
}

/** Size of a segment table. */
export function tableBytes(logs: ShardLogs): number {
  let bytes = recordBytes(payload.TABLE_HEAD_BYTES);
  for (const log of logs.values()) bytes += recordBytes(payload.tablePayloadBytes(log.toTable()));
  return bytes;
}

/** Writes the segment table: the first records of every segment. */
export function encodeTable(encoder: BatchEncoder, logs: ShardLogs): void {
  const headAt = encoder.add(RECORD_TYPE.tableHead, 0, payload.TABLE_HEAD_BYTES);
  payload.writeCount(encoder.memory, headAt, logs.size);
  for (const [shard, log] of logs) {
    const line = log.toTable();
    const at = encoder.add(RECORD_TYPE.tableShard, shard, payload.tablePayloadBytes(line));
    payload.writeTable(encoder.memory, at, line);
  }
}

/** Writes the item's records, and applies them in memory. */
export function encodeItem(encoder: BatchEncoder, logs: ShardLogs, item: Item): void {
  switch (item.kind) {
    case 'append':
      for (const update of item.updates) encodeAppend(encoder, shardLog(logs, update.shard), update);
      return;
    case 'compact': {
      const at = encoder.add(RECORD_TYPE.logStart, item.shard, payload.logStartPayloadBytes(item.mark));
      payload.writeLogStart(encoder.memory, at, item.mark);
      return shardLog(logs, item.shard).compact(item.mark);
    }
    case 'remove': {
      const at = encoder.add(RECORD_TYPE.removed, item.shard, payload.TOMBSTONE_BYTES);
      payload.writeTombstone(encoder.memory, at, item.tombstone);
      return shardLog(logs, item.shard).remove(item.tombstone);
    }
    case 'copy': {
      // The shard may have been forgotten while its entries were read.
      const log = logs.get(item.shard);
      return log && encodeCopy(encoder, log, item.shard, item.segment, item.entries);
    }
    case 'opened': {
      const at = encoder.add(RECORD_TYPE.opened, 0, payload.U64_BYTES);
      return payload.writeNumber(encoder.memory, at, encoder.place.batch);
    }
  }
}

function encodeAppend(encoder: BatchEncoder, log: ShardLog, update: ShardAppend): void {
  if (update.snapshot !== undefined) encodeSnapshot(encoder, log, update.shard, update.snapshot);
  assert(!log.isRemoved, 'an append to a removed shard');
  for (const entry of update.entries) {
    assert(entry.index > log.logStart.index && entry.index <= log.lastIndex + 1, 'an entry that leaves a gap');
    encodeEntry(encoder, RECORD_TYPE.entry, update.shard, entry);
    log.addEntry(entry, encoder.lastPlace());
  }
  if (update.hardState !== undefined) encodeHardState(encoder, log, update.shard, update.hardState);
}

function encodeSnapshot(encoder: BatchEncoder, log: ShardLog, shard: ShardId, mark: SnapshotMark): void {
  const at = encoder.add(RECORD_TYPE.snapshot, shard, payload.snapshotPayloadBytes(mark));
  payload.writeSnapshot(encoder.memory, at, mark);
  log.install(mark);
}

function encodeHardState(encoder: BatchEncoder, log: ShardLog, shard: ShardId, hardState: HardState): void {
  assert(hardState.commit <= log.lastIndex, 'a commit index behind the end of the log');
  const at = encoder.add(RECORD_TYPE.hardState, shard, payload.HARD_STATE_BYTES);
  payload.writeHardState(encoder.memory, at, hardState);
  log.hardState = hardState;
}

/** Leaves out entries that were truncated, replaced or compacted since they were read. */
function encodeCopy(
  encoder: BatchEncoder,
  log: ShardLog,
  shard: ShardId,
  segment: number,
  entries: readonly Entry[],
): void {
  for (const entry of entries) {
    const isLive = entry.index >= log.places.first && entry.index <= log.lastIndex;
    if (!isLive || log.places.segment(entry.index) !== segment) continue;
    encodeEntry(encoder, RECORD_TYPE.copied, shard, entry);
    log.addCopied(entry, encoder.lastPlace());
  }
}

function encodeEntry(encoder: BatchEncoder, type: 4 | 5, shard: ShardId, entry: Entry): void {
  const at = encoder.add(type, shard, payload.entryPayloadBytes(entry));
  payload.writeEntry(encoder.memory, at, entry);
}

function shardLog(logs: ShardLogs, shard: ShardId): ShardLog {
  let log = logs.get(shard);
  if (log === undefined) {
    log = new ShardLog();
    logs.set(shard, log);
  }
  return log;
}

/** Whether the update only raises commit indexes, which can be lost, because they are determined again. */
export function isCommitOnly(logs: ShardLogs, updates: readonly ShardAppend[]): boolean {
  return updates.every(({ shard, snapshot, entries, hardState }) => {
    if (snapshot !== undefined || entries.length > 0) return false;
    const known = logs.get(shard)?.hardState;
    return hardState === undefined || (known?.term === hardState.term && known.vote === hardState.vote);
  });
}
