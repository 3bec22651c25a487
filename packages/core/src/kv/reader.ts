/**
 * Reads of one shard, at any revision that is not compacted. They run in slices, so that long reads don't block the
 * event loop. Reads change nothing but the index's position and the caches of prefixes and records.
 */
import { CompactedError, FutureRevisionError } from './errors.js';
import { cloneBytes, EMPTY_BYTES } from '../base/bytes.js';
import { endOfPrefix, hasPrefix, SLASH } from './claims/claim.js';
import { gapEndAt } from './gaps.js';
import type {
  CountSlice,
  Due,
  KeyRange,
  Pin,
  RangeOptions,
  RangeSlice,
  Row,
  ScannedRow,
  ShardTimes,
  SliceEnd,
} from './read-types.js';
import { leaseOf, ReusedRow, RowReader } from './row-reader.js';
import { type Revision, SUB_END } from './revision.js';
import type { ShardState } from './shard-state.js';
import { LEASE_ROWS_START } from './side-row.js';
import { ChainWalker } from './version-chain.js';
import type { RecordCache } from './record-cache.js';
import { verifyContent, verifyOutline } from './record-checksums.js';

/** Default limits of a slice. */
export const SLICE_ROWS_MAX = 1_000;
export const SLICE_BYTES_MAX = 1 << 20;

/**
 * The cost limit of a slice, so that it takes at most 5 ms. An index entry costs 1 (about 0.3 µs), also if it is too
 * new; looking up a record costs {@link RECORD_READ_COST}. Keys that were deleted before the revision cost nothing.
 */
export const SLICE_COST_MAX = 10_000;

/** Cost of reading one record from the store: 2.4 µs. */
const RECORD_READ_COST = 8;
/** Cost of finding a key from the root of the index. */
const SEEK_COST = 8;
const SCANNED_BYTES_PER_COST = 256;
/** Only a part of a slice, because the read itself follows in the same turn. */
const DUE_SCAN_COST_MAX = 2_000;

/**
 * Keys that were written in their order have neighbouring records. After so many lookups of them in the store, the rest is
 * read with a scan, which takes half the time of lookups, but costs ten of them to begin.
 */
const IN_ORDER_MIN = 32;

/** It keeps the memory around its last record, so all shards share one. */
const reusedRow = new ReusedRow();

/** Reads a shard's state. */
export class Reader {
  readonly #state: ShardState;
  readonly #walker: ChainWalker;
  readonly #rows = new RowReader();
  readonly #cache: RecordCache | undefined;
  readonly #owner: number;
  /** How many newest records neither the ring nor the cache had. */
  #misses = 0;

  constructor(state: ShardState, cache: RecordCache | undefined) {
    this.#state = state;
    this.#cache = cache;
    this.#owner = cache?.newOwner() ?? 0;
    this.#walker = new ChainWalker(state);
  }

  /** The key at a revision, or at a point within that revision. */
  get(key: Uint8Array, revision: number | undefined, subEnd = SUB_END): Row | undefined {
    const record = this.#recordOf(key, revision, subEnd);
    return record === undefined ? undefined : this.#rows.read(record);
  }

  getValue(key: Uint8Array, revision: number | undefined): Row | undefined {
    const record = this.#recordOf(key, revision, SUB_END);
    return record === undefined ? undefined : this.#rows.read(record, key);
  }

  /** The same as a row of a scan. */
  peek(key: Uint8Array, revision: number | undefined): ScannedRow | undefined {
    const record = this.#recordOf(key, revision, SUB_END);
    return record && reusedRow.read(record);
  }

  /** Reads the key's value as a command would, which never uses the cache. @throws CorruptError */
  verify(key: Uint8Array): void {
    const { index } = this.#state;
    if (index.locate(key) && !index.state.isTombstone) this.#state.requireRecord(index.state.main, index.state.sub);
  }

