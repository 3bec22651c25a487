/**
 * Truncates the start of one shard's log after each flush, as far as {@link retentionIndex} allows, in memory and in
 * the WAL.
 *
 * Entries written while a follower installs a snapshot are kept for it beyond the usual limit. Otherwise it would need
 * another snapshot afterwards, and so on for as long as clients write. Those entries, and the ones for a follower that is
 * away, go before they would make the disk full.
 */
import type { Progress } from '@kvorum/core/raft/tracker/progress.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps } from '../replica-deps.js';
import type { NodeLog } from './node-log.js';

/** Factor by which the log may exceed its limit for followers that install a snapshot. */
const HELD_LOG_FACTOR = 16;
/** The same factor while the disk is full. */
const NO_SPACE_SHARE = 0.25;
/** Ticks without an answer after which such a follower no longer counts. A running snapshot is an answer. */
const IDLE_TICKS_MAX = 100;

export type FollowerProgress = Pick<Progress, 'state' | 'match' | 'pendingSnapshot' | 'isRecentlyActive'>;

/** The replica whose log is truncated. */
export interface TruncatedReplica extends Pick<Replica, 'log' | 'confHistory'> {
  readonly snapshots: Pick<Replica['snapshots'], 'stateOf'>;
  /** Progress of each member; undefined if this replica does not lead. */
  progress(): ReadonlyMap<number, FollowerProgress> | undefined;
}

interface LogTruncatorDeps extends Pick<ReplicaDeps, 'isDiskAlmostFull'> {
  readonly nodeLog: Pick<NodeLog, 'compact' | 'isNoSpace'>;
}

/** Limits of the log. */
export interface LogTruncatorOptions {
  readonly shard: number;
  readonly nodeId: number;
  /** Above this size, entries are removed even if a follower needs them. */
  readonly logCapBytes: number;
}

/** One per replica. */
export class LogTruncator {
  readonly #replica: TruncatedReplica;
  readonly #deps: LogTruncatorDeps;
  readonly #options: LogTruncatorOptions;
  #flushedIndex = 0;
  #capBytes: number;
  /**
   * Followers that install a snapshot, or have done so and are still catching up; with the ticks since they last
   * answered.
   */
  readonly #catchingUp = new Map<number, number>();

  constructor(replica: TruncatedReplica, deps: LogTruncatorDeps, options: LogTruncatorOptions) {
    this.#replica = replica;
    this.#deps = deps;
    this.#options = options;
    this.#capBytes = options.logCapBytes;
  }

  /** The replica's share of the node's log. */
  limitTo(shareBytes: number, flushedIndex: number): void {
    this.#capBytes = Math.min(this.#options.logCapBytes, shareBytes);
    if (this.#replica.log.bytes > shareBytes) this.flushed(flushedIndex);
  }

  /** Everything up to `flushedIndex` is in the store, on disk. */
  flushed(flushedIndex: number): void {
    this.#flushedIndex = flushedIndex;
    this.#cut();
  }

  /** Removes entries that are no longer needed, or if the disk is full, even without new writes. */
  tick(flushedIndex: number): void {
    if (this.#catchingUp.size === 0 && !this.#deps.nodeLog.isNoSpace) return;
    this.#flushedIndex = Math.max(this.#flushedIndex, flushedIndex);
    for (const [id, silentTicks] of this.#catchingUp) this.#catchingUp.set(id, silentTicks + 1);
    this.#cut();
  }

  #cut(): void {
    const { log, confHistory } = this.#replica;
    const { nodeLog } = this.#deps;
    const { shard } = this.#options;
    // While the disk is full, the log is kept shorter, so a node that was away needs a snapshot sooner.
    const logCapBytes = this.#capBytes * (nodeLog.isNoSpace ? NO_SPACE_SHARE : 1);
    const usual = this.#retentionIndex(logCapBytes, this.#followersNeed());
    const held = this.#heldIndex(usual);
    const isHeld = held < usual && !this.#lacksRoom();
    const index = isHeld ? Math.max(held, this.#retentionIndex(logCapBytes * HELD_LOG_FACTOR, held)) : usual;
    if (index <= log.startPosition.index) return;
    log.compactTo(index);
    confHistory.forgetBefore(index);
    nodeLog.compact(shard, log.startPosition, confHistory.at(index));
  }

  #lacksRoom(): boolean {
    return this.#deps.nodeLog.isNoSpace || this.#deps.isDiskAlmostFull?.() === true;
  }

  #retentionIndex(capBytes: number, followersNeed: number | undefined): number {
    const { log } = this.#replica;
    return retentionIndex({
      flushedIndex: this.#flushedIndex,
      logStartIndex: log.startPosition.index,
      logBytes: log.bytes,
      followersNeed,
      capBytes,
      isWithoutSlack: this.#deps.nodeLog.isNoSpace && this.#areAllHere(),
      bytesAt: (at) => log.bytesAt(at),
    });
  }

  /**
   * The lowest index after which a follower that is catching up needs entries. It has caught up when a log that begins
   * at `usual` has all of them.
   */
  #heldIndex(usual: number): number {
    const catchingUp = this.#catchingUp;
    const progress = this.#replica.progress();
    for (const id of catchingUp.keys()) if (progress?.has(id) !== true) catchingUp.delete(id);
    let held = Number.POSITIVE_INFINITY;
    for (const [id, { state, match, pendingSnapshot, isRecentlyActive }] of progress ?? []) {
      const isOnSnapshot = state === 'snapshot';
      // A new replica answers no heartbeats before its first snapshot is installed.
      const copy = isOnSnapshot ? this.#replica.snapshots.stateOf(id) : undefined;
      if (copy === 'postponed') catchingUp.delete(id);
      else if (copy === 'running' || (isRecentlyActive && (isOnSnapshot || catchingUp.has(id)))) catchingUp.set(id, 0);
      const silentTicks = catchingUp.get(id);
      if (silentTicks === undefined) continue;
      const reached = Math.max(match, pendingSnapshot);
      if (silentTicks > IDLE_TICKS_MAX || (!isOnSnapshot && reached >= usual)) catchingUp.delete(id);
      else held = Math.min(held, reached);
    }
    return held;
  }

