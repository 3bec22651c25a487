/**
 * A snapshot or backup reads a store in one long read transaction. The store is copy-on-write (MVCC), so it cannot
 * reuse old pages while that transaction is open, and its file grows with each write, also if the data does not. This
 * file aborts such long-running readers before they fill the disk, much like "snapshot too old" in other databases.
 *
 * For example, a program overwrites 5 MB a second, and a backup is read slowly. The file grows until the next writes
 * would take the disk to its reserve. Then the backup is aborted, and those writes reuse the pages that it had pinned.
 *
 * A transfer that has stalled, or whose receiver's disk hangs, is aborted earlier: when readers pin more than is left
 * above the reserve. One that began on a full disk may be how the operator frees it, so it may use as much of the
 * reserve as the workers of queues may.
 *
 * Invariant: no transfer is aborted while its store has next to no pinned pages, because that would free no room.
 */
import { inMiB } from '../../cluster/health/words.js';
import { type Warning, warn } from '../../env/warnings.js';
import type { Replica } from '../../shard/replica.js';
import type { OpenReader } from '../../shard/state/replica-state.js';
import type { SpaceLevel } from '../../storage/free-space.js';
import { StoreError } from '../../storage/revision-store.js';
import { STALL_MS } from '../../storage/snapshots/send-limit.js';
import type { NodeParts } from '../node-parts.js';

type ReaderGuardDeps = Pick<NodeParts, 'env' | 'lifecycle' | 'loop' | 'metrics' | 'options' | 'space' | 'storage'>;

interface Ended {
  readonly message: string;
  readonly atMs: number;
  readonly shard: number;
  /** Undefined for a backup. */
  readonly to: number | undefined;
}

/** The writes of this last period, in milliseconds, predict how much is written before the guard can act. */
const RECENT_MS = 1_000;
/** The most disk space for a written byte: once in the log, and twice in the pages of a store. */
const DISK_PER_WRITTEN_BYTE = 3;
/** Less than this part of the reserve is worth neither a new measurement, nor the end of a transfer. */
const LEAST_SHARE = 1 / 16;
/** How long `health` tells of a transfer that was ended, in milliseconds. */
const WARNING_MS = 5 * 60_000;

/** One per node. */
export class ReaderGuard {
  readonly #deps: ReaderGuardDeps;
  /** For each reader, the disk watermark at which it is aborted. */
  readonly #levels = new WeakMap<OpenReader, SpaceLevel>();
  /** The size of the log's writes so far: when the present period began, and at the last measurement. */
  #period = { sinceMs: 0, fromBytes: 0, bytesBefore: 0 };
  #measured = { atMs: Number.NEGATIVE_INFINITY, atBytes: 0 };
  #unused = { atMs: Number.NEGATIVE_INFINITY, bytes: 0 };
  #lastEnd: Ended | undefined;

  constructor(deps: ReaderGuardDeps) {
    this.#deps = deps;
  }

