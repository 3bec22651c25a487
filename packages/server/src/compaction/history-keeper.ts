/**
 * Each write keeps the key's old version (MVCC), so this *history* grows without end unless it is compacted. This file
 * is the policy for automatic compaction, like etcd's auto-compaction or the MVCC garbage collection of CockroachDB.
 * Once a second, a shard's leader picks a revision, and proposes a compaction through Raft, so that all replicas
 * compact to the same one. These decide the revision:
 *
 * - Age and size, by the cluster's settings. A cache replaces its data all the time, so its history has a small size
 *   limit, whatever the settings say.
 * - A lack of disk or memory (`shortage.ts`): the oldest history then goes early.
 * - A disk that the history is about to fill. The voter with that disk halves it, also as a follower: a full node would
 *   refuse the writes of all its keyspaces, and delete all their history.
 *
 * For example, with `history` set to an hour, the leader compacts about every six minutes, to the revision that was the
 * newest an hour ago (`history-samples.ts`). Without writes, nothing happens.
 *
 * Watches and lists that still need old revisions can block a compaction (`compaction-calls.ts`). The leader then polls
 * the other nodes with exponential backoff, unless one lacks room.
 */
import { encodeCompact } from '@kvorum/core/kv/command.js';
import { CorruptError } from '@kvorum/core/kv/errors.js';
import { isCache } from '@kvorum/core/kv/meta.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Clock, Log, Timer } from '../env/env.js';
import type { HistoryLimits } from '../registry/settings.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import { earlierSamples } from './earlier-samples.js';
import type { Compactable } from './compaction-calls.js';
import { ASK_MS_MAX, ETCD_HISTORY_MS, HISTORY_POLL_MS } from './limits.js';
import { type Sample, HistorySamples } from './history-samples.js';

export interface HistoryKeeperDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** For the log. */
  readonly fields: { readonly keyspace: string; readonly shard: number };
  readonly shard: Pick<ShardAccess, 'machine' | 'propose' | 'foundCorrupt'>;
  readonly isLeader: () => boolean;
  /** Undefined if everything is kept. */
  readonly limits: () => HistoryLimits | undefined;
  /** The part of the history that must go for lack of disk or memory, regardless of its age; 0 to 1. */
  readonly shareToCompact: (machine: StateMachine) => number;
  /** Whether the growth of this history is about to fill this node's disk. */
  readonly isFillingDisk: (machine: StateMachine) => boolean;
  /** See {@link ETCD_HISTORY_MS}. It may become known only with the result of `compactable`. */
  readonly hasEtcdClients: () => boolean;
  /** How far a compaction to `revision` may go now. */
  readonly compactable: (revision: number) => Promise<Compactable>;
  /** Makes this node's open lists stop pinning the history before `revision`. */
  readonly releaseBelow: (revision: number) => void;
}

/** The history may always be this many times as large as the live keys, whatever the setting for its size. */
export const HISTORY_PER_LIVE_BYTE = 4;
/** The same for the peak size of the live keys, so that a large delete does not remove its own history. */
const HISTORY_PER_PEAK_BYTE = 2;
/** Compactions within one retention period. */
const COMPACTIONS_PER_PERIOD = 10;
/**
 * The share of the size limit that oversized history is reduced to, so that it does not exceed the limit again at once.
 */
const SHARE_LEFT = 0.75;
/** The history of a cache, as a share of its quota. */
const CACHE_HISTORY_SHARE = 0.25;
/** Readers and silent nodes delay the compaction of a cache only this long, in milliseconds. */
const CACHE_HELD_MS_MAX = 5_000;
const NO_LIMITS = { keepMs: Number.POSITIVE_INFINITY, keepBytes: Number.POSITIVE_INFINITY };
const PROPOSE_MS_MAX = 5_000;
/** The least time between two lines about lost history, in milliseconds. */
const LOG_AGAIN_MS = 60_000;

/** One per keyspace and node. */
export class HistoryKeeper {
  readonly #deps: HistoryKeeperDeps;
  #machine: StateMachine | undefined;
  #samples = new HistorySamples();
  /** The samples from before the state machine was opened. They are read only when the history exceeds its size. */
  #unread: Generator<void, Sample[]> | undefined;
  #nextSlice: Timer | undefined;
  #nextMs = 0;
  /** Multiplies the share to compact. It doubles while a shortage lasts, as the oldest history may free little. */
  #factor = 1;
  /** The revisions that were given up for room since the last line in the log. */
  #lost: { readonly fromRevision: number; readonly toRevision: number } | undefined;
  #logAtMs = Number.NEGATIVE_INFINITY;
  #isCompacting = false;
  /** The last compaction could not go as far as it wanted. */
  #hasWaited = false;
  /** The backoff: other nodes are asked in rounds that are a multiple of this, so blocked shards ask together. */
  #roundsPerQuestion = 1;
  #round = 0;

