/**
 * Lists and counts of one keyspace. Each shows one revision, which is protected from compaction meanwhile. The work is
 * done in slices of a few milliseconds, which take turns with those of other reads (`read-scheduler.ts`).
 */
import { compareBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import type { KeyRange, RangeSlice, Row, ShardTimes } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { keyAfter, prefixEnd } from '@kvorum/protocol';
import type { Receiver } from '../answer-room.js';
import type { HeldPin } from '../held-revisions.js';
import type { CountOptions, KeyValue, Listing, ListOptions } from '../kv-service.js';
import { cursorNotNeeded } from '../merged/cursor.js';
import { type ListRequest, mergedList, type PageLimits } from '../merged/merged-list.js';
import { mergedCount } from '../merged/merged-totals.js';
import { defineOperation, type Untimed } from '../operation.js';
import { checkListOptions, checkRevision } from '../request-checks.js';
import type { ShardKvService } from '../shard-kv-service.js';
import { copyRow, isLinearizable, type ShardReader } from '../shard-reader.js';
import { listStreaming } from '../streams.js';

/** Rows of a list, and index entries of a count, that one slice handles in less than 5 ms. */
const SLICE_ROWS_MAX = 1000;
const SLICE_BYTES_MAX = 256 * 1024;

export interface CountRequest extends Untimed<CountOptions> {
  /** Leaves out the keys that have a slash after `prefix`. */
  readonly shallow?: boolean;
}

interface Pinned {
  readonly machine: StateMachine;
  readonly pin: HeldPin;
}

interface ListRun {
  readonly range: KeyRange;
  readonly limit: number;
  readonly keysOnly: boolean;
  readonly reverse: boolean;
  readonly copy: (row: Row) => KeyValue;
  /** When the list started. Undefined if compaction need not wait for the list to be continued. */
  readonly beganMs: number | undefined;
  readonly page: PageLimits | undefined;
  readonly receiver: Receiver | undefined;
  nextKey: Uint8Array | undefined;
}

export const listOperations = {
  list: defineOperation<ListRequest, Listing>({
    name: 'list',
    access: 'read',
    needs: 'keys',
    acceptsOldData: (options) => !isLinearizable(options),
    ranges: (options) => [{ access: 'read', ...rangeOf(options) }],
    check: checkListRequest,
    streaming: listStreaming,
    merge: mergedList,
    async run(service, options, timeoutMs, _owner, receiver) {
      const { machine, pin } = await pinned(service, options, timeoutMs);
      const run: ListRun = {
        range: rangeOf(options),
        limit: options.limit ?? 0,
        keysOnly: options.keysOnly === true,
        reverse: options.reverse === true,
        copy: options.lifetimes === true ? (row) => withLifetime(row, service) : copyRow,
        // A list at a given revision either continues a list whose revision is already held, or has no known start time.
        beganMs: options.revision === undefined ? service.clock.nowMs() : undefined,
        page: options.page,
        receiver,
        nextKey: undefined,
      };
      return { revision: pin.revision, pages: pagesOf(service, machine, pin, run), nextKey: () => run.nextKey };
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
      const { machine, pin } = await pinned(service, options, timeoutMs);
      const { reader } = service;
      try {
        let range = rangeOf(options);
        let count = 0;
        for (let hasBegun = false; ; hasBegun = true) {
          const slice = await reader.inTurn(machine, receiver, hasBegun, () =>
            options.shallow === true
              ? machine.countShallow(range, options.prefix?.length ?? 0, pin.revision)
              : machine.count(range, pin.revision, SLICE_ROWS_MAX),
          );
          count += slice.count;
          if (slice.nextKey === undefined) return { count, revision: pin.revision };
          range = { start: slice.nextKey, end: range.end };
          pin.advance();
        }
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
  for (const most of [page.rows, page.bytes]) checkRevision(most, 'page');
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

async function* pagesOf(
  { reader, held }: ShardKvService,
  machine: StateMachine,
  pin: HeldPin,
  run: ListRun,
): AsyncGenerator<readonly KeyValue[]> {
  let isComplete = false;
  try {
    let left = run.limit === 0 ? Number.POSITIVE_INFINITY : run.limit;
    let { range } = run;
    const { keysOnly, reverse, page: limits } = run;
    const bytesMax = Math.min(limits?.bytes ?? SLICE_BYTES_MAX, SLICE_BYTES_MAX);
    for (let isLargeRowDue = false, hasBegun = false; ; hasBegun = true) {
      pin.advance();
      const rowsMax = Math.min(left, limits?.rows ?? left, SLICE_ROWS_MAX);
      const valueBytesMax: number = limits === undefined || isLargeRowDue ? Number.POSITIVE_INFINITY : bytesMax;
      const options = { revision: pin.revision, keysOnly, reverse, rowsMax, bytesMax };
      const read = () => pageOf(machine.range(range, options), valueBytesMax, run);
      const { page, nextKey, isCut }: ReturnType<typeof pageOf> = await reader.inTurn(
        machine,
        run.receiver,
        hasBegun,
        read,
      );
      isLargeRowDue = isCut;
      left -= page.length;
      run.nextKey = nextKey;
      isComplete = nextKey === undefined && limits === undefined;
      if (page.length > 0 || limits !== undefined) yield page;
      isComplete = nextKey === undefined;
      if (nextKey === undefined || left === 0) return;
      range = reverse ? { start: range.start, end: keyAfter(nextKey) } : { start: nextKey, end: range.end };
    }
  } finally {
    if (!isComplete) held.leave(pin.revision, run.beganMs);
    pin.release();
  }
}

/** Only the last row of a slice can be larger than the slice should be. */
function pageOf({ rows, nextKey }: RangeSlice, valueBytesMax: number, { copy }: ListRun) {
  const last = rows.at(-1);
  const isCut = last !== undefined && last.value.length > valueBytesMax;
  return { page: (isCut ? rows.slice(0, -1) : rows).map(copy), nextKey: isCut ? last.key.slice() : nextKey, isCut };
}

/** A time of day, because a remaining time would be wrong after the row has waited for a slow reader. */
function withLifetime(row: Row, { reader, clock }: ShardKvService): KeyValue {
  const copy = copyRow(row);
  if (row.lease !== 0n) return { ...copy, hasLease: true };
  if (row.deadlineMs === 0) return copy;
  return { ...copy, expiresAtMs: Math.max(1, Math.round(clock.wallMs() + row.deadlineMs - reader.time().keyMs)) };
}

/** The replica's state with the revision to read, pinned. Waits for the deletion of expired keys in the ranges. */
export async function pinned(
  { reader, held, clock }: ShardKvService,
  options: ListOptions,
  timeoutMs: number | undefined,
  ranges = (): readonly KeyRange[] => [rangeOf(options)],
): Promise<Pinned> {
  if (options.cursor !== undefined) throw cursorNotNeeded();
  const pinIn = (machine: StateMachine): Pinned => ({
    machine,
    pin: held.hold(reader.now(() => machine.pin(options.revision))),
  });
  const pinUnlessExpired = (machine: StateMachine) => expiredBy(reader, machine, options, ranges) ?? pinIn(machine);
  const drop = (found: Pinned | ShardTimes): void => {
    if ('pin' in found) found.pin.release();
  };
  const sinceMs = clock.nowMs();
  const found = await reader.read(options, timeoutMs, pinUnlessExpired, drop);
  if ('pin' in found) return found;
  const areDeleted = (machine: StateMachine, { shardMs, keyMs }: ShardTimes): boolean =>
    !machine.hasDue({ shardMs: Math.min(found.shardMs, shardMs), keyMs: Math.min(found.keyMs, keyMs) });
  return reader.read(options, await reader.untilExpired(areDeleted, options, timeoutMs, sinceMs), pinIn, drop);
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
  const { keys, leases } = reader.now(() => machine.due(now, SLICE_ROWS_MAX, SLICE_BYTES_MAX));
  const isPart = keys.length === SLICE_ROWS_MAX || keys.reduce((sum, key) => sum + key.length, 0) >= SLICE_BYTES_MAX;
  // Such a read waits only after a start, when any number of keys may have expired.
  if (isPart && !isLinearizable(options)) return now;
  // Looking for each key in each range would take longer than the leader needs to delete them.
  if (all.length > 1 && all.length * (keys.length + leases.length) > SLICE_ROWS_MAX) return now;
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
