/**
 * The state machine of one shard: keys in memory, revisions in the store, the newest ones in the memory ring.
 *
 * Everything is synchronous, and the only I/O are reads of `deps.store`. Only `apply*` (log entries), `compactSlice`
 * (removes compacted records) and `flushDone` change the state. This file only connects the parts: `applier`, `reader`,
 * `compactor`, `flush-batch` and `rebuild`.
 *
 * Longer than 400 lines because it is the whole interface of a shard's state, with a comment on each member.
 */
import { Applier } from './applier.js';
import type { ClaimRange } from './claims/claim.js';
import { countUnclaimed } from './claims/unclaimed.js';
import { Compactor } from './compactor.js';
import { hasSeen, newestBranchId, type Seen } from './branches.js';
import { FEATURE_LEVEL_MAX } from './feature-level.js';
import { type FlushBatch, FlushBatcher } from './flush-batch.js';
import { gapEndAt } from './gaps.js';
import { History, type HistoryOptions, type HistoryRecord, type SizeVisitor } from './history.js';
import { type IndexPart, indexPart } from './index-items.js';
import type { KeyBudget } from './key-writer.js';
import {
  type Children,
  type Hash64,
  INITIAL_META,
  isCache,
  type Quota,
  type ShardMeta,
  type StateHashes,
} from './meta.js';
import type { ApplyResult } from './outcome.js';
import type { RecordStore } from './ports.js';
import type {
  CacheCounts,
  CountSlice,
  Due,
  KeyRange,
  Lease,
  LeaseSlice,
  Pin,
  RangeOptions,
  RangeSlice,
  Row,
  ScannedRow,
  ShardTimes,
  SliceEnd,
} from './read-types.js';
import { Reader, SLICE_COST_MAX, SLICE_ROWS_MAX } from './reader.js';
import type { RecordCache } from './record-cache.js';
import type { Revision } from './revision.js';
import { ShardState } from './shard-state.js';
import type { Shares } from './shares.js';

/** Defaults of {@link StateMachineOptions}. */
export const RING_BYTES_MAX = 64 << 20;
export const APPLY_SLICE_KEYS_MAX = 2_000;
export const COMPACT_SLICE_RECORDS_MAX = 500;

/** What the state machine needs from its host. */
export interface StateMachineDeps {
  readonly store: RecordStore;
}

/** Limits of a state machine. */
export interface StateMachineOptions {
  /** Size limit of the memory ring in bytes, at least 2 MiB. Default {@link RING_BYTES_MAX}. See `isFull`. */
  readonly ringBytesMax?: number;
  /** The same for all shards of a node. Default: none. */
  readonly recordCache?: RecordCache | undefined;
  /** Memory for sorting keys in a rebuild. Default: the limit in `index-builder.ts`. */
  readonly builderBytesMax?: number;
  /**
   * How many keys one call of `apply` or `applyMore` may delete before it returns `more`. Default {@link
   * APPLY_SLICE_KEYS_MAX}.
   */
  readonly sliceKeysMax?: number;
  /**
   * For tests that simulate an older version: the newest feature level that it supports. Default {@link
   * FEATURE_LEVEL_MAX}.
   */
  readonly featureLevelMax?: number | undefined;
  /**
   * For tests: replaces the entry that this replica executes, to simulate a bug or a memory error. The chain hash still
   * covers the real entry.
   */
  readonly misread?: ((entry: Uint8Array, index: number) => Uint8Array) | undefined;
}

/** The keys, revisions and history of one shard. */
export class StateMachine {
  readonly #state: ShardState;
  readonly #applier: Applier;
  readonly #reader: Reader;
  readonly #history: History;
  readonly #compactor: Compactor;
  readonly #flushBatcher: FlushBatcher;

  /** Use {@link createStateMachine} or `Rebuild` instead. */
  constructor(state: ShardState, options: StateMachineOptions = {}) {
    this.#state = state;
    const { sliceKeysMax = APPLY_SLICE_KEYS_MAX, featureLevelMax = FEATURE_LEVEL_MAX, misread } = options;
    this.#applier = new Applier(state, { sliceKeysMax, featureLevelMax, misread });
    this.#reader = new Reader(state, options.recordCache);
    this.#history = new History(state);
    this.#compactor = new Compactor(state);
    this.#flushBatcher = new FlushBatcher(state);
  }