  constructor(deps: HistoryKeeperDeps) {
    this.#deps = deps;
  }

  /** Call it every {@link HISTORY_POLL_MS}. @param round counts these calls, and is the same for all shards of the node */
  tick(round: number): void {
    this.#round = round;
    this.#look();
  }

  /** Resets the backoff, because the other nodes may now answer differently. */
  endPause(): void {
    this.#roundsPerQuestion = 1;
  }

  /** Idempotent. */
  close(): void {
    this.#nextSlice?.cancel();
    this.#logLost();
  }

  #look(): void {
    const { clock, shard, isLeader, limits } = this.#deps;
    if (clock.nowMs() >= this.#logAtMs) this.#logLost();
    const machine = shard.machine();
    if (typeof machine === 'string') return;
    const { currentRevision: revision, compactRevision, supersededBytes, sizes } = machine;
    const sample = { atMs: clock.nowMs(), revision, supersededBytes, liveBytes: sizes.liveBytes };
    if (machine !== this.#machine) {
      // Within an entry, the sizes are ahead of the revision.
      if (machine.isApplying) return;
      // A new state machine counts its bytes from zero.
      this.#machine = machine;
      this.#samples = new HistorySamples();
      this.#unread = earlierSamples(machine, sample);
    }
    this.#samples.notePeak(machine.takePeakBytes());
    this.#samples.note(sample);
    this.#samples.forgetBelow(compactRevision);
    const evicts = isCache(machine.quota);
    if (evicts) this.#deps.releaseBelow(compactRevision);
    const kept = limits() ?? (evicts ? NO_LIMITS : undefined);
    if (kept === undefined || this.#isCompacting) return;
    const forDisk = this.#targetForDisk(machine, kept);
    if (!isLeader() && forDisk === 0) return;
    const usual = this.#target(machine, kept);
    // After a blocked compaction, deleting what the settings no longer keep may end the shortage. So that goes first.
    const isUsualFirst = this.#hasWaited && usual > compactRevision;
    const target = isUsualFirst ? usual : Math.max(usual, forDisk, isLeader() ? this.#targetForRoom(machine) : 0);
    const least = evicts ? Math.min(target, this.#samples.newestAt(clock.nowMs() - CACHE_HELD_MS_MAX)) : 0;
    if (target <= compactRevision) {
      this.#hasWaited = false;
      return this.endPause();
    }
    if (this.#round % this.#roundsPerQuestion !== 0 && least <= compactRevision) return;
    void this.#compact(target, least, compactRevision, kept).then(() => {
      if (machine.compactRevision <= Math.max(usual, compactRevision) || target === usual) return;
      this.#factor *= 2;
      this.#lost = {
        fromRevision: this.#lost?.fromRevision ?? compactRevision,
        toRevision: machine.compactRevision - 1,
      };
    });
  }

  /** The revision to compact to for lack of disk or memory; 0 for none. The oldest history goes first. */
  #targetForRoom(machine: StateMachine): number {
    const { compactRevision, currentRevision, isCompacting } = machine;
    const share = this.#deps.shareToCompact(machine);
    if (share === 0) this.#factor = 1;
    // What the last compaction frees may be enough.
    if (share === 0 || (share < 1 && isCompacting)) return 0;
    const revision =
      compactRevision + Math.ceil(Math.min(1, this.#factor * share) * (currentRevision - compactRevision));
    return machine.gapEndAt(revision) ?? revision;
  }

  /**
   * The revision that halves a history which is about to fill the disk; 0 for none. It keeps at least what the setting
   * for the size allows, and the history of a large delete.
   */
  #targetForDisk(machine: StateMachine, { keepBytes }: HistoryLimits): number {
    if (machine.isCompacting || !this.#deps.isFillingDisk(machine)) return 0;
    const { liveBytes, historyBytes } = machine.sizes;
    const deletedBytes = this.#samples.liveBytesMax - liveBytes;
    const bytesLeft = Math.max(keepBytes, historyBytes / 2, HISTORY_PER_PEAK_BYTE * deletedBytes);
    if (historyBytes <= bytesLeft) return 0;
    if (this.#unread === undefined) return this.#samples.firstWithin(bytesLeft, machine.supersededBytes);
    this.#readLater();
    return 0;
  }

  #logLost(): void {
    const { clock, fields, log } = this.#deps;
    if (this.#lost === undefined) return;
    log.warn('deleted history early, because a disk or the memory is almost full. Add room to keep it longer', {
      ...fields,
      ...this.#lost,
    });
    this.#lost = undefined;
    this.#logAtMs = clock.nowMs() + LOG_AGAIN_MS;
  }

  /** The revision to compact to by the settings; 0 for none. */
  #target(machine: StateMachine, { keepMs, keepBytes }: HistoryLimits): number {
    const nowMs = this.#deps.clock.nowMs();
    const { liveBytes, historyBytes } = machine.sizes;
    const { quota } = machine;
    const cacheBytesMax = isCache(quota) ? quota.maxBytes * CACHE_HISTORY_SHARE : Number.POSITIVE_INFINITY;
    const bytesMax = Math.min(cacheBytesMax, Math.max(keepBytes, HISTORY_PER_LIVE_BYTE * liveBytes));
    const byPeak = isCache(quota) ? 0 : HISTORY_PER_PEAK_BYTE * this.#samples.liveBytesMax;
    const bytesLeft = Math.max(bytesMax * SHARE_LEFT, byPeak);
    const isTooLarge = historyBytes > Math.max(bytesMax, byPeak);
    const mayLackPeak = this.#unread !== undefined && !isCache(quota);
    if (isTooLarge && mayLackPeak) this.#readLater();
    const bySize = isTooLarge && !mayLackPeak ? this.#samples.firstWithin(bytesLeft, machine.supersededBytes) : 0;
    const most = this.#deps.hasEtcdClients() ? this.#mostForEtcd(machine, nowMs) : bySize;
    return Math.max(Math.min(bySize, most), nowMs >= this.#nextMs ? this.#samples.newestAt(nowMs - keepMs) : 0);
  }

  /** How far the size limit may go while there are clients of etcd. A quota bounds their history, too. */
  #mostForEtcd({ quota, sizes, supersededBytes }: StateMachine, nowMs: number): number {
    const bytesMax = HISTORY_PER_LIVE_BYTE * (quota?.maxBytes ?? Number.POSITIVE_INFINITY);
    if (sizes.historyBytes <= bytesMax) return this.#samples.newestAt(nowMs - ETCD_HISTORY_MS);
    return this.#samples.firstWithin(bytesMax * SHARE_LEFT, supersededBytes);
  }

  #readLater(): void {
    this.#nextSlice ??= this.#deps.clock.setTimer(0, () => this.#readSlice());
  }

  #readSlice(): void {
    const { shard } = this.#deps;
    this.#nextSlice = undefined;
    if (this.#unread === undefined || shard.machine() !== this.#machine) return;
    try {
      const step = this.#unread.next();
      if (step.done !== true) return this.#readLater();
      this.#samples.earlier = step.value;
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      // The peak is still unknown, so the next check starts again.
      this.#machine = undefined;
      return shard.foundCorrupt(error);
    }
    this.#unread = undefined;
    this.#look();
  }

  /** @param least how far to compact even if readers still need that history */
  async #compact(target: number, least: number, compactRevision: number, { keepMs }: HistoryLimits): Promise<void> {
    const { clock, log, shard, compactable, hasEtcdClients } = this.#deps;
    this.#isCompacting = true;
    try {
      const hadEtcdClients = hasEtcdClients();
      // Doubled before the question, so that an `endPause` while it runs is not lost.
      this.#roundsPerQuestion = Math.min(2 * this.#roundsPerQuestion, ASK_MS_MAX / HISTORY_POLL_MS);
      const { revision: allowed, isUrgent } = await compactable(target);
      const revision = Math.max(least, allowed);
      this.#hasWaited = revision < target;
      if (isUrgent || revision > compactRevision) this.endPause();
      // The next check chooses another target.
      if (hasEtcdClients() && !hadEtcdClients) return;
      if (revision <= compactRevision) {
        log.debug('compaction is postponed: a watch, a list request or a slow node still needs old revisions', {
          revision: target,
        });
        return;
      }
      if (Number.isFinite(keepMs)) this.#nextMs = clock.nowMs() + keepMs / COMPACTIONS_PER_PERIOD;
      // The next check shows the result.
      await new Promise<void>((resolve) => shard.propose(encodeCompact(revision), PROPOSE_MS_MAX, () => resolve()));
    } finally {
      this.#isCompacting = false;
    }
  }
}