  #recordOf(key: Uint8Array, revision: number | undefined, subEnd: number): Uint8Array | undefined {
    const at = this.#readable(revision, subEnd);
    return this.#state.index.locate(key) ? this.#recordAt(at, subEnd) : undefined;
  }

  /** One slice of rows. */
  range(range: KeyRange, options: RangeOptions): RangeSlice {
    const rows: Row[] = [];
    const { nextKey, revision, cost } = this.#scan(range, options, this.#ownedRow, (row) => rows.push(row) > 0);
    return { rows, nextKey, revision, cost };
  }

  /**
   * The same without copies: each row is valid only while `take` runs, which must read nothing else, in any shard.
   * If it returns false, the slice ends before that row.
   */
  scan(range: KeyRange, options: RangeOptions, take: (row: ScannedRow) => boolean): SliceEnd {
    return this.#scan(range, options, (record) => reusedRow.read(record), take);
  }

  #scan<Read extends Row>(
    range: KeyRange,
    options: RangeOptions,
    read: (record: Uint8Array) => Read,
    take: (row: Read | ScannedRow) => boolean,
  ): SliceEnd {
    const { subEnd = SUB_END, reverse = false, keysOnly = false } = options;
    const revision = this.#readable(options.revision, subEnd);
    const rowsMax = options.rowsMax ?? SLICE_ROWS_MAX;
    const bytesMax = options.bytesMax ?? SLICE_BYTES_MAX;
    const costMax = options.costMax ?? SLICE_COST_MAX;
    const { index } = this.#state;
    let rows = 0;
    let bytes = 0;
    let looked = 0;
    const { recordReads } = this.#state;
    const scan = { changedAfter: wholeRevision(revision, subEnd), withLive: true, reverse };
    let nextKey: Uint8Array | undefined;
    /** Both return whether the slice goes on. The next key is then loaded. */
    const load = (isThere: boolean): boolean => {
      if (!isThere || (reverse ? index.isBelow(range.start) : !index.isBelow(range.end))) return false;
      if (rows === rowsMax || bytes >= bytesMax || this.#cost(looked, recordReads) >= costMax) return stop();
      looked += 1;
      index.load();
      return true;
    };
    const add = (row: Read | ScannedRow | undefined): boolean => {
      if (row !== undefined) {
        if (!take(row)) return stop();
        rows += 1;
        bytes += keysOnly ? row.key.length : row.keyValue.length;
      }
      return load(index.next(scan));
    };
    const stop = (): false => {
      nextKey = index.copyKey();
      return false;
    };
    let goesOn = load(index.seek(reverse ? range.end : range.start, scan));
    for (let inOrder = 0; goesOn;) {
      const { main, sub } = index.state;
      const misses = this.#misses;
      const record = keysOnly ? undefined : this.#recordAt(revision, subEnd);
      goesOn = add(keysOnly ? this.#keyRow(revision, subEnd) : record && read(record));
      inOrder = isNextRecord(main, sub, index.state) ? inOrder + this.#misses - misses : 0;
      if (!goesOn || inOrder < IN_ORDER_MIN) continue;
      this.#whileInOrder(revision, subEnd, (stored) => (goesOn = add(read(stored))));
      inOrder = 0;
    }
    return { nextKey, revision, cost: this.#cost(looked, recordReads) };
  }

  /** Reads the store from the record of the loaded key on, as long as `add` loads the key of the next record. */
  #whileInOrder(revision: number, subEnd: number, add: (record: Uint8Array) => boolean): void {
    const { index, ring, store } = this.#state;
    const { state } = index;
    const { oldestMain } = ring;
    if (state.main >= oldestMain) return;
    store.scan(state.main, state.sub, (main, sub, record) => {
      if (main !== state.main || sub !== state.sub || state.isTombstone || !this.#isNewest(revision, subEnd))
        return false;
      this.#state.recordReads += 1;
      verifyContent(main, sub, record);
      this.#cache?.add(this.#owner, main, sub, record);
      return add(record);
    });
  }

  /** Counts the keys in a range: those that are live now, corrected by those created or deleted since the revision. */
  count(range: KeyRange, revision: number | undefined, keysMax: number, subEnd = SUB_END): CountSlice {
    const at = this.#readable(revision, subEnd);
    const { index, recordReads } = this.#state;
    const scan = { changedAfter: wholeRevision(at, subEnd), withLive: false, reverse: false };
    let correction = 0;
    let looked = 0;
    let nextKey: Uint8Array | undefined;
    for (let isThere = index.seek(range.start, scan); isThere && index.isBelow(range.end); isThere = index.next(scan)) {
      if (looked === keysMax || this.#cost(looked, recordReads) >= SLICE_COST_MAX) {
        nextKey = index.copyKey();
        break;
      }
      looked += 1;
      index.load();
      if (!index.state.isTombstone) correction -= 1;
      if (this.#existsAt(at, subEnd)) correction += 1;
    }
    return { count: index.count(range.start, nextKey ?? range.end) + correction, nextKey };
  }

  /**
   * Counts the keys without a slash after their first `prefixBytes`. It skips the others, one whole prefix at a time. If
   * there are none, it remembers that, and needs no scan the next time.
   */
  countShallow(range: KeyRange, prefixBytes: number, revision: number, costMax: number): CountSlice {
    const at = this.#readable(revision, SUB_END);
    const { index, prefixes, recordReads } = this.#state;
    const { start, end } = range;
    const prefix = start.subarray(0, prefixBytes);
    if (end !== undefined && prefixes.isFlat(prefix, end, at)) return this.count(range, at, costMax);
    const scan = { changedAfter: at, withLive: true, reverse: false };
    let count = 0;
    let looked = 0;
    let isFlat = true;
    let nextKey: Uint8Array | undefined;
    for (let isThere = index.seek(start, scan); isThere && index.isBelow(end);) {
      if (this.#cost(looked, recordReads) >= costMax) {
        nextKey = index.copyKey();
        break;
      }
      const slashAt = index.indexInKey(SLASH, prefixBytes);
      looked += (slashAt < 0 ? 1 : SEEK_COST) + Math.floor((slashAt < 0 ? ~slashAt : slashAt) / SCANNED_BYTES_PER_COST);
      if (slashAt < 0) {
        index.load();
        if (this.#existsAt(at, SUB_END)) count += 1;
        isThere = index.next(scan);
      } else {
        isFlat = false;
        isThere = index.seek(endOfPrefix(index.copyKey(), slashAt), scan);
      }
    }
    if (isFlat && looked > 0 && end !== undefined) prefixes.noteFlat(prefix, { start, end: nextKey ?? end }, at);
    return { count, nextKey };
  }

  /** The row of the record {revision, sub}, if there is one and its key has this prefix. */
  writtenRow(revision: number, sub: number, prefix: Uint8Array): Row | undefined {
    const at = this.#readable(revision, SUB_END);
    const record = sub >= 0 && sub < SUB_END ? this.#state.record(at, sub) : undefined;
    const row = record && this.#rows.read(record);
    return row !== undefined && hasPrefix(row.key, prefix) ? row : undefined;
  }

  pin(revision: number | undefined, kept?: Pin): Pin {
    const { currentRevision, pins } = this.#state;
    const isKept = kept !== undefined && revision !== undefined && kept.revision <= revision;
    if (isKept && revision <= currentRevision) return pins.add(revision);
    return pins.add(this.#readable(revision, SUB_END));
  }

  /** Finds expired keys and leases. */
  due(now: ShardTimes, rowsMax: number, keyBytesMax: number): Due {
    const { lifetimes, isApplying } = this.#state;
    const keys: Uint8Array[] = [];
    if (isApplying) return { keys, leases: [] };
    // Leases first: many expired keys must not delay the end of a lock.
    const leases = lifetimes.leaseDeadlines
      .due(now.shardMs, rowsMax)
      .map(({ sub }) => lifetimes.leases.at(sub - LEASE_ROWS_START).id);
    let bytes = 0;
    for (const { main, sub } of lifetimes.deadlines.due(now.keyMs, rowsMax - leases.length)) {
      if (bytes >= keyBytesMax) break;
      const { key } = this.#rows.read(this.#state.requireRecord(main, sub, verifyOutline));
      keys.push(cloneBytes(key));
      bytes += key.length;
    }
    return { keys, leases };
  }

  /** Looks only at the index, and only if that costs less than `due`, which reads a record for each expired key. */
  mayHaveDue(ranges: readonly KeyRange[], now: ShardTimes): boolean {
    const { index, lifetimes, isApplying, currentRevision } = this.#state;
    const { deadlines, leaseDeadlines, leases } = lifetimes;
    if (isApplying || ranges.length * SEEK_COST > DUE_SCAN_COST_MAX) return true;
    const cost = ranges.reduce((sum, { start, end }) => sum + SEEK_COST + index.count(start, end), 0);
    if (cost > DUE_SCAN_COST_MAX) return true;
    const records = Math.floor(cost / RECORD_READ_COST);
    if (deadlines.due(now.keyMs, records).length + leaseDeadlines.due(now.shardMs, records).length < records)
      return true;
    const scan = { changedAfter: currentRevision, withLive: true, reverse: false };
    for (const { start, end } of ranges) {
      for (let isThere = index.seek(start, scan); isThere && index.isBelow(end); isThere = index.next(scan)) {
        index.load();
        const { deadlineSlot, leaseLow, leaseHigh } = index.state;
        if (deadlineSlot !== 0 && deadlines.timeOf(deadlineSlot) <= now.keyMs) return true;
        const lease = leaseOf(leaseLow, leaseHigh);
        if (lease !== 0n && (leases.get(lease)?.deadlineMs ?? 0) <= now.shardMs) return true;
      }
    }
    return false;
  }

  /** Cost of a slice that looked at `looked` entries; `readsBefore` is the number of record reads before it. */
  #cost(looked: number, readsBefore: number): number {
    return looked + (this.#state.recordReads - readsBefore) * RECORD_READ_COST;
  }

  /** The revision to read at, if it is still readable. A read within a revision also needs the revision before. */
  #readable(revision: number | undefined, subEnd: number): number {
    const { currentRevision, compactRevision, gaps, pins } = this.#state;
    const at = revision ?? currentRevision;
    if (at > currentRevision) throw new FutureRevisionError(at, currentRevision);
    const oldest = wholeRevision(at, subEnd);
    if (oldest < compactRevision && !pins.has(oldest)) throw new CompactedError(oldest, compactRevision);
    const gapEnd = revision === undefined ? undefined : gapEndAt(gaps, revision);
    if (gapEnd !== undefined) throw new CompactedError(at, gapEnd, true);
    return at;
  }

  /** Whether the read sees the newest record of the loaded key. */
  #isNewest(revision: number, subEnd: number): boolean {
    const { main, sub } = this.#state.index.state;
    return main < revision || (main === revision && sub < subEnd);
  }

  /** The record of the loaded key that the read sees; undefined when the key didn't exist. */
  #recordAt(revision: number, subEnd: number): Uint8Array | undefined {
    const { state } = this.#state.index;
    if (!this.#isNewest(revision, subEnd)) return this.#walker.recordAt(state.main, state.sub, revision, subEnd);
    return state.isTombstone ? undefined : this.#newestRecord(state.main, state.sub);
  }

  /** Only the newest record of a live key may come from the cache: an older one may have been compacted. */
  #newestRecord(main: number, sub: number): Uint8Array {
    if (main >= this.#state.ring.oldestMain) return this.#state.requireRecord(main, sub);
    const cached = this.#cache?.get(this.#owner, main, sub);
    if (cached !== undefined) {
      // Slices end at the same rows with and without the cache.
      this.#state.recordReads += 1;
      return cached;
    }
    const stored = this.#state.requireRecord(main, sub);
    this.#misses += 1;
    this.#cache?.add(this.#owner, main, sub, stored);
    return stored;
  }

  #existsAt(revision: number, subEnd: number): boolean {
    const { state } = this.#state.index;
    if (this.#isNewest(revision, subEnd)) return !state.isTombstone;
    return this.#recordAt(revision, subEnd) !== undefined;
  }

  /** Views of the store and the cache are invalid after the next read of the slice, so the row gets its own bytes. */
  readonly #ownedRow = (record: Uint8Array): Row =>
    this.#rows.read(this.#state.ring.bytes.buffer === record.buffer ? record : cloneBytes(record));

  /** A row without its value. For the newest version of a key this reads no record. */
  #keyRow(revision: number, subEnd: number): ScannedRow | undefined {
    const { index, lifetimes } = this.#state;
    const { state } = index;
    if (!this.#isNewest(revision, subEnd)) {
      const record = this.#recordAt(revision, subEnd);
      const row = record && this.#ownedRow(record);
      return row && { ...row, keyValue: EMPTY_BYTES, value: EMPTY_BYTES, size: row.key.length };
    }
    if (state.isTombstone) return undefined;
    const { createRevision, version, leaseLow, leaseHigh, deadlineSlot } = state;
    const key = index.copyKey();
    return {
      keyValue: EMPTY_BYTES,
      key,
      value: EMPTY_BYTES,
      createRevision,
      modRevision: state.main,
      version,
      lease: leaseOf(leaseLow, leaseHigh),
      deadlineMs: lifetimes.deadlines.timeOf(deadlineSlot),
      size: key.length,
    };
  }
}

function isNextRecord(main: number, sub: number, next: Revision): boolean {
  return next.main === main ? next.sub === sub + 1 : next.main === main + 1 && next.sub === 0;
}

/** The newest revision of which a read sees all records. */
function wholeRevision(revision: number, subEnd: number): number {
  return subEnd === SUB_END ? revision : revision - 1;
}