  /** Once per tick. It also keeps `space` up to date while the log grows. */
  tick(nowMs: number): void {
    const { loop, options, space } = this.#deps;
    if (!space.isLimited) return;
    if (this.#lastEnd !== undefined && this.#isOver(this.#lastEnd, nowMs)) this.#lastEnd = undefined;
    const reading = [...loop.all].filter(({ state }) => state.readers.size > 0);
    const recentBytes = this.#recentBytes(nowMs);
    this.#measureIfDue(nowMs, reading.length > 0);
    const nextBytes = options.walSegmentBytes + DISK_PER_WRITTEN_BYTE * recentBytes;
    space.isAlmostFull = space.wouldBeFull(nextBytes, () => this.#unusedBytes(nowMs));
    try {
      if (reading.length > 0) this.#endReaders(reading, nowMs, nextBytes, recentBytes);
    } catch (error) {
      // A failed store has no sizes. Its commit reports the failure.
      if (!(error instanceof StoreError)) throw error;
    }
  }

  warnings(): readonly Warning[] {
    return warn('TRANSFER_ENDED', this.#lastEnd?.message);
  }

  /** The warning of a copy ends early when its receiver follows the log again, or another node leads. */
  #isOver({ atMs, shard, to }: Ended, nowMs: number): boolean {
    if (nowMs - atMs >= WARNING_MS) return true;
    if (to === undefined) return false;
    const state = this.#deps.loop.shard(shard)?.progress()?.get(to)?.state;
    return state === undefined || state === 'replicate';
  }

  #recentBytes(nowMs: number): number {
    const { appendedBytes } = this.#deps.metrics.wal;
    const { sinceMs, fromBytes, bytesBefore } = this.#period;
    const bytes = appendedBytes - fromBytes;
    if (nowMs - sinceMs >= RECENT_MS) this.#period = { sinceMs: nowMs, fromBytes: appendedBytes, bytesBefore: bytes };
    return Math.max(bytes, bytesBefore);
  }

  /** Cached, because it asks every store. */
  #unusedBytes(nowMs: number): number {
    if (nowMs - this.#unused.atMs >= RECENT_MS) this.#unused = { atMs: nowMs, bytes: this.#deps.storage.unusedBytes() };
    return this.#unused.bytes;
  }

  #measureIfDue(nowMs: number, hasReaders: boolean): void {
    const { lifecycle, metrics, options, space } = this.#deps;
    const bytes = metrics.wal.appendedBytes - this.#measured.atBytes;
    const isOld = hasReaders || nowMs - this.#measured.atMs >= RECENT_MS;
    if (bytes === 0 || (!isOld && bytes < LEAST_SHARE * options.diskReserveBytes)) return;
    this.#measured = { atMs: nowMs, atBytes: metrics.wal.appendedBytes };
    space.measure().catch(lifecycle.fail);
  }

  #endReaders(reading: readonly Replica[], nowMs: number, nextBytes: number, recentBytes: number): void {
    const { loop, options, space, storage } = this.#deps;
    const kept = reading.map(({ state }) => state.store.store.keptBytes());
    const allKeptBytes = kept.reduce((sum, bytes) => sum + bytes, 0);
    for (const [at, { shard, state }] of reading.entries()) {
      const keptBytes = kept[at] ?? 0;
      for (const reader of state.readers) {
        const level = this.#levels.getOrInsertComputed(reader, () => (storage.nodeLog.isNoSpace ? 'workers' : 'full'));
        if (keptBytes < (LEAST_SHARE * options.diskReserveBytes) / reading.length) continue;
        const isStalled = nowMs - reader.readMs >= STALL_MS || (reader.to !== undefined && loop.hasHungDisk(reader.to));
        const mustEnd = isStalled
          ? space.isBelow(level, Math.max(allKeptBytes, nextBytes))
          : space.isBelow(level, nextBytes) && state.store.store.unusedBytes() < recentBytes;
        if (mustEnd) this.#end(reader, shard, keptBytes, isStalled);
      }
    }
  }

  #end(reader: OpenReader, shard: number, keptBytes: number, isStalled: boolean): void {
    const { clock, log } = this.#deps.env;
    const { to } = reader;
    const what = to === undefined ? 'a backup' : `a copy for node ${to}`;
    const faster =
      to === undefined
        ? 'Make it again over a faster connection, or when there are fewer writes'
        : 'It is tried again later. Check that node and the network, raise snapshotBytesPerSecond, or write less meanwhile';
    const message = `ended ${what}, so that writes go on: it ${isStalled ? 'made no progress' : 'was too slow'}, and the old pages that it kept (${inMiB(keptBytes)}) were about to fill the disk. ${faster}`;
    log.warn(message, { shard, keptBytes });
    this.#lastEnd = { message, atMs: clock.nowMs(), shard, to };
    reader.end(message);
  }
}
