/**
 * The stores of all shards of a node, on disk in generations, or in memory.
 *
 * Types only.
 */
import type { ClockReading } from '../directory/clock-reading.js';
import type { StoredMarks } from '../directory/time-marks-file.js';
import type { Corruption } from './corruption-mark.js';
import type { KeptLog } from './kept-log.js';
import type { RevisionStore } from '../revision-store.js';
import type { SavedIndex } from './saved-index.js';
import type { ShardIdentity } from '../directory/shard-identity.js';

/** All shards' stores. */
export interface ShardStores {
  /** Opens the shard's current store, or creates an empty one. Removes the remains of interrupted installs. */
  open(shard: number): Promise<ShardStore>;
  /** Shards with a store or with the remains of one, in order. */
  list(): Promise<readonly number[]>;
  /**
   * If `remove` will set the store aside, saves the entries that it lacks beside it. Durable when it resolves. Can be
   * repeated after a full disk.
   */
  keepLog(shard: number, read: () => Promise<KeptLog>): Promise<void>;
  /** Removes a closed shard's store for good. On disk, that of an outvoted replica is set aside instead. */
  remove(shard: number): Promise<void>;
  /** Closes every open store; waits for their commits and snapshots. */
  close(): Promise<void>;
}

/** The open store of one shard, which can be replaced as a whole. */
export interface ShardStore {
  /** The current store; another object after an install was activated. */
  readonly store: RevisionStore;
  /** Increases with each activated install, from 1. */
  readonly generation: number;
  /** Missing for a store in memory. */
  readonly savedIndex?: SavedIndex;
  /** Why the replica must not serve this data; undefined if it is sound. */
  readonly corruption: Corruption | undefined;
  /**
   * Call it once the whole store has been read after opening. If the process ends before that, the next start suspects
   * damage and tests the store.
   */
  wasRead(): Promise<void>;
  /** Marks the store as corrupt for all later starts; durable when it resolves. */
  markCorrupt(corruption: Corruption): Promise<void>;
  /** The reading of the wall clock that was there when the store was opened, or was saved since. */
  readonly clockReading: ClockReading | undefined;
  /** Replaces the reading for later starts; durable when it resolves. One call at a time. Fails with a DiskError. */
  saveClockReading(reading: ClockReading): Promise<void>;
  /** The times of revisions that were there when the store was opened. */
  readonly timeMarks?: StoredMarks | undefined;
  /** Replaces them for later starts, but not durably. One call at a time. Fails with a DiskError. */
  saveTimeMarks(marks: StoredMarks): Promise<void>;
  /** Records whose data a placed shard has, for a recovery; durable when it resolves. Fails with a DiskError. */
  saveIdentity(identity: ShardIdentity): Promise<void>;
  /** Starts an empty staging store. One install at a time: another call before its end is an assertion failure. */
  beginInstall(): Promise<StoreInstall>;
  /** Aborts a running install, waits for the store's commits and snapshots. Idempotent. */
  close(): Promise<void>;
}

/**
 * A staging store: filled by commits, then activated or dropped. Before `activate`, nothing of it survives a restart.
 */
export interface StoreInstall {
  readonly store: RevisionStore;
  /**
   * Makes the staging store the current one, durably. All commits to both stores must have ended. When it resolves,
   * `ShardStore.store` is this store; the former one is closed when its readers have ended, and removed in the
   * background.
   */
  activate(): Promise<void>;
  /** Closes and removes the staging store. Idempotent; does nothing after `activate`. */
  abort(): Promise<void>;
}
