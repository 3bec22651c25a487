/**
 * Lists and counts of one keyspace. Each shows one revision, which is protected from compaction meanwhile. The work is
 * done in slices of a few milliseconds, so that other work can run in between.
 */
import { compareBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import type { KeyRange, Pin, ShardTimes } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { prefixEnd } from '@kvorum/protocol';
import type { Clock } from '../env/env.js';
import { HELD_MS_MAX } from '../compaction/limits.js';
import type { KeyValue, Listing, ListOptions, ReadOptions } from './kv-service.js';
import { checkListOptions } from './request-checks.js';
import { copyRow, isLinearizable, type ShardReader } from './shard-reader.js';

/** Rows of a list, and index entries of a count, that one slice handles in less than 5 ms. */
const SLICE_ROWS_MAX = 1000;
const SLICE_BYTES_MAX = 256 * 1024;

interface Pinned {
  readonly machine: StateMachine;
  readonly pin: Pin;
}

interface ListRun {
  readonly range: KeyRange;
  readonly limit: number;
  readonly keysOnly: boolean;
  /** When the list started. Undefined if compaction need not wait for the list to be continued. */
  readonly beganMs: number | undefined;
  nextKey: Uint8Array | undefined;
}

/** One per service. */
export class Lists {
  readonly #reader: ShardReader;
  readonly #clock: Clock;
  readonly #held: HeldRevisions;

  constructor(reader: ShardReader, clock: Clock) {
    this.#reader = reader;
    this.#clock = clock;
    this.#held = new HeldRevisions(clock);
  }

  async count(
    options: Pick<ListOptions, 'prefix' | keyof ReadOptions> = {},
  ): Promise<{ readonly count: number; readonly revision: number }> {
    checkListOptions(options);
    const { machine, pin } = await this.#pinned(options);
    try {
      let range = rangeOf(options);
      let count = 0;
      for (;;) {
        const slice = this.#reader.now(() => machine.count(range, pin.revision, SLICE_ROWS_MAX));
        count += slice.count;
        if (slice.nextKey === undefined) return { count, revision: pin.revision };
        range = { start: slice.nextKey, end: range.end };
        await this.#nextTurn();
        this.#reader.requireSame(machine);
      }
    } finally {
      pin.release();
    }
  }

  async list(options: ListOptions = {}): Promise<Listing> {
    checkListOptions(options);
    const limit = options.limit ?? 0;
    const { machine, pin } = await this.#pinned(options);
    const run: ListRun = {
      range: rangeOf(options),
      limit,
      keysOnly: options.keysOnly === true,
      // A list at a given revision either continues a list whose revision is already held, or has no known start time.
      beganMs: options.revision === undefined ? this.#clock.nowMs() : undefined,
      nextKey: undefined,
    };
    return { revision: pin.revision, pages: this.#pages(machine, pin, run), nextKey: () => run.nextKey };
  }

  /** The lowest revision that a list needs, or `revision` if that is lower. */
  neededFrom(revision: number): number {
    return this.#held.neededFrom(revision);
  }

  /** Releases what running lists hold. */
  close(): void {
    this.#held.close();
  }

  async *#pages(machine: StateMachine, pin: Pin, run: ListRun): AsyncGenerator<readonly KeyValue[]> {
    let isComplete = false;
    try {
      let left = run.limit === 0 ? Number.POSITIVE_INFINITY : run.limit;
      let range = run.range;
      for (;;) {
        this.#reader.requireSame(machine);
        const rowsMax = Math.min(left, SLICE_ROWS_MAX);
        const slice = this.#reader.now(() =>
          machine.range(range, { revision: pin.revision, keysOnly: run.keysOnly, rowsMax, bytesMax: SLICE_BYTES_MAX }),
        );
        left -= slice.rows.length;
        run.nextKey = slice.nextKey;
        const page = slice.rows.map(copyRow);
        isComplete = slice.nextKey === undefined;
        if (page.length > 0) yield page;
        if (slice.nextKey === undefined || left === 0) return;
        range = { start: slice.nextKey, end: range.end };
        await this.#nextTurn();
      }
    } finally {
      if (!isComplete && run.beganMs !== undefined) this.#held.leave(pin.revision, run.beganMs);
      pin.release();
    }
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#clock.defer(resolve));
  }

  /** The replica's state with the revision to read, pinned. Waits for the deletion of expired keys in the range. */
  async #pinned(options: ListOptions): Promise<Pinned> {
    const pinIn = (machine: StateMachine): Pinned => ({ machine, pin: this.#pin(machine, options.revision) });
    const pinUnlessExpired = (machine: StateMachine) => this.#expiredBy(machine, options) ?? pinIn(machine);
    const drop = (found: Pinned | ShardTimes): void => {
      if ('pin' in found) found.pin.release();
    };
    const sinceMs = this.#clock.nowMs();
    const found = await this.#reader.read(options, pinUnlessExpired, drop);
    if ('pin' in found) return found;
    const areDeleted = (machine: StateMachine, { shardMs, keyMs }: ShardTimes): boolean =>
      !machine.hasDue({ shardMs: Math.min(found.shardMs, shardMs), keyMs: Math.min(found.keyMs, keyMs) });
    return this.#reader.read(await this.#reader.untilExpired(areDeleted, options, sinceMs), pinIn, drop);
  }

  /** The present time, if the read would return expired keys and must not; otherwise undefined. */
  #expiredBy(machine: StateMachine, options: ListOptions): ShardTimes | undefined {
    const now = machine.hasDeadlines ? this.#reader.expiryTime(options) : undefined;
    if (now === undefined || !machine.hasDue(now)) return undefined;
    // While an entry is only partly applied, the state cannot tell which keys have expired.
    if (machine.isApplying) return now;
    const { start, end } = rangeOf(options);
    const { keys, leases } = this.#reader.now(() => machine.due(now, SLICE_ROWS_MAX, SLICE_BYTES_MAX));
    const isPart = keys.length === SLICE_ROWS_MAX || keys.reduce((sum, key) => sum + key.length, 0) >= SLICE_BYTES_MAX;
    // Such a read waits only after a start, when any number of keys may have expired.
    if (isPart && !isLinearizable(options)) return now;
    const expired = [...keys, ...leases.flatMap((lease) => machine.leaseKeys(lease, start, 1))];
    const isListed = (key: Uint8Array): boolean =>
      compareBytes(key, start) >= 0 && (end === undefined || compareBytes(key, end) < 0);
    return expired.some(isListed) ? now : undefined;
  }

  #pin(machine: StateMachine, revision: number | undefined): Pin {
    return this.#held.hold(this.#reader.now(() => machine.pin(revision)));
  }
}

