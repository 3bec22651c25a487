/**
 * Divides a replica's store between two children while it serves, and builds their states. It works in rounds: each
 * copies, indexes and syncs what was flushed since the last one. So the round after the seal is short at any size.
 */
import { ChildRebuild } from '@kvorum/core/kv/child-rebuild.js';
import type { FlushBatch } from '@kvorum/core/kv/flush-batch.js';
import { decodeMeta, encodeMeta, type ShardMeta } from '@kvorum/core/kv/meta.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import { revisionKeyMain, revisionKeySub } from '@kvorum/core/kv/revision.js';
import { SIDE_ROW_MAIN } from '@kvorum/core/kv/side-row.js';
import type { StateMachine, StateMachineOptions } from '@kvorum/core/kv/state-machine.js';
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import type { Env } from '../../env/env.js';
import type { RevisionStore, StoreBatch, StorePut } from '../../storage/revision-store.js';
import type { FlushMutex } from '../../storage/stores/flush-mutex.js';
import { slotOfRow } from '../../storage/stores/row-slot.js';
import { SLICE_BYTES, StoreCopy } from '../../storage/stores/store-copy.js';
import type { Replica } from '../replica.js';
import type { RunningSplit } from './replica-state.js';

/** A few milliseconds. */
const SLICE_ROWS = 500;
const INDEX_SLICE_COST = 20_000;
/** To catch up, the copy skips pauses until it has done this many times the work of the parent's flushes. */
const SPEED_FACTOR = 3;
/** It pauses anyway when it has run that many times as long as the rest of the event loop, or for this long. */
const BURST_MS_MAX = 100;
/** The most slices that wait for their sync, and the length of a short round. */
const SLICES_MAX = 16;

export interface SplitCopyDeps extends Pick<Env, 'clock' | 'failpoints'> {
  readonly gate: FlushMutex;
  readonly parent: Replica;
  readonly machine: StateMachine;
  readonly onNear: () => void;
}

interface Half {
  readonly store: RevisionStore | undefined;
  readonly rebuild: ChildRebuild;
  readonly puts: StorePut[];
  readonly deletes: Uint8Array[];
}

/** Runs once. */
export class SplitCopy implements RunningSplit {
  isNear = false;
  readonly #deps: SplitCopyDeps;
  /** The first slot of the upper half. */
  readonly #middle: number;
  #halves: readonly Half[] = [];
  #copy: StoreCopy | undefined;
  /** The keys of the parent's running commit. */
  #flushing: Uint8Array | undefined;
  /** The newest record that was copied. A scan can see one before its commit has reported it. */
  readonly #last = { main: 0, sub: 0 };
  /** Slices to do without a pause. */
  #owedSlices = 0;
  #burstUntilMs = 0;
  readonly #commits: Promise<unknown>[] = [];
  #wake: (() => void) | undefined;
  #isCancelled = false;

  constructor(deps: SplitCopyDeps, middle: number) {
    this.#deps = deps;
    this.#middle = middle;
  }

  /** Also if the parent has stopped, or a snapshot replaces its state. Then `run` rejects, and the error means nothing. */
  get isCancelled(): boolean {
    const { parent, machine } = this.#deps;
    return this.#isCancelled || !parent.isServing || parent.machine !== machine;
  }

