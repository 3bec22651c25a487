/**
 * The durable storage of one shard's records: revision → record bytes, and one meta row, always changed in one
 * transaction. Implemented twice, by LMDB and in memory, with one test suite. `get` and `scan` are the state machine's
 * RecordStore (core/kv/ports).
 *
 * A commit is visible and durable as a whole or not at all, and a failed one is never retried: every {@link StoreError}
 * marked fatal stops the node.
 */

import type { Disk } from '../env/disk.js';

/** One record to store. */
export interface StorePut {
  /** 12 bytes: main u64, sub u32, big-endian. Copied at once, so one buffer can be used for all puts. */
  readonly key: Uint8Array;
  /** At least one byte. Do not change it until the commit's promise settles. */
  readonly record: Uint8Array;
}

/** All changes of one transaction. */
export interface StoreBatch {
  /** Consumed once, synchronously, within `commit`; the yielded object can be the same every time. */
  readonly puts: Iterable<StorePut>;
  /** 12-byte keys, as above. Missing keys are ignored. Applied after the puts. */
  readonly deletes: Iterable<Uint8Array>;
  /** The new meta row. Do not change it until the commit's promise settles. */
  readonly meta: Uint8Array;
}

/** A batch that `gathered-batch.ts` has read and validated: storing it cannot fail because of its content. */
export interface GatheredBatch {
  /** Keys of 12 bytes each: first those of the puts, then those of the deletes. */
  readonly keys: Uint8Array;
  /** Records of the puts, in order; not copied. */
  readonly records: readonly Uint8Array[];
  readonly deletes: number;
  readonly meta: Uint8Array;
}

/** Returns whether to continue. `record` is only valid during the call; the visitor must not call the store. */
export type RowVisitor = (main: number, sub: number, record: Uint8Array) => boolean;

/** Ordered reads of the newest commit or of a snapshot. */
export interface StoreRows {
  /**
   * Calls `visit` for each record with revision ≥ {main, sub}, in order, until it returns false or the records end.
   * Synchronous: with many rows, stop after a slice and continue from the next revision, so that the event loop stays
   * responsive.
   */
  scan(main: number, sub: number, visit: RowVisitor): void;
}

/** A consistent read transaction: `meta` and rows are those of one commit, whatever is committed meanwhile. */
export interface StoreSnapshot extends StoreRows {
  /** Undefined if nothing was ever committed. */
  readonly meta: Uint8Array | undefined;
  /** Idempotent. An open snapshot makes the file grow and delays the store's `close`, so limit its time. */
  close(): void;
}

/** The open store of one shard. */
export interface RevisionStore extends StoreRows {
  /**
   * The record at {main, sub}; sees only committed data. The view is valid until the next call of any store: use or
   * copy it at once.
   */
  get(main: number, sub: number): Uint8Array | undefined;
  /** A copy of the newest committed meta row; undefined if nothing was ever committed. */
  readMeta(): Uint8Array | undefined;
  /**
   * One transaction. The whole batch is read synchronously; the promise resolves when it is durable on disk. Commits
   * become durable in the order of their calls. Rejects with a {@link StoreError}: after a fatal one, the result of
   * this and all later commits is unknown, and the store refuses everything.
   */
  commit(batch: StoreBatch | GatheredBatch): Promise<void>;
  openSnapshot(): StoreSnapshot;
  /** Size on disk (or in memory). */
  sizeBytes(): number;
  /**
   * Unused bytes within that size, which the next commits use before the store grows. Without pages that an open
   * snapshot needs. 0 once the store is closed.
   */
  unusedBytes(): number;
  /** Bytes that would be unused, too, without the open snapshots. */
  keptBytes(): number;
  /** Waits for pending commits and open snapshots, then closes. Refuses new ones at once. Idempotent. */
  close(): Promise<void>;
}

/** What went wrong with a store. */
export type StoreErrorCode =
  /** A write or sync failed: the content on disk is unknown. */
  | 'STORE_IO'
  /** The disk is full. As fatal as `STORE_IO`; the node's disk reserve should prevent it. */
  | 'STORE_FULL'
  /** The data contradicts itself. */
  | 'STORE_DAMAGED'
  /** Used after `close`: a bug of the caller. */
  | 'STORE_CLOSED';

/** A failed store operation. */
export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly code: StoreErrorCode;
  readonly retryable = false;

  constructor(code: StoreErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }

  /** True if the node has to stop, because the state on disk is unknown. */
  get isFatal(): boolean {
    return this.code !== 'STORE_CLOSED';
  }
}

/** An implementation of revision stores. */
export interface StoreKind {
  /** Opens the store in the existing directory `path`; creates missing files. */
  open(path: string): Promise<RevisionStore>;
  /**
   * Refuses an existing store that is incomplete, because it must never be opened as a new one. Fails with {@link
   * StoreError} or DiskError.
   */
  checkExisting(disk: Disk, path: string): Promise<void>;
  /** A program that reads the store in the given directory, if damaged data may end the process (opening-mark.ts). */
  readonly readProgram?: URL | undefined;
}

/** About the size of a copy of the store. */
export function usedBytes(store: Pick<RevisionStore, 'sizeBytes' | 'unusedBytes'>): number {
  return Math.max(0, store.sizeBytes() - store.unusedBytes());
}
