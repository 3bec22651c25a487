/**
 * Lists and counts of one keyspace. Each shows one revision. The work is done in slices of a few milliseconds, which
 * take turns with those of other reads (`read-scheduler.ts`). Most need only one slice. If another follows, the revision
 * is pinned, which protects it from compaction.
 */
import { compareBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import type { KeyRange, Row, ShardTimes } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { keyAfter, prefixEnd } from '@kvorum/protocol';
import { encodeRow } from '@kvorum/protocol/kvorum/v1/read.js';
import { SMALL_BODY_BYTES } from '../../shard/transfer-pool.js';
import type { Receiver } from '../answer-room.js';
import type { HeldPin } from '../held-revisions.js';
import type { CountOptions, ListOptions } from '../kv-service.js';
import {
  fullPages,
  type ListRequest,
  PAGE_BYTES_MAX,
  PAGE_ROWS_MAX,
  type PagedList,
  type PageLimits,
  PART_GROWTH,
  ROW_BYTES,
  type RowPage,
} from '../list-pages.js';
import { listStreaming } from '../list-streaming.js';
import { cursorNotNeeded } from '../merged/cursor.js';
import { mergedList } from '../merged/merged-list.js';
import { mergedCount } from '../merged/merged-totals.js';
import { defineOperation, type Untimed } from '../operation.js';
import { RowPacker } from '../packed-rows.js';
import { checkListOptions, checkRevision } from '../request-checks.js';
import type { ShardKvService } from '../shard-kv-service.js';
import { isLinearizable, type ShardReader } from '../shard-reader.js';

export interface CountRequest extends Untimed<CountOptions> {
  /** Leaves out the keys that have a slash after `prefix`. */
  readonly shallow?: boolean;
}

interface Pinned {
  readonly machine: StateMachine;
  readonly pin: HeldPin;
}

/** A row counts at least so much in the page of a part, so that a small page has few rows also without values. */
const PART_BYTES_PER_ROW = 32;

export const listOperations = {
  list: defineOperation<ListRequest, PagedList>({
    name: 'list',
    access: 'read',
    needs: 'keys',
    acceptsOldData: (options) => !isLinearizable(options),
    ranges: (options) => [{ access: 'read', ...rangeOf(options) }],
    check: checkListRequest,
    streaming: listStreaming,
    merge: mergedList,
    run(service, options, timeoutMs, _owner, receiver) {
      const list = new ShardList(service, options, receiver);
      return whenReadable(service, options, timeoutMs, (machine) => list.begin(machine), { receiver });
    },
  }),

  count: defineOperation<CountRequest, { readonly count: number; readonly revision: number }>({
    name: 'count',
    access: 'read',
    needs: 'keys',
    acceptsOldData: (options) => !isLinearizable(options),
    ranges: (options) => [{ access: 'read', ...rangeOf(options) }],
    check: checkCountRequest,
    merge: mergedCount,
    async run(service, options, timeoutMs, _owner, receiver) {
      const { reader, held } = service;
      let range = rangeOf(options);
      let count = 0;
      /** Returns whether another slice follows. */
      const countSlice = (machine: StateMachine, revision: number): boolean => {
        const slice =
          options.shallow === true
            ? machine.countShallow(range, options.prefix?.length ?? 0, revision)
            : machine.count(range, revision, PAGE_ROWS_MAX);
        count += slice.count;
        if (slice.nextKey !== undefined) range = { start: slice.nextKey, end: range.end };
        return slice.nextKey !== undefined;
      };
      const begin = (machine: StateMachine) => {
        const revision = options.revision ?? machine.currentRevision;
        return { machine, revision, pin: countSlice(machine, revision) ? held.hold(machine.pin(revision)) : undefined };
      };
      const { machine, revision, pin } = await whenReadable(service, options, timeoutMs, begin, { receiver });
      if (pin === undefined) return { count, revision };
      try {
        while (await reader.inTurn(machine, receiver, true, () => countSlice(machine, revision))) pin.advance();
        return { count, revision };
      } finally {
        pin.release();
      }
    },
  }),
};

function checkListRequest(request: ListRequest): void {
  // Untyped callers can pass null.
  if (request?.page === undefined) {
    checkListOptions(request);
    return;
  }
  const { page, ...options } = request;
  checkListOptions(options);
  for (const most of [page.rows, page.bytes, page.firstBytes ?? 1]) checkRevision(most, 'page');
}

function checkCountRequest(request: CountRequest): void {
  // Untyped callers can pass null.
  if (request?.shallow !== true) {
    checkListOptions(request);
    return;
  }
  const { shallow: _, ...options } = request;
  checkListOptions(options);
}

/** The list of one shard, between its pages. */
class ShardList {
  readonly #service: ShardKvService;
  readonly #options: ListRequest;
  readonly #limits: PageLimits;
  readonly #receiver: Receiver | undefined;
  /** What is left to read. */
  #range: KeyRange;
  #rowsLeft: number;
  /** The limits of the next page. It ends before a value above `#valueBytesMax`. */
  #bytesMax: number;
  #valueBytesMax: number;
  #isFinal = false;

  constructor(service: ShardKvService, options: ListRequest, receiver: Receiver | undefined) {
    const { limit = 0, page: limits = fullPages } = options;
    this.#service = service;
    // The caller may change its options before it reads the next page.
    this.#options = { ...options };
    this.#limits = limits;
    this.#receiver = receiver;
    this.#range = rangeOf(options);
    this.#rowsLeft = limit || Number.POSITIVE_INFINITY;
    this.#bytesMax = Math.min(limits.firstBytes ?? limits.bytes, limits.bytes, PAGE_BYTES_MAX);
    const mayCut = limits.isWhole !== true || limits.firstBytes !== undefined;
    this.#valueBytesMax = mayCut ? this.#bytesMax : Number.POSITIVE_INFINITY;
  }

  /** Reads the first page. */
  begin(machine: StateMachine): PagedList {
    const { held, clock } = this.#service;
    const { revision: given } = this.#options;
    const { branchId, currentRevision } = machine;
    const revision = given ?? currentRevision;
    const first = this.#readPage(machine, revision);
    const isComplete = first.nextKey === undefined && this.#limits.isWhole === true;
    // A larger page can find no memory. Its reader then drops it, and reads it again at this revision.
    const isSmall = first.rows.length + first.count * ROW_BYTES <= SMALL_BODY_BYTES;
    if (isSmall && (isComplete || (this.#rowsLeft === 0 && this.#limits.endsAtLimit === true))) {
      if (!isComplete && given !== undefined) held.leave(revision, undefined);
      return { revision, branchId, pages: onlyPage(first) };
    }
    // A list at a given revision either continues a list whose revision is already held, or has no known start time.
    const beganMs = given === undefined ? clock.nowMs() : undefined;
    const pages = this.#pagesFrom(first, { machine, pin: held.hold(machine.pin(revision)) }, beganMs);
    return { revision, branchId, pages, markFinal: () => void (this.#isFinal = true) };
  }

  async *#pagesFrom(first: RowPage, { machine, pin }: Pinned, beganMs: number | undefined): AsyncGenerator<RowPage> {
    const { reader, held } = this.#service;
    const read = (): RowPage => this.#readPage(machine, pin.revision);
    let isComplete = false;
    try {
      for (let page = first; ; page = await reader.inTurn(machine, this.#receiver, true, read)) {
        const isLast = page.nextKey === undefined;
        isComplete = isLast && this.#limits.isWhole === true;
        yield page;
        isComplete = isLast;
        if (isLast || this.#rowsLeft === 0) return;
        pin.advance();
      }
    } finally {
      // A list at a given revision holds nothing afterwards, but shows that the reader of that revision advances.
      if (!isComplete && (!this.#isFinal || beganMs === undefined)) held.leave(pin.revision, beganMs);
      pin.release();
    }
  }

  #readPage(machine: StateMachine, revision: number): RowPage {
    const { keysOnly = false, reverse = false, lifetimes } = this.#options;
    const isPart = this.#limits.isWhole !== true;
    const [bytesMax, valueBytesMax] = [this.#bytesMax, this.#valueBytesMax];
    const rows = isPart ? Math.ceil(bytesMax / PART_BYTES_PER_ROW) : PAGE_ROWS_MAX;
    const rowsMax = Math.min(this.#rowsLeft, this.#limits.rows, rows, PAGE_ROWS_MAX);
    const packer = new RowPacker();
    let bytes = 0;
    let cutBytes = 0;
    const { nextKey } = machine.scan(this.#range, { revision, keysOnly, reverse, rowsMax, bytesMax }, (row) => {
      if (row.size > valueBytesMax && row.value.length > valueBytesMax) cutBytes = row.size;
      if (cutBytes > 0) return false;
      bytes += row.size;
      packer.add(row, keysOnly, lifetimes === true ? lifetimeOf(row, this.#service) : undefined);
      return true;
    });
    const fullBytes = Math.min(this.#limits.bytes, PAGE_BYTES_MAX);
    // A part grows as if it had sent the value that it left out, because pages of one row would cost many round trips.
    const sentBytes = cutBytes <= fullBytes ? Math.max(bytesMax, cutBytes) : bytesMax;
    this.#bytesMax = Math.min(fullBytes, isPart ? PART_GROWTH * sentBytes : 2 * bytesMax);
    this.#valueBytesMax = isPart && (cutBytes === 0 || bytesMax < fullBytes) ? fullBytes : Number.POSITIVE_INFINITY;
    this.#rowsLeft -= packer.count;
    const { start, end } = this.#range;
    if (nextKey !== undefined) this.#range = reverse ? { start, end: keyAfter(nextKey) } : { start: nextKey, end };
    return { rows: packer.finishAsOne(), count: packer.count, bytes, nextKey };
  }
}

async function* onlyPage(page: RowPage): AsyncGenerator<RowPage> {
  yield page;
}

/** A time of day, because a remaining time would be wrong after the row has waited for a slow reader. */
function lifetimeOf({ lease, deadlineMs }: Row, { reader, clock }: ShardKvService): Uint8Array | undefined {
  if (lease !== 0n) return encodeRow({ hasLease: true });
  if (deadlineMs === 0) return undefined;
  return encodeRow({ expiresAtMs: Math.max(1, Math.round(clock.wallMs() + deadlineMs - reader.time().keyMs)) });
}

/** The replica's state with the revision to read, pinned. */
export function pinned(
  service: ShardKvService,
  options: ListOptions,
  timeoutMs: number | undefined,
  ranges: () => readonly KeyRange[],
): Promise<Pinned> {
  const pinIn = (machine: StateMachine): Pinned => ({ machine, pin: service.held.hold(machine.pin(options.revision)) });
  return whenReadable(service, options, timeoutMs, pinIn, { ranges });
}

/**
 * Calls `read` once, when the options allow it and the keys to read have not expired.
 * @param how with a `receiver`, the read is the first slice of a list or count, and takes its turn. With `ranges`, it
 * only prepares to read these.
 */
async function whenReadable<Found extends { readonly revision: number } | Pinned>(
  { reader, clock }: ShardKvService,
  options: ListOptions,
  timeoutMs: number | undefined,
  read: (machine: StateMachine) => Found,
  how: { readonly receiver: Receiver | undefined } | { readonly ranges: () => readonly KeyRange[] },
): Promise<Found> {
  if (options.cursor !== undefined) throw cursorNotNeeded();
  const sinceMs = clock.nowMs();
  const attempt = <Result>(leftMs: number | undefined, step: (machine: StateMachine) => Result): Promise<Result> => {
    const finish = (machine: StateMachine) =>
      'ranges' in how
        ? reader.now(() => step(machine))
        : reader.inTurn(machine, how.receiver, false, () => step(machine));
    return reader.run(options, leftMs, { sinceMs: clock.nowMs(), look: (machine) => machine, finish });
  };
  const ranges = 'ranges' in how ? how.ranges : () => [rangeOf(options)];
  const found = await attempt(timeoutMs, (machine) => expiredBy(reader, machine, options, ranges) ?? read(machine));
  if (!('keyMs' in found)) return found;
  const areDeleted = (machine: StateMachine, { shardMs, keyMs }: ShardTimes): boolean =>
    !machine.hasDue({ shardMs: Math.min(found.shardMs, shardMs), keyMs: Math.min(found.keyMs, keyMs) });
  return attempt(await reader.untilExpired(areDeleted, options, timeoutMs, sinceMs), read);
}

/** The present time, if the read would return expired keys and must not; otherwise undefined. */
function expiredBy(
  reader: ShardReader,
  machine: StateMachine,
  options: ListOptions,
  ranges: () => readonly KeyRange[],
): ShardTimes | undefined {
  const now = machine.hasDeadlines ? reader.expiryTime(options) : undefined;
  if (now === undefined || !machine.hasDue(now)) return undefined;
  // While an entry is only partly applied, the state cannot tell which keys have expired.
  if (machine.isApplying) return now;
  const all = ranges();
  if (!machine.mayHaveDue(all, now)) return undefined;
  const { keys, leases } = machine.due(now, PAGE_ROWS_MAX, PAGE_BYTES_MAX);
  const isPart = keys.length === PAGE_ROWS_MAX || keys.reduce((sum, key) => sum + key.length, 0) >= PAGE_BYTES_MAX;
  // Such a read waits only after a start, when any number of keys may have expired.
  if (isPart && !isLinearizable(options)) return now;
  // Looking for each key in each range would take longer than the leader needs to delete them.
  if (all.length > 1 && all.length * (keys.length + leases.length) > PAGE_ROWS_MAX) return now;
  const hasExpired = ({ start, end }: KeyRange): boolean =>
    [...keys, ...leases.flatMap((lease) => machine.leaseKeys(lease, start, 1))].some(
      (key) => compareBytes(key, start) >= 0 && (end === undefined || compareBytes(key, end) < 0),
    );
  return all.some(hasExpired) ? now : undefined;
}

/** The keys that a list selects. */
export function rangeOf({ prefix = EMPTY_BYTES, from = prefix, end = EMPTY_BYTES }: ListOptions): KeyRange {
  const last = prefixEnd(prefix);
  const isEarlier = end.length > 0 && (last === undefined || compareBytes(end, last) < 0);
  return { start: compareBytes(from, prefix) < 0 ? prefix : from, end: isEarlier ? end : last };
}
