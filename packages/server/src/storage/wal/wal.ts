/**
 * The interface of the write-ahead log: one per node, shared by all its shards.
 *
 * Appends become durable, and their callbacks run, in the order of the calls. One append is atomic: after a crash, all
 * of it exists or nothing. Appends that arrive during a sync become one batch with one sync.
 */
import type { Clock, Log } from '../../env/env.js';
import type { WalMetrics } from '../../env/node-metrics.js';
import type { Disk } from '../../env/disk.js';
import type { Failpoints } from '../../env/failpoints.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { HardState } from '@kvorum/core/raft/types.js';

/** The number of a shard on this node, an integer in [0, 2^32). */
export type ShardId = number;

/** A position in a shard's log. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** A state machine image that replaces the whole log of a shard. */
export interface SnapshotMark extends LogPosition {
  readonly confState: Uint8Array;
}

/** What one shard wants to be durable. Applied in the order snapshot, entries, hard state. */
export interface ShardAppend {
  readonly shard: ShardId;
  /** Drops all entries of the shard; the log then starts after this position. */
  readonly snapshot?: SnapshotMark | undefined;
  /** In order without gaps. The first one replaces its index and everything after it. Do not change `data`. */
  readonly entries: readonly Entry[];
  readonly hardState?: HardState | undefined;
}

/** What stays of a deleted replica. */
export interface Tombstone {
  /** Not older than the end of its log. */
  readonly position: LogPosition;
  readonly term: number;
  readonly vote: number;
}

/** What the log has of a shard beside its entries. */
export interface ShardHead {
  readonly hardState: HardState;
  /** Entries start after this position. */
  readonly logStart: LogPosition;
  /** From the last snapshot mark or compaction; empty if there was none. */
  readonly confState: Uint8Array;
  /** The replica was deleted: `logStart` and `hardState` are those of its {@link Tombstone}. */
  readonly isRemoved: boolean;
}

/** Entries without their data: in order, without gaps, from the one after the log start on. */
export interface EntryOutlines {
  readonly terms: ArrayLike<number>;
  /** Size of each entry's data, with up to 7 bytes of padding. */
  readonly dataBytes: ArrayLike<number>;
  /** The indexes of those that change the configuration, ascending. */
  readonly confChanges: readonly number[];
}

export const NO_OUTLINES: EntryOutlines = { terms: [], dataBytes: [], confChanges: [] };

/** A shard in the recovered log. Its entries stay on disk: see {@link Wal.readEntries}. */
export interface RecoveredShard extends ShardHead, EntryOutlines {}

/** A shard with its entries in memory. */
export interface LoadedShard extends ShardHead {
  /** In order, without gaps, from `logStart.index + 1` on. */
  readonly entries: readonly Entry[];
}

/** What a log needs. */
export interface WalDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly metrics?: WalMetrics | undefined;
  /** Bytes that the stores can write without growing. Default: none. */
  readonly unusedStoreBytes?: (() => number) | undefined;
  readonly failpoints?: Failpoints | undefined;
}

/** Callbacks of the log, never called during a call to it. */
export interface WalEvents {
  /**
   * A write, sync or rename failed. Called once; nothing is retried, no callback of an append runs any more, and the
   * node has to stop.
   */
  onFailure(error: Error): void;
  /**
   * Free space fell below the reserve (`true`) or is back (`false`). The log still accepts deletes, compaction and hard
   * states.
   */
  onSpace(isNoSpace: boolean): void;
}

/** Defaults in `WAL_DEFAULTS`. */
export interface WalOptions {
  /** Size of a segment. A single larger append gets a larger segment. */
  readonly segmentBytes: number;
  /** Appends of one sync are collected up to this size; a larger append is written alone. */
  readonly batchBytesMax: number;
  /** Largest single append. */
  readonly appendBytesMax: number;
  /** Free disk space below which the log reports a full disk. */
  readonly reserveBytes: number;
  /** Above this size, entries of lagging shards are copied forward to free the oldest segments. */
  readonly copyForwardBytes: number;
  /** How often free space is checked. */
  readonly spaceCheckMs: number;
  /** Deliberate faults, to prove that crash tests notice them. Never set outside tests. @internal */
  readonly testing: WalTestSwitches;
}

/** Each breaks one guarantee of the log. @internal */
export interface WalTestSwitches {
  /** Acknowledges before the bytes are written. */
  readonly ackBeforeAppend?: boolean;
  /** Acknowledges after the write, before the sync. */
  readonly ackBeforeSync?: boolean;
}

/** Counters since the start, for metrics. */
export interface WalStats {
  readonly syncs: number;
  readonly appends: number;
  readonly entries: number;
  readonly writtenBytes: number;
}

/**
 * An open log. Methods throw only on misuse and {@link WalLimitError}s; disk failures come through {@link WalEvents}.
 */
export interface Wal {
  /**
   * Makes `updates` durable as one atomic append; `onSynced` runs after the fdatasync that covers it, never within
   * `append`. An append that only raises commit indexes needs no sync: it is written with the next batch, and
   * `onSynced` runs as soon as everything before it is durable.
   */
  append(updates: readonly ShardAppend[], onSynced: () => void): void;
  /**
   * Entries up to `to.index` are no longer needed: the state machine has flushed them, or they exceed the followers'
   * share of the log. Ignored for positions before the current log start. `confState` replaces the stored one.
   */
  compact(shard: ShardId, to: LogPosition, confState?: Uint8Array): void;
  /** Replaces everything of a shard by the tombstone, which stays until an append with a snapshot begins the shard again. */
  removeShard(shard: ShardId, tombstone: Tombstone, onSynced: () => void): void;
  /**
   * Leaves a durable tombstone out of later segments: for a shard that never begins again. A replay may find it as long
   * as an older segment exists.
   */
  forgetShard(shard: ShardId): void;
  /**
   * Durable entries [lo, hi) from disk, as many as fit into `bytesMax` but at least one; fewer, or none, if an append
   * replaces them meanwhile. Their segment is not freed during the read. Rejects with `WalCompactedError` if `lo` is no
   * longer in the log, with `WalDamagedError` if the disk returns other bytes than were written, with a `DiskError` if
   * it returns none.
   */
  readEntries(shard: ShardId, lo: number, hi: number, bytesMax: number): Promise<readonly Entry[]>;
  /** Start and end of a shard's log; undefined for an unknown one. */
  logBounds(shard: ShardId): { readonly start: LogPosition; readonly lastIndex: number } | undefined;
  /** Term of an entry of the log or of its start; undefined outside. */
  termAt(shard: ShardId, index: number): number | undefined;
  /** Size of all segments, including the prepared one. */
  readonly bytes: number;
  /** Free space is below the reserve. */
  readonly isNoSpace: boolean;
  /** When the running sync started (clock milliseconds); undefined if there is none. Used to detect a stalled disk. */
  readonly syncStartedMs: number | undefined;
  readonly stats: WalStats;
  /** Waits for all appends, then closes the files. Idempotent. */
  close(): Promise<void>;
}

/** The result of {@link openWal}. */
export interface OpenedWal {
  readonly wal: Wal;
  /** Belongs to the caller, who can delete a shard after use. */
  readonly recovered: Map<ShardId, RecoveredShard>;
  /** True if there was no log before. */
  readonly isFresh: boolean;
}
