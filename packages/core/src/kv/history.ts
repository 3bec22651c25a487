/**
 * The history of a shard for watches: records in revision order, older ones from the store, newer ones from the memory
 * ring. It is read in slices, so that long reads don't block the event loop. Only complete commands are visible, up to
 * `currentRevision`.
 */
import { EMPTY_BYTES } from '../base/bytes.js';
import { CompactedError, CorruptError } from './errors.js';
import { KeyValueReader } from './key-value.js';
import type { RecordVisitor } from './ports.js';
import type { Row } from './read-types.js';
import { isExpired, isRecordHeader, isTombstone, RECORD_HEADER_BYTES, RecordLinks } from './record.js';
import type { Revision } from './revision.js';
import { RowReader } from './row-reader.js';
import type { ShardState } from './shard-state.js';
import { sizeClassOf, sizeOfClass } from './size-class.js';
import { verifyContent, verifyOutline } from './record-checksums.js';

/** Default limit of a slice, which takes about 2 ms. */
export const HISTORY_SLICE_RECORDS_MAX = 1_000;
export const HISTORY_SLICE_BYTES_MAX = 1 << 20;
/** Fewer for sizes, because each record needs a lookup. */
const SIZES_SLICE_RECORDS_MAX = 250;

/** Gets by how much a record has changed the state machine's `liveBytes` and `supersededBytes`. */
export type SizeVisitor = (revision: number, liveBytes: number, supersededBytes: number) => void;

/** A record of the history. The object is reused and its bytes are views, so it is valid only during the visit. */
export interface HistoryRecord {
  readonly main: number;
  readonly sub: number;
  /** Then `row` has only the key and its modRevision. */
  readonly isTombstone: boolean;
  /** Whether the key was deleted because it or its lease expired. */
  readonly isExpired: boolean;
  /** The bytes of the whole record. */
  readonly size: number;
  readonly key: Uint8Array;
  /** Created on each access. */
  readonly row: Row;
  /** The key's previous record, {0, 0} when there was none. */
  readonly previous: Revision;
}

/** Where a slice starts and ends. */
export interface HistoryOptions {
  readonly from: Revision;
  /** Stops before this record. Default: after the current revision. */
  readonly until?: Revision;
  readonly recordsMax?: number;
  /** The slice ends with the record that reaches this size. */
  readonly bytesMax?: number;
  /** `from` may be compacted: it visits the records that are left of those revisions. */
  readonly withCompacted?: boolean;
}

/** Reads a shard's history. */
export class History {
  readonly #state: ShardState;
  readonly #rows = new RowReader();

  constructor(state: ShardState) {
    this.#state = state;
  }

  /** Where the history begins: at the compactRevision, or at a lower pin, which delays the removal of records. */
  get firstRevision(): number {
    return this.#state.pins.lowest(this.#state.compactRevision);
  }

  /**
   * Calls `visit` for each record until it returns false. `visit` must not read from the shard. Returns where the next
   * slice starts: `until`, or the revision after the current one, when there are no more records yet. If that is within
   * a command, all records of that command may have been visited.
   */
  slice(options: HistoryOptions, visit: (record: HistoryRecord) => boolean): Revision {
    const { currentRevision, compactRevision, ring, store } = this.#state;
    const { from } = options;
    if (options.withCompacted !== true && from.main < this.firstRevision)
      throw new CompactedError(from.main, compactRevision);
    const end = earlier(options.until, { main: currentRevision + 1, sub: 0 });
    const recordsMax = options.recordsMax ?? HISTORY_SLICE_RECORDS_MAX;
    const bytesMax = options.bytesMax ?? HISTORY_SLICE_BYTES_MAX;
    // It keeps the memory around its last record, so it lasts only for this slice.
    const visited = new VisitedRecord();
    let records = 0;
    let bytes = 0;
    let isEnough = false;
    let next: Revision | undefined;
    const take: RecordVisitor = (main, sub, record) => {
      if (!isBefore(main, sub, end)) return false;
      if (isEnough || records >= recordsMax || bytes >= bytesMax) {
        next = { main, sub };
        return false;
      }
      records += 1;
      bytes += record.length;
      visited.show(main, sub, record);
      // Look at the next record, to see whether it has the same revision.
      isEnough = !visit(visited);
      return true;
    };
    const { oldestMain, oldestSub } = ring;
    const ringStart = { main: oldestMain, sub: oldestSub };
    if (isBefore(from.main, from.sub, ringStart) && isBefore(from.main, from.sub, end)) {
      visited.isStored = true;
      store.scan(from.main, from.sub, (main, sub, record) => isBefore(main, sub, ringStart) && take(main, sub, record));
    }
    visited.isStored = false;
    if (next === undefined) ring.scan(from.main, from.sub, take);
    if (next !== undefined) return next;
    return isBefore(from.main, from.sub, end) ? end : from;
  }

