/**
 * Flushes one shard in the background: decides when to take the unflushed changes of its state machine (a batch),
 * commits them as one transaction, and reports the result.
 *
 * Only one flush runs per node (the gate), and the batch is taken when its turn comes, so it has everything applied
 * until then. A failed commit is never retried: `onFailed` stops the node.
 */
import type { FlushBatch } from '@kvorum/core/kv/flush-batch.js';
import { assert } from '@kvorum/core/base/assert.js';
import type { Clock, Timer } from '../../env/env.js';
import type { Failpoints } from '../../env/failpoints.js';
import type { StoreMetrics } from '../../env/node-metrics.js';
import type { FlushMutex } from './flush-mutex.js';
import { DEFAULT_FLUSH_POLICY, type FlushPolicy, flushDue } from './flush-policy.js';
import { gatherInSlices } from '../gathered-batch.js';
import type { RevisionStore } from '../revision-store.js';

/** What is flushed: a part of core/kv's StateMachine. All methods are synchronous. */
export interface FlushSource {
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  readonly unflushedRecords: number;
  /** Deletes of compaction that are not flushed. */
  readonly unflushedDeletes: number;
  readonly unflushedBytes: number;
  /** True within a sliced command, whose changes must not be split. */
  readonly isApplying: boolean;
  takeFlushBatch(): FlushBatch;
  flushDone(batch: FlushBatch): void;
}

/** Parts that a flusher uses. */
export interface FlusherDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer' | 'defer'>;
  /** Shared by all shards of the node. */
  readonly gate: FlushMutex;
  readonly source: FlushSource;
  readonly store: RevisionStore;
  /** Sees each batch and its store keys while the store is still unchanged. The commit waits for its promise. */
  readonly beforeCommit?: ((batch: FlushBatch, keys: Uint8Array) => Promise<void> | undefined) | undefined;
  /**
   * Everything up to this applied index and term is durable: the WAL can free segments. Called in the same turn as
   * `source.flushDone`.
   */
  readonly onFlushed: (appliedIndex: number, appliedTerm: number) => void;
  readonly metrics?: StoreMetrics | undefined;
  /** A commit failed. Called at most once. */
  readonly onFailed: (error: Error) => void;
  readonly failpoints?: Failpoints | undefined;
}

interface Waiter {
  readonly index: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** Flushes one state machine into one store. When a snapshot is installed, all three are replaced. */
export class Flusher {
  readonly #deps: FlusherDeps;
  readonly #policy: FlushPolicy;
  #flushedIndex: number;
  /** Since when there are unflushed changes. */
  #dirtySinceMs: number | undefined;
  #timer: Timer | undefined;
  /** A turn at the gate that was requested and has not ended. */
  #running: Promise<void> | undefined;
  #isForced = false;
  #waiters: Waiter[] = [];
  #failure: Error | undefined;
  #isStopped = false;

  /** The state machine must match the store: just rebuilt from it, or both empty. */
  constructor(deps: FlusherDeps, policy: FlushPolicy = DEFAULT_FLUSH_POLICY) {
    this.#deps = deps;
    this.#policy = policy;
    this.#flushedIndex = deps.source.appliedIndex;
  }

  /** Applied index that is durable in the store. */
  get flushedIndex(): number {
    return this.#flushedIndex;
  }