function rangeOf({ prefix = EMPTY_BYTES, from = prefix, end = EMPTY_BYTES }: ListOptions): KeyRange {
  const last = prefixEnd(prefix);
  const isEarlier = end.length > 0 && (last === undefined || compareBytes(end, last) < 0);
  return { start: compareBytes(from, prefix) < 0 ? prefix : from, end: isEarlier ? end : last };
}

/** Lists that started within this many milliseconds share one record, so that memory stays bounded. */
const SLOT_MS = 10_000;

/**
 * Revisions that lists of this node still need: running lists, and those that were stopped early, because their reader
 * may continue at that revision, here or on another node. Each is held for {@link HELD_MS_MAX} at most, from the start
 * of the list. One per service.
 */
class HeldRevisions {
  readonly #clock: Clock;
  /** The release function of each pin, with its revision. */
  readonly #pins = new Map<() => void, number>();
  /** Lists that were stopped early: the lowest revision by start time, in slots. */
  readonly #left = new Map<number, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The same pin, which is released after a while, so that an abandoned reader cannot block compaction. */
  hold(pin: Pin): Pin {
    const release = (): void => {
      timer.cancel();
      this.#pins.delete(release);
      pin.release();
    };
    const timer = this.#clock.setTimer(HELD_MS_MAX, release);
    this.#pins.set(release, pin.revision);
    return { revision: pin.revision, release };
  }

  /** A list at `revision` that started at `sinceMs` was stopped early. */
  leave(revision: number, sinceMs: number): void {
    this.#forgetOld();
    const slot = Math.floor(sinceMs / SLOT_MS);
    this.#left.set(slot, Math.min(revision, this.#left.get(slot) ?? revision));
  }

  /** The lowest held revision, or `revision` if that is lower. */
  neededFrom(revision: number): number {
    this.#forgetOld();
    return [...this.#pins.values(), ...this.#left.values()].reduce((lowest, held) => Math.min(lowest, held), revision);
  }

  /** Releases all pins. */
  close(): void {
    for (const release of this.#pins.keys()) release();
  }

  #forgetOld(): void {
    const oldest = Math.floor((this.#clock.nowMs() - HELD_MS_MAX) / SLOT_MS);
    for (const slot of this.#left.keys()) if (slot < oldest) this.#left.delete(slot);
  }
}
