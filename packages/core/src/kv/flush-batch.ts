/**
 * A flush batch: everything that the revision store needs for the state after one log entry. It must be committed in
 * ONE transaction, so that a crash leaves all of it or nothing: first put all `records`, then remove `deletes`, then
 * put the `meta` row. No row of a side table is in both lists.
 */
import { assert } from '../base/assert.js';
import { encodeMeta } from './meta.js';
import type { RecordRing } from './record-ring.js';
import { encodeRevisionKey, REVISION_KEY_BYTES } from './revision.js';
import { SIDE_ROW_MAIN, type SideRow } from './side-row.js';
import type { ShardState } from './shard-state.js';

/** A record to put. Both arrays stay unchanged until the batch is reported as done. */
export interface FlushRecord {
  /** 12-byte store key. */
  readonly key: Uint8Array;
  readonly record: Uint8Array;
}

/** What to write. A shard has at most one open batch. */
export interface FlushBatch {
  /** Number of the batch, from 1 on. */
  readonly id: number;
  /** Applied index and term of the store after the flush. */
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  readonly recordCount: number;
  /** Total length of the records. */
  readonly recordBytes: number;
  /**
   * Changed rows of side tables, then new records, in key order. Can be iterated more than once until the batch is
   * done.
   */
  records(): Iterable<FlushRecord>;
  /** Store keys to remove after the puts, because of physical compaction. Some may already be gone. */
  readonly deletes: readonly Uint8Array[];
  /** The encoded meta row (`meta.ts`). */
  readonly meta: Uint8Array;
}

/** Creates the batches of one shard and frees their space in the ring. */
export class FlushBatcher {
  readonly #state: ShardState;
  #batchesMade = 0;
  #batchId = 0;
  #batchEnd = 0;
  #batchIndex = 0;
  #flushedIndex: number;

  constructor(state: ShardState) {
    this.#state = state;
    this.#flushedIndex = state.appliedIndex;
  }

  /** Applied index of the store. */
  get flushedIndex(): number {
    return this.#flushedIndex;
  }

  /** Whether a batch has been made and is not done yet. */
  get isBatchOpen(): boolean {
    return this.#batchId !== 0;
  }

  /** Makes a batch after the last applied entry. */
  take(): FlushBatch {
    assert(this.#batchId === 0, 'one cut at a time');
    const state = this.#state;
    const { ring } = state;
    const meta = encodeMeta(state.meta());
    const { rows, removed } = sideRows([...state.sessions.takeRows(), ...state.lifetimes.leases.takeRows()]);
    state.sessions.packIdle(state.shardTimeMs);
    const deletes = [...removed, ...state.pendingDeletes];
    state.pendingDeletes = [];
    const from = ring.flushedNumber;
    const to = ring.nextNumber;
    this.#batchesMade += 1;
    this.#batchId = this.#batchesMade;
    this.#batchEnd = to;
    this.#batchIndex = state.appliedIndex;
    return {
      id: this.#batchId,
      appliedIndex: state.appliedIndex,
      appliedTerm: state.appliedTerm,
      recordCount: rows.length + to - from,
      recordBytes: ring.unflushedBytes + rows.reduce((sum, { record }) => sum + record.length, 0),
      records: () => recordsOf(rows, ring, from, to),
      deletes,
      meta,
    };
  }

  /** Reports that the batch is in the store. */
  done(batch: FlushBatch): void {
    assert(batch.id === this.#batchId, 'not the cut that is under way');
    this.#state.ring.markFlushed(this.#batchEnd);
    this.#flushedIndex = this.#batchIndex;
    this.#batchId = 0;
  }
}

/** Converts changed side rows into rows to put and keys to remove. */
function sideRows(changed: readonly SideRow[]): { rows: FlushRecord[]; removed: Uint8Array[] } {
  const rows: FlushRecord[] = [];
  const removed: Uint8Array[] = [];
  for (const { sub, row } of changed) {
    const key = encodeRevisionKey(SIDE_ROW_MAIN, sub);
    if (row === undefined) removed.push(key);
    else rows.push({ key, record: row });
  }
  return { rows, removed };
}

function* recordsOf(rows: readonly FlushRecord[], ring: RecordRing, from: number, to: number): Generator<FlushRecord> {
  yield* rows;
  const keys = new Uint8Array((to - from) * REVISION_KEY_BYTES);
  for (let number = from; number < to; number += 1) {
    const at = (number - from) * REVISION_KEY_BYTES;
    ring.showNumber(number, keys, at);
    yield { key: keys.subarray(at, at + REVISION_KEY_BYTES), record: ring.bytes.subarray(ring.start, ring.end) };
  }
}
