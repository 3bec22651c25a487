/**
 * Rebuilds a state machine in one pass over the records of a store or snapshot, in revision order, and verifies the
 * content hash. The caller passes the records, so it can pause.
 *
 * A snapshot consists of a meta row and all records from the same store transaction, in revision order. To install it,
 * write both into a new store and rebuild from that.
 */
import { assert } from '../base/assert.js';
import { CorruptError } from './errors.js';
import { FEATURE_LEVEL_MAX, requireFeatureLevel } from './feature-level.js';
import { IndexBuilder } from './index-builder.js';
import { KeyValueReader } from './key-value.js';
import type { ShardMeta } from './meta.js';
import { isRecordHeader, isTombstone, RECORD_HEADER_BYTES, recordDeadline } from './record.js';
import { RevisionSet } from './revision-set.js';
import { LEASE_ROWS_START, SIDE_ROW_MAIN } from './side-row.js';
import { ShardState } from './shard-state.js';
import { RING_BYTES_MAX, StateMachine, type StateMachineDeps, type StateMachineOptions } from './state-machine.js';
import { addStored, type OnDamagedValue } from './record-checksums.js';

/** Some 2 ms. */
const INDEX_SLICE_COST = 80_000;

/** Options of the state machine, and of its rebuild. */
export interface RebuildOptions extends StateMachineOptions {
  /** Size of the store, if it is known. */
  readonly storeBytes?: number;
  /** The revision of a saved index, whose parts follow the records. The store must have all that they lack. */
  readonly savedRevision?: number | undefined;
  /** With it, a damaged value does not fail the rebuild. */
  readonly onDamagedValue?: OnDamagedValue | undefined;
}

/** Pass the meta row, call `add` for each record, then `finish`. */
export class Rebuild {
  readonly #state: ShardState;
  readonly #options: RebuildOptions;
  readonly #meta: ShardMeta;
  readonly #builder: IndexBuilder;
  readonly #keyValue = new KeyValueReader();
  readonly #savedRevision: number;
  /** The records up to that revision, if a compaction may have removed some that the saved index names. */
  readonly #stored: RevisionSet | undefined;
  #lastMain = 0;
  #lastSub = -1;
  #isFinished = false;

  /** @throws FeatureLevelError when the shard needs a newer version of kvorum */
  constructor(deps: StateMachineDeps, meta: ShardMeta, options: RebuildOptions = {}) {
    requireFeatureLevel(meta.featureLevel, options.featureLevelMax ?? FEATURE_LEVEL_MAX);
    this.#state = new ShardState(deps.store, options.ringBytesMax ?? RING_BYTES_MAX, meta, { low: 0, high: 0 });
    const { index, lifetimes } = this.#state;
    this.#builder = new IndexBuilder(index, lifetimes, options.storeBytes, options.builderBytesMax);
    this.#savedRevision = options.savedRevision ?? 0;
    this.#stored = meta.compactRevision > this.#savedRevision ? new RevisionSet() : undefined;
    this.#meta = meta;
    this.#options = options;
  }

  /** Adds the next record, or row of a side table; those come first. Does not keep `record`. @throws CorruptError */
  add(main: number, sub: number, record: Uint8Array): void {
    if (main < this.#lastMain || (main === this.#lastMain && sub <= this.#lastSub)) fail(main, sub, 'is out of order');
    this.#lastMain = main;
    this.#lastSub = sub;
    if (main === SIDE_ROW_MAIN) {
      const { sessions, lifetimes } = this.#state;
      const table = sub < LEASE_ROWS_START ? sessions : lifetimes.leases;
      if (!table.restore(sub, record)) fail(main, sub, 'is not a valid session or lease');
      return;
    }
    if (!isRecordHeader(record)) fail(main, sub, 'is malformed');
    this.#state.writtenBytes += record.length;
    this.#state.earlierRecords += 1;
    addStored(this.#state.content, main, sub, record, this.#options.onDamagedValue);
    if (main <= this.#savedRevision) {
      this.#stored?.add(main, sub);
      // A saved index has only live keys.
      if (!isTombstone(record)) return;
    }
    const fields = this.#keyValue;
    if (!fields.read(record, RECORD_HEADER_BYTES, record.length)) fail(main, sub, 'is malformed');
    if (fields.modRevision !== main) fail(main, sub, `has modRevision ${fields.modRevision}`);
    if (main > this.#meta.currentRevision)
      fail(main, sub, `is above the current revision ${this.#meta.currentRevision}`);
    const isDeletion = isTombstone(record);
    if (isDeletion !== (fields.version === 0) || isDeletion !== (fields.createRevision === 0))
      fail(main, sub, 'does not match its flags');
    // Compaction has removed the key's earlier records, and its index entry.
    if (isDeletion && (main - this.#meta.compactedTo.main || sub - this.#meta.compactedTo.sub) <= 0) return;
    if (this.#builder.isFull) this.indexSlice(Number.POSITIVE_INFINITY);
    this.#builder.add(fields, sub, recordDeadline(record), record.length);
  }

  /** Adds the next part of the saved index, after all records. Then call `indexSlice` until it returns false. */
  addSaved(part: Uint8Array): void {
    this.#builder.addSaved(part, this.#stored);
  }

  /** The next `add` would take long, unless `indexSlice` is called until it returns false. */
  get isIndexDue(): boolean {
    return this.#builder.isFull;
  }

  /** Puts some of the added records into the key index; false when all are there. `finish` does what is left. */
  indexSlice(costMax = INDEX_SLICE_COST): boolean {
    return this.#builder.slice(costMax);
  }

  /** What has been built so far. */
  protected get state(): ShardState {
    return this.#state;
  }

  /** Verifies the content hash against the meta row and returns the state machine. @throws CorruptError */
  finish(expected = this.#meta.contentHash): StateMachine {
    assert(!this.#isFinished, 'a rebuild finishes once');
    this.#isFinished = true;
    const { low, high } = this.#state.contentHash();
    const isRight = low === expected.low && high === expected.high;
    if (!isRight) {
      throw new CorruptError('the content hash of the records differs from the one in the meta row');
    }
    this.indexSlice(Number.POSITIVE_INFINITY);
    return new StateMachine(this.#state, this.#options);
  }
}

function fail(main: number, sub: number, what: string): never {
  throw new CorruptError(`record ${main}.${sub} ${what}`);
}
