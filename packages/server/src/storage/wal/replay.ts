/** Applies the records of a log, in order, to what it knows about each shard. */
import type { Entry } from '@kvorum/core/raft/entry.js';
import * as payload from './payload.js';
import { RECORD_HEADER_BYTES, RECORD_TYPE, type WalRecord } from './record.js';
import { ShardLog } from './shard-log.js';
import type { LoadedShard, RecoveredShard, ShardId } from './wal.js';
import { missingEntries } from './wal-errors.js';

interface ReplayedShard {
  readonly log: ShardLog;
  /** Indexes; may have those of entries that were truncated or compacted since. */
  readonly confChanges: Set<number>;
  /** By index, if entries are kept; may have such entries, too. */
  readonly entries: Map<number, Entry>;
}

/** Used once: apply every record in order, then check, then get the result. */
export class Replay {
  readonly #shards = new Map<ShardId, ReplayedShard>();
  readonly #keepsEntries: boolean;

  /** @param keepsEntries for {@link loaded}; it takes as much memory as the log has entries */
  constructor(keepsEntries: boolean) {
    this.#keepsEntries = keepsEntries;
  }

  /** Applies one record; returns the problem, or undefined. */
  apply(record: WalRecord): string | undefined {
    switch (record.type) {
      case RECORD_TYPE.tableHead:
      case RECORD_TYPE.opened:
        return undefined;
      case RECORD_TYPE.entry:
      case RECORD_TYPE.copied:
        return this.#applyEntry(record);
      default:
        return this.#applyState(record, this.#shard(record.shard).log);
    }
  }

  /** The problem of the whole log, or undefined: missing entries in the middle, or below a known commit index. */
  check(): string | undefined {
    for (const [shard, { log }] of this.#shards) {
      const hole = log.places.findHole();
      if (hole !== undefined) return `in shard ${shard}, ${missingEntries(hole, hole)}`;
      if (log.hardState.commit > log.lastIndex) {
        return `in shard ${shard}, ${missingEntries(log.lastIndex + 1, log.hardState.commit)}: the end of the log is lost`;
      }
    }
    return undefined;
  }

  /** The state to continue from. */
  logs(): Map<ShardId, ShardLog> {
    return new Map([...this.#shards].map(([shard, { log }]) => [shard, log]));
  }

  /** The result for the owner of the log. */
  recovered(): Map<ShardId, RecoveredShard> {
    const all = new Map<ShardId, RecoveredShard>();
    for (const [shard, { log, confChanges }] of this.#shards) {
      const { hardState, logStart, confState, isRemoved, places } = log;
      const terms = new Float64Array(places.count);
      const dataBytes = new Uint32Array(places.count);
      for (let at = 0; at < places.count; at++) {
        terms[at] = places.term(places.first + at);
        dataBytes[at] = places.size(places.first + at) - RECORD_HEADER_BYTES - payload.ENTRY_FIXED_BYTES;
      }
      const live = [...confChanges].filter((index) => index >= places.first && index <= places.last);
      live.sort((a, b) => a - b);
      all.set(shard, { hardState, logStart, confState, isRemoved, terms, dataBytes, confChanges: live });
    }
    return all;
  }

  /** The result with the entries that were kept. */
  loaded(): Map<ShardId, LoadedShard> {
    const all = new Map<ShardId, LoadedShard>();
    for (const [shard, { log, entries }] of this.#shards) {
      const live: Entry[] = [];
      for (let index = log.places.first; index <= log.lastIndex; index++) {
        const entry = entries.get(index);
        if (entry !== undefined) live.push(entry);
      }
      const { hardState, logStart, confState, isRemoved } = log;
      all.set(shard, { hardState, logStart, confState, isRemoved, entries: live });
    }
    return all;
  }

  #applyEntry(record: WalRecord): string | undefined {
    const { log, confChanges, entries } = this.#shard(record.shard);
    const entry = payload.readEntryHead(record.payload);
    if (entry === undefined) return 'cannot decode an entry';
    const place = { segment: record.segment, offset: record.offset, bytes: record.end - record.offset };
    const truncates = record.type === RECORD_TYPE.entry;
    const isPlaced = truncates ? log.addEntry(entry, place) : log.addCopied(entry, place);
    if (!isPlaced)
      return `entries of shard ${record.shard} are missing or out of order: ${entry.index} comes after ${log.lastIndex}`;
    if (entry.type === 'normal') confChanges.delete(entry.index);
    else confChanges.add(entry.index);
    const kept = this.#keepsEntries ? payload.readEntry(record.payload) : undefined;
    if (kept !== undefined) entries.set(kept.index, kept);
    return undefined;
  }

  #applyState(record: WalRecord, log: ShardLog): string | undefined {
    switch (record.type) {
      case RECORD_TYPE.hardState:
        return decode(payload.readHardState(record.payload), (hardState) => {
          log.hardState = hardState;
        });
      case RECORD_TYPE.snapshot:
        return decode(payload.readSnapshot(record.payload), (mark) => {
          log.install(mark);
          this.#shard(record.shard).entries.clear();
        });
      case RECORD_TYPE.logStart:
        return decode(payload.readLogStart(record.payload), (mark) => this.#compact(record.shard, mark));
      case RECORD_TYPE.removed:
        return decode(payload.readTombstone(record.payload), (tombstone) => {
          log.remove(tombstone);
          this.#shard(record.shard).entries.clear();
        });
      case RECORD_TYPE.tableShard:
        return decode(payload.readTable(record.payload), (line) => log.adopt(line));
      default:
        return `unknown record type ${record.type}`;
    }
  }

  #compact(shard: ShardId, mark: payload.LogStartMark): void {
    const { log, entries } = this.#shard(shard);
    const last = entries.size === 0 ? 0 : Math.min(mark.index, log.lastIndex);
    for (let index = log.places.first; index <= last; index++) entries.delete(index);
    log.compact(mark);
  }

  #shard(shard: ShardId): ReplayedShard {
    let found = this.#shards.get(shard);
    if (found === undefined) {
      found = { log: new ShardLog(), confChanges: new Set(), entries: new Map() };
      this.#shards.set(shard, found);
    }
    return found;
  }
}

function decode<T>(value: T | undefined, use: (value: T) => void): string | undefined {
  if (value === undefined) return 'cannot decode a record';
  use(value);
  return undefined;
}
