/**
 * Reads whole ranges at a pinned revision: filtered, sorted, limited and counted. The methods are generators, which
 * yield after a few milliseconds of work; all reads of one request share that budget.
 */
import { Buffer } from 'node:buffer';
import { cloneBytes } from '@kvorum/core/base/bytes.js';
import { holdsForRow, order } from '@kvorum/core/kv/comparisons.js';
import type { KeyRange, RangeOptions, Row } from '@kvorum/core/kv/read-types.js';
import { SLICE_COST_MAX, SLICE_ROWS_MAX } from '@kvorum/core/kv/reader.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Compare, GetOperation } from '@kvorum/core/kv/transaction.js';
import { keyAfter } from '@kvorum/protocol';
import { touched } from './operation.js';
import { type PackedRows, RowPacker } from './packed-rows.js';
import { ANSWER_BYTES_MAX, type Sliced } from './read-scheduler.js';
import { refusedWith } from './refused.js';

/** Filters come first, then the order, then the limit. */
export interface RangeQuery extends Omit<GetOperation, 'kind'> {
  /** Both bounds of each are included. */
  readonly filter?: RevisionFilter | undefined;
  /** Default: `key`. Rows that are equal in it are in ascending order of their keys, also with `reverse`. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value' | undefined;
  readonly reverse?: boolean | undefined;
  /** At most this many rows; 0 or absent: no limit. */
  readonly limit?: number | undefined;
  /** Without filter, in the order of keys: ends after about this many bytes, with a `nextKey`. */
  readonly bytesMax?: number | undefined;
  readonly keysOnly?: boolean | undefined;
  readonly countOnly?: boolean | undefined;
  /** The protobuf field of the rows; default 2. */
  readonly field?: number | undefined;
}

export interface RevisionFilter {
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
}

export interface RangeRows {
  readonly pages: PackedRows;
  /** Number of rows in `pages`. */
  readonly rows: number;
  /** All keys of the range, whatever the filter and the limit. */
  readonly count: number;
  /** A further row exists, and passes the filter. */
  readonly isMore: boolean;
  /** With `isMore`, without filter and in the order of keys: the first key of the rest. */
  readonly nextKey?: Uint8Array | undefined;
}

/** A revision, or a point within one (`RangeOptions`). */
export interface ReadPoint {
  readonly revision: number;
  readonly subEnd: number;
}

/** Costs, in the unit of `SLICE_COST_MAX`. */
const GET_COST = 16;
const COUNT_COST = SLICE_COST_MAX / 4;
const COUNT_KEYS_MAX = 250;
const BYTES_PER_COST = 256;
/** The memory of a {@link Ranked} besides its key and value. */
const RANKED_BYTES = 100;

/** A row to sort. The keys that are kept are Latin-1 text: a million byte arrays would stall the garbage collector. */
interface Ranked<Key = string> {
  readonly key: Key;
  readonly rank: number | Uint8Array;
}

/** One per request. */
export class RangeReader {
  readonly #machine: StateMachine;
  #cost = 0;
  #answerBytes = 0;
  #sortBytes = 0;

  constructor(machine: StateMachine) {
    this.#machine = machine;
  }

  get heldBytes(): number {
    return this.#answerBytes + this.#sortBytes;
  }

