/**
 * The applied state of one replica: its state machine, flushed to disk in the background, compacted in slices, and
 * replaced as a whole by a snapshot.
 */
import { CorruptError } from '@kvorum/core/kv/errors.js';
import type { FlushBatch } from '@kvorum/core/kv/flush-batch.js';
import { COMPACT_SLICE_RECORDS_MAX, type StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { FlushPolicy } from '../../storage/stores/flush-policy.js';
import { Flusher } from '../../storage/stores/flusher.js';
import { type StoreSnapshot, usedBytes } from '../../storage/revision-store.js';
import { type StepLimits, StoreCheck } from '../../storage/stores/store-check.js';
import type { Resources } from '../node-budget.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps } from '../replica-deps.js';

/** The longest slice of compaction. One delete of a range can write millions of records. */
const KEEP_UP_RECORDS_MAX = 5_000;

/** The replica, with the functions that it gets called back by. */
export type StatefulReplica = Pick<Replica, 'flushed' | 'guard' | 'schedule'>;

/** The copy of a split, as its parent sees it. */
export interface RunningSplit {
  /** Little is left to copy after a seal. */
  readonly isNear: boolean;
  beforeCommit(batch: FlushBatch, keys: Uint8Array): void;
  afterCommit(): void;
}

/** A snapshot or backup that reads the store. */
export interface OpenReader {
  /** The node that gets it; undefined for a backup. */
  readonly to: number | undefined;
  /** When it last read rows. */
  readonly readMs: number;
  /** Ends the transfer, which closes the reader. */
  readonly end: (reason: string) => void;
}

/** One per replica. */
export class ReplicaState {
  readonly readers = new Set<OpenReader>();
  /** While it is set, physical compaction is paused. */
  split: RunningSplit | undefined;
  #machine: StateMachine | undefined;
  #flusher: Flusher;
  #check: StoreCheck | undefined;
  /** The machine's count at the last call of `compactSome`. */
  #writtenRecords = 0;
  readonly #listeners = new Set<() => void>();
  readonly #replica: StatefulReplica;
  readonly #deps: ReplicaDeps;
  readonly #policy: FlushPolicy | undefined;

  /** @param policy default: the flusher's own */
  constructor(replica: StatefulReplica, deps: ReplicaDeps, machine: StateMachine, policy?: FlushPolicy) {
    this.#replica = replica;
    this.#deps = deps;
    this.#policy = policy;
    this.#machine = machine;
    this.#flusher = this.#newFlusher(machine);
  }

  /** Undefined while a snapshot is being installed. */
  get machine(): StateMachine | undefined {
    return this.#machine;
  }

  get store(): ReplicaDeps['store'] {
    return this.#deps.store;
  }

  /** Everything applied up to here is in the store, on disk. */
  get flushedIndex(): number {
    return this.#flusher.flushedIndex;
  }

  /** Calls `listener` when the state may have changed. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Calls the listeners. */
  changed(): void {
    for (const listener of this.#listeners) listener();
  }

  /** An entry was applied. */
  applied(): void {
    this.#flusher.noteApplied();
    this.changed();
  }

  /** Saves everything applied in the store. Rejects while a snapshot is being installed. */
  flush(): Promise<void> {
    if (this.#machine === undefined)
      return Promise.reject(new Error('this node is installing a snapshot; try again in a moment'));
    return this.#flusher.flush();
  }

  /** Keeps the ring within the replica's share of the node's memory. */
  limitTo({ unflushed, cached }: Pick<Resources, 'unflushed' | 'cached'>): void {
    const machine = this.#machine;
    if (machine === undefined) return;
    machine.limitRing(2 * unflushed, cached + machine.unflushedBytes);
    if (machine.unflushedBytes > unflushed) this.#flusher.hurry();
  }

  /** The present content of the store; undefined while a snapshot is being installed. */
  openSnapshot(): { readonly source: StoreSnapshot; readonly storeBytes: number } | undefined {
    if (this.#machine === undefined) return undefined;
    const { store } = this.#deps.store;
    return { storeBytes: usedBytes(store), source: store.openSnapshot() };
  }

  /** The same snapshot, which is among `readers` until it is closed. */
  track(source: StoreSnapshot, { to, end }: Omit<OpenReader, 'readMs'>): StoreSnapshot {
    const { clock } = this.#deps;
    const endOnce = (reason: string): void => {
      if (this.readers.delete(reader)) end(reason);
    };
    const reader = { to, end: endOnce, readMs: clock.nowMs() };
    this.readers.add(reader);
    return {
      meta: source.meta,
      scan: (main, sub, visit) => {
        reader.readMs = clock.nowMs();
        source.scan(main, sub, visit);
      },
      close: () => {
        this.readers.delete(reader);
        source.close();
      },
    };
  }

  /** The running check of the store. A snapshot that replaces the store ends it. */
  get check(): StoreCheck | undefined {
    return this.#check;
  }

  /** No flush may be running. Undefined while a snapshot is being installed. Throws like {@link StoreCheck}. */
  beginCheck(limits: StepLimits): StoreCheck | undefined {
    const { clock, store } = this.#deps;
    const { guard } = this.#replica;
    const onDamagedValue = guard.keepsDamagedValues ? (error: Error) => guard.reportDamage(error) : undefined;
    if (this.#machine !== undefined)
      this.#check = new StoreCheck({ clock, store: store.store, onDamagedValue }, limits);
    return this.#check;
  }

  endCheck(): void {
    this.#check = undefined;
  }

  /** One slice of physical revision compaction, if there is any. */
  compactSome(): void {
    const machine = this.#machine;
    if (machine === undefined || machine.isApplying) return;
    const written = machine.writtenRecords - this.#writtenRecords;
    this.#writtenRecords = machine.writtenRecords;
    if (!machine.isCompacting || this.split !== undefined) return;
    // Under full load, one slice between two flushes removes less than is written, and the history would fill the disk.
    const forWrites = Math.min(2 * written, KEEP_UP_RECORDS_MAX);
    const records = Math.max(forWrites, machine.isFlushing ? 0 : COMPACT_SLICE_RECORDS_MAX);
    if (records === 0) return;
    try {
      this.#compactSlice(machine, records);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      this.#replica.guard.reportDamage(error);
    }
    this.#flusher.noteApplied();
  }

  /** A snapshot is about to replace the state: nobody reads it any more. */
  beginReplacing(): void {
    this.#machine = undefined;
    this.endCheck();
  }

  /** From now on the store has another state, that of `machine`. The flusher must be stopped. */
  replace(machine: StateMachine): void {
    this.#flusher = this.#newFlusher(machine);
    this.#machine = machine;
  }

  /** Waits for a running flush and starts no more. Unflushed entries stay in the WAL. Idempotent. */
  stop(): Promise<void> {
    return this.#flusher.stop();
  }

  /** Flushes the rest if possible, then stops. */
  async close(): Promise<void> {
    if (this.#machine?.isApplying === false) await this.#flusher.flush();
    await this.#flusher.stop();
  }

  #compactSlice(machine: StateMachine, records: number): void {
    const { failpoints } = this.#deps;
    failpoints?.hit('compactionBeforeSlice');
    const isMore = machine.compactSlice(records);
    failpoints?.hit('compactionAfterSlice');
    if (isMore && !machine.isFlushing) this.#replica.schedule();
  }

  #newFlusher(source: StateMachine): Flusher {
    const { clock, gate, store, storeMetrics: metrics, fail, failpoints } = this.#deps;
    const onFlushed = (appliedIndex: number): void => {
      this.split?.afterCommit();
      this.#replica.flushed(appliedIndex);
    };
    const deps = { clock, gate, source, metrics, store: store.store, onFlushed, onFailed: fail, failpoints };
    const beforeCommit = (batch: FlushBatch, keys: Uint8Array) => {
      this.split?.beforeCommit(batch, keys);
      return this.#check?.beforeCommit(batch);
    };
    return new Flusher({ ...deps, beforeCommit }, this.#policy);
  }
}
