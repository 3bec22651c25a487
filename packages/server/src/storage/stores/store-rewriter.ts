/**
 * Frees disk space: an LMDB file never shrinks, so a store with mostly unused pages is copied into its next generation,
 * in the background and one at a time per node. Writes and reads continue; only the last slices and the switch delay a
 * flush.
 *
 * If a rewrite fails (no space, a disk error, a new snapshot), the store stays as it was, and later writes use its
 * pages.
 */
import type { Clock, Log, Timer } from '../../env/env.js';
import type { FreeSpace } from '../free-space.js';
import type { FlushMutex } from './flush-mutex.js';
import type { MovableStore } from './movable-store.js';
import { StoreError, usedBytes } from '../revision-store.js';
import { snapshotSendMsMax } from '../snapshots/send-limit.js';
import type { StagingStore } from './staging-store.js';
import type { StoreCopy } from './store-copy.js';
import type { GenerationStore, StoreGenerations } from './store-generations.js';

/** When a store is rewritten. */
export interface RewriteOptions {
  /** How often the stores are checked, in milliseconds. */
  readonly lookMs: number;
  /** Bytes that must be unused, and at least half of the store: so a rewrite never writes more than it frees. */
  readonly unusedBytesMin: number;
  /** How long they must be unused, unless the disk is full: data that is deleted and written again needs its pages. */
  readonly unusedMsMin: number;
  /** Rows that are read in one turn of the loop (1,000 take some 2 ms) and written by one commit. */
  readonly sliceRows: number;
}

export const REWRITE_DEFAULTS: RewriteOptions = {
  lookMs: 5_000,
  unusedBytesMin: 32 * 1024 * 1024,
  unusedMsMin: 15_000,
  sliceRows: 1_000,
};

export interface StoreRewriterDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer' | 'setInterval'>;
  readonly space: FreeSpace;
  readonly log: Log;
  readonly stores: StoreGenerations;
  /** The node's gate: the switch to the new store happens between flushes. */
  readonly gate: FlushMutex;
  /** It is unknown which store a restart would use: the node has to stop. */
  readonly fail: (error: Error) => void;
}

/** Slices that are copied at most while a flush waits. */
const SLICES_WHILE_FLUSH_WAITS = 8;
/** After each slice, the copy pauses for as long as that took, so that others can use the disk; at most this long. */
const REST_MS_MAX = 1_000;
/** Free space that a copy needs, as a factor of the pages in use; the rest is for files that are replaced. */
const ROOM_FACTOR = 1.25;
const ROOM_BYTES_MIN = 1024 * 1024;

/** One per node with a disk. */
export class StoreRewriter {
  readonly #deps: StoreRewriterDeps;
  readonly #directory: string;
  readonly #options: RewriteOptions;
  /** Since when a shard's store meets the conditions. */
  readonly #worthSince = new WeakMap<GenerationStore, number>();
  #timer: Timer | undefined;
  #looking: Promise<void> | undefined;
  #rest: { readonly timer: Timer; readonly end: () => void } | undefined;
  #isClosed = false;

  /** @param directory on the disk with the stores */
  constructor(deps: StoreRewriterDeps, directory: string, options = REWRITE_DEFAULTS) {
    this.#deps = deps;
    this.#directory = directory;
    this.#options = options;
  }

  start(): void {
    const { lookMs } = this.#options;
    this.#timer = this.#deps.clock.setInterval(lookMs, () => this.#look(), lookMs / 4);
  }