  *read(query: RangeQuery, at: ReadPoint): Sliced<RangeRows> {
    const { key, rangeEnd, filter, sortBy = 'key', countOnly } = query;
    const packer = new RowPacker(query.field);
    if (rangeEnd === undefined) {
      if (this.#isSliceOver()) yield this.heldBytes;
      const row = this.#get(key, at);
      if (row !== undefined && countOnly !== true && passes(row, filter)) this.#pack(packer, row, query);
      return { pages: packer.finish(), rows: packer.count, count: row === undefined ? 0 : 1, isMore: false };
    }
    const range = touched('read', key, rangeEnd);
    if (countOnly === true) return { pages: [], rows: 0, count: yield* this.#count(range, at), isMore: false };
    if (filter === undefined && sortBy === 'key') return yield* this.#inKeyOrder(range, query, at, packer);
    const limit = query.limit || Number.POSITIVE_INFINITY;
    const { best, count } = yield* this.#best(range, query, at, limit + 1);
    for (const ranked of best) {
      if (packer.count === limit) break;
      if (this.#isSliceOver()) yield this.heldBytes;
      const row = this.#get(Buffer.from(ranked.key, 'latin1'), at);
      if (row !== undefined) this.#pack(packer, row, query);
    }
    this.#sortBytes = 0;
    return { pages: packer.finish(), rows: packer.count, count, isMore: best.length > limit };
  }

  *holds(compare: Compare, at: ReadPoint): Sliced<boolean> {
    let keys = 0;
    let holds = true;
    const options = { keysOnly: compare.target !== 'value' };
    yield* this.#scan(touched('read', compare.key, compare.rangeEnd), options, at, (rows) => {
      keys += rows.length;
      holds = rows.every((row) => holdsForRow(compare, row));
      return holds ? SLICE_ROWS_MAX : 0;
    });
    return keys === 0 ? holdsForRow(compare, undefined) : holds;
  }

  *#inKeyOrder(range: KeyRange, query: RangeQuery, at: ReadPoint, packer: RowPacker): Sliced<RangeRows> {
    const { keysOnly = false, reverse = false, bytesMax = Number.POSITIVE_INFINITY } = query;
    const limit = query.limit || Number.POSITIVE_INFINITY;
    const nextKey = yield* this.#scan(range, { keysOnly, reverse, rowsMax: limit }, at, (rows) => {
      for (const row of rows) this.#pack(packer, row, query);
      return packer.bytes >= bytesMax ? 0 : limit - packer.count;
    });
    // The next key may be newer than the revision, so only the count tells whether there are more.
    const count = nextKey === undefined ? packer.count : yield* this.#count(range, at);
    return { pages: packer.finish(), rows: packer.count, count, isMore: count > packer.count, nextKey };
  }

  /** A merge sort that keeps only the first `most` rows of each run. Only a sort by value reads records. */
  *#best(range: KeyRange, query: RangeQuery, at: ReadPoint, most: number): Sliced<{ best: Ranked[]; count: number }> {
    const { filter, sortBy = 'key', reverse = false } = query;
    const compare = (a: Ranked<unknown>, b: Ranked<unknown>): number =>
      reverse ? order(b.rank, a.rank) : order(a.rank, b.rank);
    const rankedOf = (row: Row): Ranked<Uint8Array> => ({ key: row.key, rank: sortBy === 'key' ? 0 : row[sortBy] });
    let runs: Ranked[][] = [];
    let count = 0;
    const options = { keysOnly: sortBy !== 'value', reverse: reverse && sortBy === 'key' };
    yield* this.#scan(range, options, at, (rows) => {
      count += rows.length;
      this.#cost += 4 * rows.length;
      const passed = rows.filter((row) => passes(row, filter));
      const run = passed.map(rankedOf).sort(compare).slice(0, most).map(owned);
      // Short runs are merged at once, so that a small limit needs little memory.
      const before = most <= SLICE_ROWS_MAX ? runs.pop() : undefined;
      const kept = before === undefined ? run : [...before, ...run].sort(compare).slice(0, most);
      const earlier = before === undefined ? this.#sortBytes : 0;
      this.#sortBytes = kept.reduce((sum, ranked) => sum + RANKED_BYTES + bytesOf(ranked), earlier);
      if (this.#sortBytes > ANSWER_BYTES_MAX) throw answerTooLarge();
      runs.push(kept);
      return SLICE_ROWS_MAX;
    });
    while (runs.length > 1) {
      const merged: Ranked[][] = [];
      for (let first = 0; first < runs.length; first += 2)
        merged.push(yield* this.#merge(runs[first] ?? [], runs[first + 1] ?? [], compare, most));
      runs = merged;
    }
    return { best: runs[0] ?? [], count };
  }

  *#merge(left: Ranked[], right: Ranked[], compare: (a: Ranked, b: Ranked) => number, most: number): Sliced<Ranked[]> {
    const merged: Ranked[] = [];
    for (let leftAt = 0, rightAt = 0; merged.length < most;) {
      const a = left[leftAt];
      const b = right[rightAt];
      const next = a !== undefined && (b === undefined || compare(a, b) <= 0) ? a : b;
      if (next === undefined) break;
      if (next === a) leftAt += 1;
      else rightAt += 1;
      merged.push(next);
      this.#cost += 0.5 + bytesOf(next) / BYTES_PER_COST;
      if (this.#isSliceOver()) yield this.heldBytes;
    }
    return merged;
  }

  /**
   * Passes slices of rows to `take`, which must copy what it keeps, and returns how many more it wants. Returns the
   * key at which the scan has stopped; undefined at the end of the range.
   */
  *#scan(
    range: KeyRange,
    { keysOnly = false, reverse = false, rowsMax: first = SLICE_ROWS_MAX }: RangeOptions,
    { revision, subEnd }: ReadPoint,
    take: (rows: readonly Row[]) => number,
  ): Sliced<Uint8Array | undefined> {
    for (let rest = range, wanted = first; ;) {
      if (this.#isSliceOver()) yield this.heldBytes;
      const rowsMax = Math.min(wanted, SLICE_ROWS_MAX);
      const { rows, nextKey, cost } = this.#machine.range(rest, { revision, subEnd, keysOnly, reverse, rowsMax });
      this.#cost += GET_COST + cost + rows.length;
      for (const row of rows) this.#cost += (row.key.length + row.value.length) / BYTES_PER_COST;
      wanted = take(rows);
      if (nextKey === undefined || wanted === 0) return nextKey;
      rest = reverse ? { start: rest.start, end: keyAfter(nextKey) } : { start: nextKey, end: rest.end };
    }
  }

  *#count({ start, end }: KeyRange, { revision, subEnd }: ReadPoint): Sliced<number> {
    let count = 0;
    for (let from: Uint8Array | undefined = start; from !== undefined; this.#cost += COUNT_COST) {
      if (this.#isSliceOver()) yield this.heldBytes;
      const slice = this.#machine.count({ start: from, end }, revision, COUNT_KEYS_MAX, subEnd);
      count += slice.count;
      from = slice.nextKey;
    }
    return count;
  }

  #get(key: Uint8Array, { revision, subEnd }: ReadPoint): Row | undefined {
    const row = this.#machine.get(key, revision, subEnd);
    this.#cost += GET_COST + (row?.keyValue.length ?? 0) / BYTES_PER_COST;
    return row;
  }

  #pack(packer: RowPacker, row: Row, { keysOnly = false }: RangeQuery): void {
    this.#answerBytes += packer.add(row, keysOnly);
    if (this.#answerBytes > ANSWER_BYTES_MAX) throw answerTooLarge();
  }

  /** If so, the caller must yield: the next slice begins. */
  #isSliceOver(): boolean {
    if (this.#cost < SLICE_COST_MAX) return false;
    this.#cost = 0;
    return true;
  }
}

function passes({ createRevision, modRevision }: Row, filter: RevisionFilter | undefined): boolean {
  if (filter === undefined) return true;
  const { minCreateRevision = 0, maxCreateRevision = createRevision } = filter;
  const { minModRevision = 0, maxModRevision = modRevision } = filter;
  const isCreatedWithin = minCreateRevision <= createRevision && createRevision <= maxCreateRevision;
  return isCreatedWithin && minModRevision <= modRevision && modRevision <= maxModRevision;
}

function owned({ key, rank }: Ranked<Uint8Array>): Ranked {
  return { key: Buffer.from(key).toString('latin1'), rank: typeof rank === 'number' ? rank : cloneBytes(rank) };
}

function bytesOf({ key, rank }: Ranked): number {
  return key.length + (typeof rank === 'number' ? 0 : rank.length);
}

export function answerTooLarge(bytesMax = ANSWER_BYTES_MAX): Error {
  const message = `the read needs more than ${bytesMax} bytes of memory: set a lower limit, and read the keys in pages`;
  return refusedWith('limit', message, `answers of up to ${bytesMax} bytes`);
}