  /** As a quota counts them. */
  get largerHalfBytes(): number {
    return Math.max(...this.#halves.map(({ rebuild }) => rebuild.countedBytes));
  }

  get largerHalfKeys(): number {
    return Math.max(...this.#halves.map(({ rebuild }) => rebuild.keyCount));
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#wake?.();
  }

  /**
   * Resolves after the seal, with the states of both halves, when they are durable.
   * @param stores empty ones for the lower and the upper half. A half without one is only hashed.
   */
  async run(stores: readonly (RevisionStore | undefined)[], options: StateMachineOptions): Promise<StateMachine[]> {
    const { gate, machine, parent } = this.#deps;
    parent.state.split = this;
    const unsubscribe = parent.state.onChange(() => {
      if (machine.isSealed || this.isCancelled) this.#wake?.();
    });
    try {
      // The deletes of the paused compaction must reach the store first.
      do await this.#flushParent();
      while (machine.unflushedDeletes > 0);
      const [lower, upper] = await gate.run(async () => this.#begin(stores, options));
      await this.#followUntilSealed();
      await this.#flushParent();
      await this.#round();
      const sealed = this.#storedMeta();
      lower.rebuild.verifyWith(upper.rebuild, sealed);
      const machines = this.#halves.map(({ rebuild }) => rebuild.finishAt(sealed));
      for (const [at, { meta }] of machines.entries())
        this.#commit(stores[at], { puts: [], deletes: [], meta: encodeMeta(meta) });
      await this.#awaitCommits(0);
      return machines;
    } finally {
      unsubscribe();
      parent.state.split = undefined;
      if (parent.isServing) parent.schedule();
    }
  }

  beforeCommit(batch: FlushBatch, keys: Uint8Array): void {
    this.#flushing = keys;
    const slices = Math.max(batch.recordCount / SLICE_ROWS, batch.recordBytes / SLICE_BYTES);
    this.#owedSlices += SPEED_FACTOR * slices;
  }

  afterCommit(): void {
    if (this.#flushing !== undefined) this.#copy?.noteChanged(this.#flushing);
    this.#wake?.();
  }

  /** No flush may be running. */
  #begin(stores: readonly (RevisionStore | undefined)[], options: StateMachineOptions): readonly [Half, Half] {
    const { guard, state } = this.#deps.parent;
    const meta = this.#storedMeta();
    const from = state.store.store;
    const common = { ...options, storeBytes: from.sizeBytes(), onDamagedValue: guard.reportDamage.bind(guard) };
    const halfOf = (store: RevisionStore | undefined): Half => {
      // Records up to the revision of a saved index are not indexed.
      const savedRevision = store === undefined ? meta.currentRevision : undefined;
      const rebuild = new ChildRebuild({ store: store ?? EMPTY_STORE }, meta, { ...common, savedRevision });
      return { store, rebuild, puts: [], deletes: [] };
    };
    const halves = [halfOf(stores[0]), halfOf(stores[1])] as const;
    this.#halves = halves;
    this.#copy = new StoreCopy(from, { commit: (slice) => this.#divide(slice, halves) }, SLICE_ROWS);
    return halves;
  }

  async #followUntilSealed(): Promise<void> {
    const { machine, onNear } = this.#deps;
    for (let before = Number.POSITIVE_INFINITY; machine.children === undefined;) {
      const slices = await this.#round();
      await this.#awaitCommits(0);
      // Under heavy writes, rounds stop getting shorter at a length that depends only on those writes.
      if (!this.isNear && (slices <= SLICES_MAX || slices >= before)) {
        this.isNear = true;
        onNear();
      }
      before = slices;
      if (this.isNear && this.#copy?.isBehind === false && machine.children === undefined && !this.isCancelled)
        await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  /** Resolves with the number of slices that it has copied. */
  async #round(): Promise<number> {
    let slices = 0;
    for (this.#check(); this.#copy?.isBehind === true; slices += 1) {
      await this.#awaitCommits(2 * SLICES_MAX);
      if (slices > 0) await this.#pause();
      this.#check();
      await this.#copy.copySlice();
    }
    for (const half of this.#halves) await this.#index(half);
    return slices;
  }

  async #divide({ puts, deletes, meta }: StoreBatch, [lower, upper]: readonly [Half, Half]): Promise<void> {
    const last = this.#last;
    for (const put of puts) {
      const main = revisionKeyMain(put.key);
      const sub = revisionKeySub(put.key);
      const slot = slotOfRow(main, sub, put.record);
      const owner = slot !== undefined && slot >= this.#middle ? upper : lower;
      if (main === SIDE_ROW_MAIN) {
        // The place of a lease may have had one of the other half before.
        for (const half of this.#halves)
          setSideRow(half, put.key, slot === undefined || half === owner ? put.record : undefined);
      } else if ((main - last.main || sub - last.sub) > 0) {
        last.main = main;
        last.sub = sub;
        if (owner.rebuild.isIndexDue) await this.#index(owner);
        owner.rebuild.add(main, sub, put.record);
        owner.puts.push(put);
      }
    }
    for (const key of deletes) for (const half of this.#halves) setSideRow(half, key, undefined);
    for (const half of this.#halves)
      this.#commit(half.store, { puts: half.puts.splice(0), deletes: half.deletes.splice(0), meta });
  }

  async #index({ rebuild }: Half): Promise<void> {
    while (rebuild.indexSlice(INDEX_SLICE_COST)) await this.#pause();
  }

  #commit(store: RevisionStore | undefined, batch: StoreBatch): void {
    if (store === undefined) return;
    const { failpoints } = this.#deps;
    failpoints?.hit('snapshotBeforeCommit');
    const committed = store.commit(batch).then(() => failpoints?.hit('snapshotAfterCommit'));
    // `awaitCommits` gets a failure later, unless the copy has ended by then.
    committed.catch(() => undefined);
    this.#commits.push(committed);
  }

  async #awaitCommits(leftMax: number): Promise<void> {
    while (this.#commits.length > leftMax) await this.#commits.shift();
  }

  async #pause(): Promise<void> {
    const { clock } = this.#deps;
    const startMs = clock.nowMs();
    this.#owedSlices = Math.max(0, this.#owedSlices - 1);
    if (this.#owedSlices === 0 || startMs >= this.#burstUntilMs) {
      await new Promise<void>((resolve) => clock.defer(resolve));
      const nowMs = clock.nowMs();
      this.#burstUntilMs = nowMs + Math.min(SPEED_FACTOR * (nowMs - startMs), BURST_MS_MAX);
    }
    this.#check();
  }

  #flushParent(): Promise<void> {
    this.#check();
    return this.#deps.parent.state.flush();
  }

  #storedMeta(): ShardMeta {
    this.#check();
    return decodeMeta(this.#deps.parent.state.store.store.readMeta() ?? EMPTY_BYTES);
  }

  /** Call it before each use of the parent's store. */
  #check(): void {
    if (this.isCancelled) throw new Error('the split was cancelled');
  }
}

function setSideRow(half: Half, key: Uint8Array, record: Uint8Array | undefined): void {
  half.rebuild.setSideRow(revisionKeySub(key), record);
  if (record === undefined) half.deletes.push(key);
  else half.puts.push({ key, record });
}