  /** Gives up a running copy. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#rest?.timer.cancel();
    this.#rest?.end();
    await this.#looking;
  }

  #look(): void {
    if (this.#looking !== undefined || this.#isClosed) return;
    const worthwhile = this.#deps.stores.inUse.filter((store) => this.#isWorthwhile(store));
    if (worthwhile.length === 0) return;
    this.#looking = this.#rewriteAll(worthwhile).finally(() => {
      this.#looking = undefined;
    });
  }

  #isWorthwhile(shardStore: GenerationStore): boolean {
    const { store, corruption } = shardStore;
    const unusedBytes = store.unusedBytes();
    const isWorth = unusedBytes >= this.#options.unusedBytesMin && unusedBytes >= store.sizeBytes() / 2;
    if (!isWorth || corruption !== undefined) this.#worthSince.delete(shardStore);
    else if (!this.#worthSince.has(shardStore)) this.#worthSince.set(shardStore, this.#deps.clock.nowMs());
    return this.#worthSince.has(shardStore);
  }

  async #rewriteAll(stores: readonly GenerationStore[]): Promise<void> {
    const { log } = this.#deps;
    for (const store of stores) {
      try {
        await this.#rewriteIfDue(store);
      } catch (error) {
        log.warn('could not shrink a store file to free disk space; will retry later', {
          shard: store.shard,
          error: String(error),
        });
        // Restarts the waiting time, so that the next check does not retry at once.
        this.#worthSince.delete(store);
      }
    }
  }

  /** If the store has met the conditions for long enough, and there is space. */
  async #rewriteIfDue(shardStore: GenerationStore): Promise<void> {
    const { clock, space } = this.#deps;
    const roomBytes = await space.roomAbove('shrink', this.#directory);
    const isFull = roomBytes < space.bytesAt('full') - space.bytesAt('shrink');
    const sinceMs = clock.nowMs() - (this.#worthSince.get(shardStore) ?? Number.POSITIVE_INFINITY);
    if (this.#isClosed || (sinceMs < this.#options.unusedMsMin && !isFull)) return;
    const bytes = usedBytes(shardStore.store) * ROOM_FACTOR + ROOM_BYTES_MIN;
    if (bytes > roomBytes) return;
    let copiedBytes = 0;
    await space.keepFor(
      () => bytes - copiedBytes,
      () => this.#rewrite(shardStore, (copied) => (copiedBytes = copied)),
    );
  }

  async #rewrite(shardStore: GenerationStore, onCopied: (bytes: number) => void): Promise<void> {
    const { clock, gate, log } = this.#deps;
    const { sliceRows } = this.#options;
    const { shard, store } = shardStore;
    const startedMs = clock.nowMs();
    const bytesBefore = store.sizeBytes();
    // A copy that cannot keep up with the writes is given up. It has as much time as a snapshot of that size.
    const rewriteMsMax = snapshotSendMsMax(bytesBefore);
    const install = await shardStore.beginRewrite();
    if (install === undefined) return;
    try {
      const copy = await gate.run(() => Promise.resolve(store.beginCopy(install.store, sliceRows)));
      for (let isDone = false; !isDone;) {
        if (this.#isClosed) return;
        if (clock.nowMs() - startedMs > rewriteMsMax) throw new Error('shrinking could not keep up with new writes');
        onCopied(install.store.sizeBytes());
        if (copy.isNear) isDone = await gate.run(() => this.#finish(store, copy, install));
        else await this.#copySlice(copy);
      }
      this.#worthSince.delete(shardStore);
      log.info('store shrunk', { shard, bytesBefore, bytes: store.sizeBytes() });
    } catch (error) {
      // A new snapshot, or the end of the node, closes the copy.
      if (!isClosed(error)) throw error;
    } finally {
      store.endCopy();
      await install.abort();
    }
  }

  async #copySlice(copy: StoreCopy): Promise<void> {
    const { clock } = this.#deps;
    const startedMs = clock.nowMs();
    await copy.copySlice();
    if (this.#isClosed) return;
    await new Promise<void>((resolve) => {
      const restMs = Math.min(clock.nowMs() - startedMs, REST_MS_MAX);
      this.#rest = { timer: clock.setTimer(restMs, resolve), end: resolve };
    });
    this.#rest = undefined;
  }

  /** Copies the rest and switches, while no flush runs. False if too much is left for that. */
  async #finish(store: MovableStore, copy: StoreCopy, install: StagingStore): Promise<boolean> {
    for (let slices = 0; copy.isBehind; slices += 1) {
      if (slices === SLICES_WHILE_FLUSH_WAITS) return false;
      await copy.copySlice();
    }
    await copy.finish();
    try {
      await install.activate();
    } catch (error) {
      if (isClosed(error)) throw error;
      const failure = new StoreError('STORE_IO', 'could not replace the store file with its defragmented copy', error);
      store.fail(failure);
      this.#deps.fail(failure);
    }
    return true;
  }
}

function isClosed(error: unknown): boolean {
  return error instanceof StoreError && error.code === 'STORE_CLOSED';
}