  /** Call it after each turn that applied something. Cheap if nothing is due. */
  noteApplied(): void {
    if (this.#isStopped || this.#failure !== undefined || this.#running !== undefined) return;
    const { clock, gate, source } = this.#deps;
    const unflushed = {
      rows: rowsOf(source),
      bytes: source.unflushedBytes,
      isIndexAhead: source.appliedIndex > this.#flushedIndex,
    };
    const dirtyForMs = this.#dirtySinceMs === undefined ? 0 : (clock.nowMs() - this.#dirtySinceMs) / gate.ageFactor;
    const due = this.#isForced ? 'now' : flushDue(this.#policy, unflushed, dirtyForMs);
    if (due === 'clean') return;
    this.#dirtySinceMs ??= clock.nowMs();
    if (due === 'now' && !source.isApplying) this.#start();
    else this.#timer ??= clock.setTimer(this.#policy.ageMsMax, () => this.#onTimer());
  }

  /**
   * Flushes now, regardless of the policy: if the WAL needs space, and at a normal stop. Resolves when everything
   * applied so far is durable.
   */
  flush(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    assert(!this.#isStopped, 'flush after stop');
    const index = this.#deps.source.appliedIndex;
    if (index === this.#flushedIndex && rowsOf(this.#deps.source) === 0) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#waiters.push({ index, resolve, reject });
      this.#isForced = true;
      this.noteApplied();
    });
  }

  /** Flushes as soon as the gate allows, because the node needs the memory. */
  hurry(): void {
    this.#isForced = true;
    this.noteApplied();
  }

  /**
   * Starts no more flushes and waits for a running one. Unflushed entries stay in the WAL. Waiting `flush` calls are
   * rejected. Idempotent.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#running;
    this.#rejectWaiters(new Error('the flusher was stopped'));
  }

  #onTimer(): void {
    this.#timer = undefined;
    this.noteApplied();
  }

  #start(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#running = this.#deps.gate
      .run(() => this.#flushOnce())
      .then(
        () => this.#onTurnEnded(),
        (error: unknown) => this.#fail(error),
      );
  }

  async #flushOnce(): Promise<void> {
    const { source, store } = this.#deps;
    // A sliced command may have begun since the turn was requested: the next noteApplied requests another one.
    if (this.#isStopped || source.isApplying) return;
    this.#isForced = false;
    this.#dirtySinceMs = undefined;
    const { clock, gate, metrics, failpoints } = this.#deps;
    const startedMs = clock.nowMs();
    failpoints?.hit('flushBeforeCut');
    const batch = source.takeFlushBatch();
    const slices = gatherInSlices({ puts: batch.records(), deletes: batch.deletes, meta: batch.meta });
    let slice = slices.next();
    for (; slice.done !== true; slice = slices.next()) await new Promise<void>((resolve) => clock.defer(resolve));
    const rows = slice.value;
    const preparing = this.#deps.beforeCommit?.(batch, rows.keys);
    if (preparing !== undefined) await preparing;
    const compacts = batch.deletes.length > 0;
    failpoints?.hit(compacts ? 'compactionBeforeCommit' : 'flushBeforeCommit');
    gate.commitStartedMs = clock.nowMs();
    try {
      await store.commit(rows);
    } finally {
      gate.commitStartedMs = undefined;
    }
    failpoints?.hit(compacts ? 'compactionAfterCommit' : 'flushAfterCommit');
    source.flushDone(batch);
    if (metrics !== undefined) {
      metrics.flushedRecords += batch.recordCount;
      metrics.flushMs.observe(clock.nowMs() - startedMs);
    }
    this.#flushedIndex = batch.appliedIndex;
    this.#deps.onFlushed(batch.appliedIndex, batch.appliedTerm);
    failpoints?.hit('flushAfterRelease');
  }

  #onTurnEnded(): void {
    this.#running = undefined;
    const done = this.#waiters.filter(({ index }) => index <= this.#flushedIndex);
    this.#waiters = this.#waiters.filter(({ index }) => index > this.#flushedIndex);
    for (const { resolve } of done) resolve();
    this.#isForced = this.#waiters.length > 0;
    this.noteApplied();
  }

  #fail(error: unknown): void {
    this.#running = undefined;
    this.#failure = error instanceof Error ? error : new Error('a flush failed', { cause: error });
    this.#rejectWaiters(this.#failure);
    this.#deps.onFailed(this.#failure);
  }

  #rejectWaiters(error: Error): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const { reject } of waiters) reject(error);
  }
}

/** Rows that a batch would write or remove. */
function rowsOf(source: FlushSource): number {
  return source.unflushedRecords + source.unflushedDeletes;
}