  /** Index and term of the last entry that was applied completely. */
  get appliedIndex(): number {
    return this.#state.appliedIndex;
  }

  get appliedTerm(): number {
    return this.#state.appliedTerm;
  }

  /** Revision of the last command that changed something; 1 in a new shard. */
  get currentRevision(): number {
    return this.#state.currentRevision;
  }

  /** Reads below it are refused. 0 when the shard was never compacted. */
  get compactRevision(): number {
    return this.#state.compactRevision;
  }

  /** The end of the gap that `revision` is in (`gaps.ts`); undefined if it is in none. */
  gapEndAt(revision: number): number | undefined {
    return gapEndAt(this.#state.gaps, revision);
  }

  /** Shard time of the last entry. */
  get shardTimeMs(): number {
    return this.#state.shardTimeMs;
  }

  /** Key time of the last entry. */
  get keyTimeMs(): number {
    return this.#state.keyTimeMs;
  }

  /** The newest level that this shard may use (`feature-level.ts`); never falls. */
  get featureLevel(): number {
    return this.#state.featureLevel;
  }

  /** The id of the shard's history (`meta.ts`); 0 while it has none. */
  get historyId(): number {
    return this.#state.historyId;
  }

  /** The id of the branch that has the current revision (`branches.ts`); 0 below feature level 9. */
  get branchId(): number {
    return newestBranchId(this.#state);
  }

  /** False if this state is behind the reader, or has lost revisions that the reader has seen. */
  hasSeen(seen: Seen): boolean {
    return hasSeen(this.#state, seen);
  }

  /** The shard has ended: it refuses every command, and must not be read. */
  get isSealed(): boolean {
    return this.#state.isSealed;
  }

  /** Set if a split has sealed it. */
  get children(): Children | undefined {
    return this.#state.children;
  }

  /** Only for a recovery, which makes another shard from this state. */
  unseal(): void {
    this.#state.isSealed = false;
    this.#state.children = undefined;
  }

  /** See `quota.ts`. */
  get quota(): Quota | undefined {
    return this.#state.quota;
  }

  /** The last entry has left keys to evict. Any further command continues with them. */
  get hasEvictionsLeft(): boolean {
    return this.#state.mustEvict && !this.#state.isApplying;
  }

  /** Since this state was opened. */
  get cacheCounts(): CacheCounts {
    return { ...this.#state.cacheCounts };
  }

  /** In a cache, counts a client's read of one key. Each replica counts its own; they change nothing that is stored. */
  countRead(isHit: boolean): void {
    if (isCache(this.#state.quota)) this.#state.cacheCounts[isHit ? 'hits' : 'misses'] += 1;
  }

  /** Hash chain over all applied entries. */
  get chainHash(): Hash64 {
    return this.#state.chain.value;
  }

  /**
   * Hash of all records and sessions. Comparable between replicas with the same compactRevision, and only when not
   * `isCompacting`.
   */
  get contentHash(): Hash64 {
    return this.#state.contentHash();
  }

  /** The meta row as of the last applied entry. Not while `isApplying`. */
  get meta(): ShardMeta {
    return this.#state.meta();
  }

  /** What replicas compare at the same applied index. Not while `isApplying`. */
  get stateHashes(): StateHashes {
    const { appliedIndex, appliedTerm, currentRevision, compactRevision, isCompacting, chainHash, contentHash } =
      this.meta;
    return { appliedIndex, appliedTerm, currentRevision, compactRevision, isCompacting, chainHash, contentHash };
  }

  /** Number of live keys at the current revision. While `isApplying` it includes changes that are not visible yet. */
  get keyCount(): number {
    return this.#state.index.liveKeys;
  }

  /**
   * Size of the keys' newest values, to within 2 %, and of everything else, which is kept for reads of old revisions.
   */
  get sizes(): { readonly liveBytes: number; readonly historyBytes: number } {
    const { index, writtenBytes, removedBytes } = this.#state;
    return { liveBytes: index.liveBytes, historyBytes: writtenBytes - removedBytes - index.liveBytes };
  }

  /**
   * What a quota counts: the size of the live keys, or their memory if that is more. Writes are held to it from level 8.
   * It is reported before, so that `health` warns during an upgrade, while the quota can still be raised in time.
   */
  get countedBytes(): number {
    return Math.max(this.#state.index.liveBytes, this.#state.index.liveMemory);
  }

  /** The same for the keys without a time to live of their own, which a cache cannot evict. */
  get unevictableBytes(): number {
    const { liveBytes, expiringBytes, liveMemory, expiringMemory } = this.#state.index;
    return Math.max(liveBytes - expiringBytes, liveMemory - expiringMemory);
  }

  /** The most live bytes before any entry since the last call; 0 without entries. */
  takePeakBytes(): number {
    const { peakBytes } = this.#state;
    this.#state.peakBytes = 0;
    return peakBytes;
  }

  /** See {@link History.sizes}. @throws CompactedError, CorruptError */
  historySizes(from: Revision, until: Revision, visit: SizeVisitor): Revision {
    return this.#history.sizes(from, until, visit);
  }

  /** Records that were written since this state was opened. */
  get writtenRecords(): number {
    return this.#state.ring.nextNumber;
  }

  /** Of live keys and of the history. */
  get recordCount(): number {
    return this.#state.earlierRecords + this.writtenRecords;
  }

  /** A part of the index, to be saved. See {@link indexPart}. */
  indexPart(start: Uint8Array, revision: number, bytesMax: number): IndexPart {
    return indexPart(this.#state, start, revision, bytesMax);
  }

  /** Memory of the index of keys and their versions. */
  get indexBytes(): number {
    return this.#state.index.bytesReserved;
  }

  /** Memory for keys, lifetimes and sessions. It is counted, not measured, so it falls as soon as they are removed. */
  get memoryBytes(): number {
    const { index, lifetimes, sessions, prefixes } = this.#state;
    return index.bytesInUse + lifetimes.bytesNeeded + sessions.bytesInUse + prefixes.bytes;
  }

  /** About the part of that for deleted keys, which a compaction frees. */
  get tombstoneBytes(): number {
    return this.bytesPerKey * (this.#state.index.keys - this.keyCount);
  }

  /** In the index, on average. */
  get bytesPerKey(): number {
    const { bytesInUse, keys } = this.#state.index;
    return bytesInUse / Math.max(1, keys);
  }

  /**
   * Bytes that became history since this state was opened. The increase since a revision is what remains as history
   * after a compaction to that revision.
   */
  get supersededBytes(): number {
    return this.#state.writtenBytes - this.#state.index.liveBytes;
  }

  get sessionCount(): number {
    return this.#state.sessions.size;
  }

  /** Whether any session was unused for `idleMs` at shardTime `nowMs`: then the leader proposes to end them. */
  hasIdleSessions(idleMs: number, nowMs: number): boolean {
    return this.#state.sessions.hasIdle(idleMs, nowMs);
  }

  get leaseCount(): number {
    return this.#state.lifetimes.leases.size;
  }

  /** The earliest deadline of a lease, and of a key; Infinity without one. */
  get nextDeadlines(): ShardTimes {
    const { leaseDeadlines, deadlines } = this.#state.lifetimes;
    return { shardMs: leaseDeadlines.firstMs, keyMs: deadlines.firstMs };
  }

  /** Whether there is a lease, or a key with a time to live. */
  get hasDeadlines(): boolean {
    const { leaseDeadlines, deadlines } = this.#state.lifetimes;
    return leaseDeadlines.size + deadlines.size > 0;
  }

  /** Whether the deadline of any key or lease is at or before `now`. */
  hasDue(now: ShardTimes): boolean {
    const { shardMs, keyMs } = this.nextDeadlines;
    return shardMs <= now.shardMs || keyMs <= now.keyMs;
  }

  /** Whether physical compaction has work left. */
  get isCompacting(): boolean {
    return this.#state.isCompacting;
  }

  /** The ring is full of unflushed records: don't call `apply` until a flush is done. `applyMore` is allowed. */
  get isFull(): boolean {
    return this.#state.ring.isFull;
  }

  /** An `apply` has returned `more` and is not done. */
  get isApplying(): boolean {
    return this.#state.isApplying;
  }

  /** Applied index of the store. */
  get flushedIndex(): number {
    return this.#flushBatcher.flushedIndex;
  }

  /** A flush batch has been made and is not done yet. */
  get isFlushing(): boolean {
    return this.#flushBatcher.isBatchOpen;
  }

  /** Number and size of the records that are not in the store. */
  get unflushedRecords(): number {
    return this.#state.ring.unflushedCount;
  }

  get unflushedBytes(): number {
    return this.#state.ring.unflushedBytes;
  }

  /** Memory of the ring. */
  get ringBytes(): number {
    return this.#state.ring.bytesUsed;
  }

  /** See `RecordRing.limitTo`. Results of earlier reads stay valid. */
  limitRing(unflushedBytesMax: number, usedBytesMax: number): void {
    this.#state.ring.limitTo(unflushedBytesMax, usedBytesMax);
  }

  /** Number of physical deletes that wait for the next flush. */
  get unflushedDeletes(): number {
    return this.#state.pendingDeletes.length;
  }

  /** The whole history from this revision on is in memory; Infinity when nothing is. */
  get oldestRevisionInMemory(): number {
    // The first records of a large command may already have left the ring.
    const { oldestMain, oldestSub } = this.#state.ring;
    return oldestSub === 0 ? oldestMain : oldestMain + 1;
  }

  /**
   * Applies a normal entry; an empty one is a no-op. Indexes must be consecutive. `entry` must not change until it is
   * done.
   * @throws DecodeError with code BAD_ENTRY: the log is corrupt; FeatureLevelError: the entry needs a newer version of
   * kvorum
   */
  apply(entry: Uint8Array, index: number, term: number): ApplyResult {
    return this.#applier.apply(entry, index, term);
  }

  /** Continues with an entry after `more`. Reads in between see the state before the unfinished command. */
  applyMore(): ApplyResult {
    return this.#applier.applyMore();
  }

  /** Applies a configuration entry: stores a copy of the new ConfState in the meta row. */
  applyConfChange(entry: Uint8Array, index: number, term: number, confState: Uint8Array): void {
    this.#applier.applyConfChange(entry, index, term, confState);
  }

  /**
   * The key at `revision` (default: the current one). With `subEnd`, as a read within that revision saw it
   * (`RangeOptions`).
   * @throws CompactedError, FutureRevisionError, CorruptError
   */
  get(key: Uint8Array, revision?: number, subEnd?: number): Row | undefined {
    return this.#reader.get(key, revision, subEnd);
  }

  /** Like {@link get}, but cheaper: the row has the caller's `key`, and an empty `keyValue`. */
  getValue(key: Uint8Array, revision?: number): Row | undefined {
    return this.#reader.getValue(key, revision);
  }

  /** Like {@link get}, for a reader of many keys that copies each row at once. */
  peek(key: Uint8Array, revision?: number): ScannedRow | undefined {
    return this.#reader.peek(key, revision);
  }

  /** See {@link Reader.verify}. @throws CorruptError */
  verify(key: Uint8Array): void {
    this.#reader.verify(key);
  }

  /** One slice of a range in key order. @throws CompactedError, FutureRevisionError, CorruptError */
  range(range: KeyRange, options: RangeOptions = {}): RangeSlice {
    return this.#reader.range(range, options);
  }

  /** Like {@link range}, but it copies nothing; see `Reader.scan`. */
  scan(range: KeyRange, options: RangeOptions, take: (row: ScannedRow) => boolean): SliceEnd {
    return this.#reader.scan(range, options, take);
  }

  /**
   * Counts the keys in a range: it looks only at those that were created or deleted after the revision, in slices of
   * `keysMax`.
   * @throws CompactedError, FutureRevisionError, CorruptError
   */
  count(range: KeyRange, revision?: number, keysMax = SLICE_COST_MAX, subEnd?: number): CountSlice {
    return this.#reader.count(range, revision, keysMax, subEnd);
  }

  /**
   * Counts the keys in a range that have no slash after their first `prefixBytes`, which all of them must share.
   * @throws CompactedError, FutureRevisionError, CorruptError
   */
  countShallow(range: KeyRange, prefixBytes: number, revision: number, costMax = SLICE_COST_MAX): CountSlice {
    return this.#reader.countShallow(range, prefixBytes, revision, costMax);
  }

  /** See {@link countUnclaimed}. While `isApplying`, it sees changes that reads do not see yet. */
  countUnclaimed(range: ClaimRange, countMax: number, budget: KeyBudget): number | undefined {
    return countUnclaimed(this.#state, range, countMax, budget);
  }

  /**
   * Calls `listener` during each write after which the range may have another unclaimed key; it must read only later.
   * Returns a function that stops listening.
   */
  listenForUnclaimed(range: ClaimRange, listener: () => void): () => void {
    return this.#state.prefixes.listeners.listenForUnclaimed(range, listener);
  }

  /** See {@link Reader.writtenRow}. @throws CompactedError, FutureRevisionError, CorruptError */
  writtenRow(revision: number, sub: number, prefix: Uint8Array): Row | undefined {
    return this.#reader.writtenRow(revision, sub, prefix);
  }

  /**
   * At most `max` keys and leases whose deadline is at or before `now`, and no further keys once these have
   * `keyBytesMax` bytes. The leader proposes to end them. Empty while `isApplying`.
   * @throws CorruptError
   */
  due(now: ShardTimes, max: number, keyBytesMax = Number.POSITIVE_INFINITY): Due {
    return this.#reader.due(now, max, keyBytesMax);
  }

  /** False only if no key in the ranges has expired by `now`. If true, ask {@link StateMachine.due}. */
  mayHaveDue(ranges: readonly KeyRange[], now: ShardTimes): boolean {
    return this.#reader.mayHaveDue(ranges, now);
  }

  /** Only for reading. */
  get leaseShares(): Shares {
    return this.#state.lifetimes.leases.shares;
  }

  lease(id: bigint): Lease | undefined {
    return this.#state.lifetimes.leases.get(id);
  }

  /** One slice of all leases, or of those of `owner`. */
  leases(from = 0, leasesMax = SLICE_ROWS_MAX, owner?: number): LeaseSlice {
    return this.#state.lifetimes.leases.slice(from, leasesMax, owner);
  }

  /**
   * Keys of a lease in order, from `from` on. While `isApplying`, keys of a lease that is being revoked may be missing.
   */
  leaseKeys(id: bigint, from?: Uint8Array, keysMax = SLICE_ROWS_MAX): readonly Uint8Array[] {
    return this.#state.lifetimes.leaseKeys.keys(Number(id & 0xffff_ffffn), Number(id >> 32n), keysMax, from);
  }

  /**
   * Keeps `revision` (default: the current one) readable.
   * @param kept a pin that is still held: no revision from its own on has lost a record, even if it is compacted by now
   * @throws CompactedError, FutureRevisionError
   */
  pin(revision?: number, kept?: Pin): Pin {
    return this.#reader.pin(revision, kept);
  }

  /** A pin below all revisions that are readable now or later. It delays only compactions that are still to come. */
  keepHistory(): Pin {
    return this.#state.pins.add(this.#state.compactRevision);
  }

  /** See {@link History.firstRevision}. */
  get firstHistoryRevision(): number {
    return this.#history.firstRevision;
  }

  /**
   * One slice of the history, for watches. Returns where the next one starts. See {@link History.slice}.
   * @throws CompactedError, CorruptError
   */
  history(options: HistoryOptions, visit: (record: HistoryRecord) => boolean): Revision {
    return this.#history.slice(options, visit);
  }

  /**
   * The row before a record of the history, given its `previous`; undefined when the key didn't exist or that revision
   * is compacted.
   * @throws CorruptError
   */
  previousRow(previous: Revision): Row | undefined {
    return this.#history.row(previous);
  }

  /** Starts a flush after the last applied entry. Not while `isApplying` or while another flush is running. */
  takeFlushBatch(): FlushBatch {
    return this.#flushBatcher.take();
  }

  /** Reports that the batch is committed and synced, so its records may leave the ring. */
  flushDone(batch: FlushBatch): void {
    this.#flushBatcher.done(batch);
  }

  /**
   * Handles at most `recordsMax` records of physical compaction. False when there is nothing to do: finished, pinned,
   * or `isApplying`.
   */
  compactSlice(recordsMax = COMPACT_SLICE_RECORDS_MAX): boolean {
    return this.#compactor.slice(recordsMax);
  }
}

/** The state machine of a new, empty shard. */
export function createStateMachine(deps: StateMachineDeps, options: StateMachineOptions = {}): StateMachine {
  return new StateMachine(new ShardState(deps.store, options.ringBytesMax ?? RING_BYTES_MAX, INITIAL_META), options);
}
