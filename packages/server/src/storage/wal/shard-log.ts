/**
 * The log's information about one shard, in memory; updated in the same way when records are written and when they are
 * replayed.
 */
import { EntryPlaces } from './entry-places.js';
import type { HardState } from '@kvorum/core/raft/types.js';
import type { LogStartMark, TableShard } from './payload.js';
import type { LogPosition, SnapshotMark, Tombstone } from './wal.js';

const NO_HARD_STATE: HardState = { term: 0, vote: 0, commit: 0 };
const LOG_BEGIN: LogPosition = { index: 0, term: 0 };
const NO_BYTES = new Uint8Array(0);

/** The position of a record. */
export interface RecordPlace {
  readonly segment: number;
  readonly offset: number;
  readonly bytes: number;
}

/** One per shard. Ahead of the disk by what is being written. */
export class ShardLog {
  readonly places = new EntryPlaces(1);
  hardState: HardState = NO_HARD_STATE;
  logStart: LogPosition = LOG_BEGIN;
  confState: Uint8Array = NO_BYTES;
  isRemoved = false;

  get lastIndex(): number {
    return this.places.last;
  }

  /** Replaces its index and everything after it. False if it is too far behind the end. */
  addEntry(position: LogPosition, place: RecordPlace): boolean {
    if (position.index <= this.logStart.index) return true;
    this.places.truncateFrom(position.index);
    return this.addCopied(position, place);
  }

  /** Replaces only its index: a copy never truncates. */
  addCopied({ index, term }: LogPosition, place: RecordPlace): boolean {
    if (index <= this.logStart.index) return true;
    return this.places.set(index, term, place.segment, place.offset, place.bytes);
  }

  install(mark: SnapshotMark): void {
    this.isRemoved = false;
    this.logStart = { index: mark.index, term: mark.term };
    this.confState = mark.confState;
    this.places.reset(mark.index);
  }

  /** Ignores a start before the present one. */
  compact(mark: LogStartMark): void {
    if (mark.confState !== undefined && mark.index >= this.logStart.index) this.confState = mark.confState;
    if (mark.index <= this.logStart.index) return;
    this.logStart = { index: mark.index, term: mark.term };
    this.places.dropThrough(mark.index);
  }

  /** Every segment table repeats the tombstone, so it outlives its own segment, until it is forgotten. */
  remove({ position, term, vote }: Tombstone): void {
    this.install({ ...position, confState: NO_BYTES });
    this.hardState = { term, vote, commit: 0 };
    this.isRemoved = true;
  }

  /**
   * The segment table shows the state when its segment began; on replay, the table of a later segment adds nothing new.
   */
  adopt(line: TableShard): void {
    this.isRemoved = line.isRemoved;
    this.hardState = line.hardState;
    this.confState = line.confState;
    this.compact({ ...line.logStart, confState: undefined });
  }

  toTable(): TableShard {
    return this;
  }

  termAt(index: number): number | undefined {
    if (index === this.logStart.index) return this.logStart.term;
    return index >= this.places.first && index <= this.places.last ? this.places.term(index) : undefined;
  }
}