  /**
   * A node that is away while disks are full must find its entries when it returns, because a snapshot would need space
   * on its disk.
   */
  #areAllHere(): boolean {
    for (const [id, { isRecentlyActive }] of this.#replica.progress() ?? []) {
      if (id !== this.#options.nodeId && !isRecentlyActive) return false;
    }
    return true;
  }

  /**
   * The lowest index after which a follower still needs entries; undefined if this replica does not lead. One that is
   * away may only be restarting, so it counts unless the disk is almost full.
   */
  #followersNeed(): number | undefined {
    const members = this.#replica.progress();
    if (members === undefined) return undefined;
    let need = Number.POSITIVE_INFINITY;
    for (const [id, progress] of members) {
      if (id === this.#options.nodeId || (!progress.isRecentlyActive && this.#lacksRoom())) continue;
      need = Math.min(need, Math.max(progress.match, progress.pendingSnapshot));
    }
    return need;
  }
}

/** Input of the decision; sizes in bytes. */
export interface RetentionInput {
  /** Entries up to here are in the store, on disk. */
  readonly flushedIndex: number;
  /** The log holds entries after this index. */
  readonly logStartIndex: number;
  /** Bytes of all entries held. */
  readonly logBytes: number;
  /** The lowest index after which a follower still needs entries; undefined if this replica does not lead. */
  readonly followersNeed: number | undefined;
  /** Above this size, entries are removed even if a follower needs them. */
  readonly capBytes: number;
  /** Keeps no entries that all members have. */
  readonly isWithoutSlack?: boolean;
  /** Size of the entry at an index. */
  readonly bytesAt: (index: number) => number;
}

/**
 * Entries kept although all members have them, so that a node that was away for a short time needs no snapshot. Share
 * of the limit.
 */
const SLACK_SHARE = 0.25;

/**
 * How much of a shard's log is kept: what followers need, up to the limit, but always everything that is not flushed.
 * So a dead follower cannot fill the disk: beyond the limit it gets a snapshot. Pure.
 *
 * @returns the index up to which entries can be removed; `logStartIndex` if none can
 */
export function retentionIndex(input: RetentionInput): number {
  const slackBytes = input.isWithoutSlack === true ? 0 : input.capBytes * SLACK_SHARE;
  let index = input.logStartIndex;
  let bytes = input.logBytes;
  while (index < input.flushedIndex) {
    const isNeeded = input.followersNeed === undefined || index + 1 > input.followersNeed;
    const allowedBytes = isNeeded ? input.capBytes : slackBytes;
    if (bytes <= allowedBytes) break;
    index += 1;
    bytes -= input.bytesAt(index);
  }
  return index;
}
