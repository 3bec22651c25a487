/** Builds the store of a shard from the records and leases of another system, with their revisions and versions. */
import { CHECKSUMS_LEVEL } from './feature-level.js';
import { FlushBatcher } from './flush-batch.js';
import { KeyBudget, KeyWriter } from './key-writer.js';
import { INITIAL_META, type ShardMeta } from './meta.js';
import { NO_OWNER } from './owners.js';
import { EMPTY_STORE } from './ports.js';
import { ShardState } from './shard-state.js';

const BATCH_BYTES = 8 << 20;
const BATCH_ROWS = 20_000;
const RING_BYTES = 8 * BATCH_BYTES;

/** A deletion has only its key. */
export interface ImportedRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

/** Add the records in revision order. Store a batch whenever one is full, and at the end. */
export class ImportedState {
  readonly batches: FlushBatcher;
  readonly #state: ShardState;
  readonly #writer: KeyWriter;
  #rows = 0;

  constructor(compactRevision: number) {
    this.#state = new ShardState(EMPTY_STORE, RING_BYTES, {
      ...INITIAL_META,
      // The log must not begin at 0, or a new member would get it in place of a snapshot.
      appliedIndex: 1,
      appliedTerm: 1,
      currentRevision: Math.max(1, compactRevision),
      compactRevision,
      // The other system may not have finished, so the shard compacts again.
      isCompacting: compactRevision > 0,
      featureLevel: CHECKSUMS_LEVEL,
    });
    this.#writer = new KeyWriter(this.#state, new KeyBudget());
    this.batches = new FlushBatcher(this.#state);
  }

  /** Ask after each lease and record. */
  get isBatchFull(): boolean {
    return this.#rows % BATCH_ROWS === 0 || this.#state.ring.unflushedBytes >= BATCH_BYTES;
  }

  get meta(): ShardMeta {
    return this.#state.meta();
  }

  /** The id must be new, and not 0. */
  addLease(id: bigint, ttlMs: number): void {
    this.#state.lifetimes.leases.grant(lowOf(id), lowOf(id >> 32n), ttlMs, 0, NO_OWNER);
    this.#rows += 1;
  }

  /** The next records belong to this revision. */
  advanceTo(revision: number): void {
    this.#writer.source.modRevision = revision;
    this.#state.currentRevision = Math.max(this.#state.currentRevision, revision);
  }

  addRecord(sub: number, { key, value, createRevision, version, lease }: ImportedRecord): void {
    const { source } = this.#writer;
    source.setKey(key, 0, key.length);
    source.setValue(value, 0, value.length);
    source.setLease(lowOf(lease), lowOf(lease >> 32n));
    source.createRevision = createRevision;
    source.version = version;
    this.#writer.writeImported(sub);
    this.#rows += 1;
  }
}

function lowOf(id: bigint): number {
  return Number(BigInt.asUintN(32, id));
}
