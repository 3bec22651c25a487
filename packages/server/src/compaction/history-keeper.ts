/**
 * Compacts the history of a keyspace according to the cluster's settings, while this node leads the keyspace.
 * Compactions go through the log, so that all replicas compact to the same revision. Without writes, nothing happens.
 *
 * A cache replaces its data all the time, so its history has a small size limit, whatever the settings say.
 */
import { encodeCompact } from '@kvorum/core/kv/command.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Clock, Log } from '../env/env.js';
import type { HistoryLimits } from '../registry/settings.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import { ETCD_HISTORY_MS } from './limits.js';
import { RevisionMarks } from './revision-marks.js';

export interface HistoryKeeperDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly shard: Pick<ShardAccess, 'machine' | 'propose'>;
  readonly isLeader: () => boolean;
  /** Undefined if everything is kept. */
  readonly limits: () => HistoryLimits | undefined;
  /** The disk or the memory is full. Then history is removed regardless of its age. */
  readonly isNoSpace: () => boolean;
  /** See {@link ETCD_HISTORY_MS}. It may become known only with the result of `compactable`. */
  readonly hasEtcdClients: () => boolean;
  /** How far a compaction to `revision` may go now. */
  readonly compactable: (revision: number) => Promise<number>;
  /** Takes the history before `revision` from this node's lists. */
  readonly releaseBelow: (revision: number) => void;
}

export const HISTORY_PER_LIVE_BYTE = 4;
/** The same for the most live bytes within the history, so that a large delete does not remove its own history. */
const HISTORY_PER_PEAK_BYTE = 2;
/** Time between two checks, in milliseconds. */
export const HISTORY_LOOK_MS = 1_000;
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

/** One per keyspace and node. */
export class HistoryKeeper {
  readonly #deps: HistoryKeeperDeps;
  #machine: StateMachine | undefined;
  #marks = new RevisionMarks();
  #nextMs = 0;
  #isCompacting = false;
  #stop: (() => void) | undefined;

  constructor(deps: HistoryKeeperDeps) {
    this.#deps = deps;
  }

  start(): void {
    const timer = this.#deps.clock.setInterval(HISTORY_LOOK_MS, () => this.#look(), HISTORY_LOOK_MS / 4);
    this.#stop = () => timer.cancel();
  }

  /** Idempotent. */
  close(): void {
    this.#stop?.();
  }

  #look(): void {
    const { clock, shard, isLeader, limits } = this.#deps;
    const machine = shard.machine();
    if (typeof machine === 'string') return;
    const { currentRevision: revision, compactRevision, supersededBytes, sizes } = machine;
    let { liveBytes } = sizes;
    if (machine !== this.#machine) {
      // A new state machine counts its bytes from zero. Its earlier sizes are unknown, so its history is allowed.
      this.#machine = machine;
      this.#marks = new RevisionMarks();
      liveBytes = Math.max(liveBytes, sizes.historyBytes / SHARE_LEFT / HISTORY_PER_PEAK_BYTE);
    }
    this.#marks.note({ atMs: clock.nowMs(), revision, supersededBytes, liveBytes });
    this.#marks.forgetBelow(compactRevision);
    const isCache = machine.quota?.whenFull === 'evict';
    if (isCache) this.#deps.releaseBelow(compactRevision);
    const kept = limits() ?? (isCache ? NO_LIMITS : undefined);
    if (kept === undefined || this.#isCompacting || !isLeader()) return;
    const target = this.#target(machine, kept);
    const least = isCache ? Math.min(target, this.#marks.newestAt(clock.nowMs() - CACHE_HELD_MS_MAX)) : 0;
    if (target > compactRevision) void this.#compact(target, least, compactRevision, kept);
  }

  /** The revision to compact to now; 0 for none. */
  #target(machine: StateMachine, { keepMs, keepBytes }: HistoryLimits): number {
    if (this.#deps.isNoSpace()) return machine.currentRevision;
    const nowMs = this.#deps.clock.nowMs();
    const { liveBytes, historyBytes } = machine.sizes;
    const { quota } = machine;
    const cacheBytesMax = quota?.whenFull === 'evict' ? quota.maxBytes * CACHE_HISTORY_SHARE : Number.POSITIVE_INFINITY;
    const bytesMax = Math.min(cacheBytesMax, Math.max(keepBytes, HISTORY_PER_LIVE_BYTE * liveBytes));
    const byPeak = quota?.whenFull === 'evict' ? 0 : HISTORY_PER_PEAK_BYTE * this.#marks.liveBytesMax;
    const bytesLeft = Math.max(bytesMax * SHARE_LEFT, byPeak);
    const isTooLarge = historyBytes > Math.max(bytesMax, byPeak);
    const bySize = isTooLarge ? this.#marks.firstWithin(bytesLeft, machine.supersededBytes) : 0;
    const most = this.#deps.hasEtcdClients() ? this.#marks.newestAt(nowMs - ETCD_HISTORY_MS) : bySize;
    return Math.max(Math.min(bySize, most), nowMs >= this.#nextMs ? this.#marks.newestAt(nowMs - keepMs) : 0);
  }

  /** @param least how far to compact even if readers still need that history */
  async #compact(target: number, least: number, compactRevision: number, { keepMs }: HistoryLimits): Promise<void> {
    const { clock, log, shard, compactable, hasEtcdClients } = this.#deps;
    this.#isCompacting = true;
    try {
      const hadEtcdClients = hasEtcdClients();
      const revision = Math.max(least, await compactable(target));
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