  /** Like {@link History.slice}, for sizes. `from` must be above the compactRevision, so that replaced records exist. */
  sizes(from: Revision, until: Revision, visit: SizeVisitor): Revision {
    const found: (Revision & { bytes: number; isLive: boolean; previous: Revision })[] = [];
    const next = this.slice({ from, until, recordsMax: SIZES_SLICE_RECORDS_MAX }, (record) => {
      const { main, sub, previous } = record;
      found.push({ main, sub, previous, bytes: record.size, isLive: !record.isTombstone });
      return true;
    });
    let readBytes = 0;
    for (const { main, sub, previous, bytes, isLive } of found) {
      if (readBytes >= HISTORY_SLICE_BYTES_MAX) return { main, sub };
      const old = previous.main === 0 ? undefined : this.#state.record(previous.main, previous.sub, verifyOutline);
      const oldBytes = old === undefined || isTombstone(old) ? 0 : old.length;
      readBytes += oldBytes;
      const growth = sizeOfClass(sizeClassOf(isLive ? bytes : 0)) - sizeOfClass(sizeClassOf(oldBytes));
      visit(main, growth, bytes - growth);
    }
    return next;
  }

  /** The row that {@link HistoryRecord.previous} refers to; undefined when it was a deletion or has been compacted. */
  row({ main, sub }: Revision): Row | undefined {
    const record = main === 0 ? undefined : this.#state.record(main, sub);
    return record === undefined || isTombstone(record) ? undefined : this.#rows.read(record);
  }
}

class VisitedRecord implements HistoryRecord {
  main = 0;
  sub = 0;
  isTombstone = false;
  isExpired = false;
  /** It comes from the store, and not from the ring. */
  isStored = false;
  #bytes: Uint8Array = EMPTY_BYTES;
  readonly #rows = new RowReader();
  readonly #keyValue = new KeyValueReader();
  readonly #links = new RecordLinks();

  show(main: number, sub: number, record: Uint8Array): void {
    if (!isRecordHeader(record) || !this.#keyValue.read(record, RECORD_HEADER_BYTES, record.length))
      throw new CorruptError(`record ${main}.${sub} is malformed`);
    if (this.isStored) verifyOutline(main, sub, record);
    this.main = main;
    this.sub = sub;
    this.isTombstone = isTombstone(record);
    this.isExpired = isExpired(record);
    this.#bytes = record;
  }

  get size(): number {
    return this.#bytes.length;
  }

  get key(): Uint8Array {
    return this.#bytes.subarray(this.#keyValue.keyStart, this.#keyValue.keyEnd);
  }

  get row(): Row {
    if (this.isStored) verifyContent(this.main, this.sub, this.#bytes);
    return this.#rows.read(this.#bytes);
  }

  get previous(): Revision {
    this.#links.read(this.#bytes, 0);
    return { main: this.#links.previousMain, sub: this.#links.previousSub };
  }
}

function isBefore(main: number, sub: number, { main: endMain, sub: endSub }: Revision): boolean {
  return main < endMain || (main === endMain && sub < endSub);
}

function earlier(a: Revision | undefined, b: Revision): Revision {
  return a !== undefined && isBefore(a.main, a.sub, b) ? a : b;
}
