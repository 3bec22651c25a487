/**
 * Reads a shard's state according to a request's options: decides when the state can be read, and converts failures.
 */
import { CorruptError } from '@kvorum/core/kv/errors.js';
import type { Row, ShardTimes } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { KvorumError } from '@kvorum/protocol';
import type { Clock } from '../env/env.js';
import { waitUntil } from '../env/wait-until.js';
import { definite } from '../shard/outcome.js';
import type { LeaseHold } from '../shard/reads/leader-lease.js';
import type { OnReadReady } from '../shard/reads/read-queue.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import { callerHasLeft, type Receiver } from './answer-room.js';
import type { KeyValue, ReadOptions } from './kv-service.js';
import { damageError, failureError, readError, staleError } from './public-errors.js';
import { ReadScheduler, type Sliced } from './read-scheduler.js';

/** How often a read checks whether the entry that it waits for was applied, in milliseconds. */
const POLL_MS = 5;

/** Old data has no history id until a leader can write one. Reads must work before that, too. */
const BEGINNING_MS_MAX = 500;

/** The steps of a read. */
export interface Reading<Found, Result> {
  /** When the request began. */
  readonly sinceMs: number;
  /** Runs again if a lease has expired meanwhile, so it must take nothing that needs a release, such as a pin. */
  look(machine: StateMachine): Found;
  /** Runs once, with what counts. */
  finish(found: Found): Result | Promise<Result>;
}

/** One per service. */
export class ShardReader {
  readonly #shard: ShardAccess;
  readonly #clock: Clock;
  readonly #turns: ReadScheduler;
  readonly #requestTimeoutMs: number;
  readonly #refusal: (() => KvorumError | undefined) | undefined;

  /**
   * @param requestTimeoutMs default time limit
   * @param refusal why reads are refused at the moment
   * @param turns the same for all shards of a node
   */
  constructor(
    shard: ShardAccess,
    clock: Clock,
    requestTimeoutMs: number,
    refusal?: () => KvorumError | undefined,
    turns = new ReadScheduler(clock),
  ) {
    this.#refusal = refusal;
    this.#shard = shard;
    this.#clock = clock;
    this.#turns = turns;
    this.#requestTimeoutMs = requestTimeoutMs;
  }

  /**
   * Returns what `look` finds in the replica's state, once the options allow the read. With a leader's lease, the clock
   * is checked after the read: if the lease has expired by then, a round of heartbeats has to confirm the result.
   */
  read<T>(options: ReadOptions, timeoutMs: number | undefined, look: (machine: StateMachine) => T): Promise<T> {
    return this.run(options, timeoutMs, { sinceMs: this.#clock.nowMs(), look, finish: (found) => found });
  }

  /** Like {@link read}, with a last step that needs no promise of its own. */
  run<Found, Result>(
    options: ReadOptions,
    timeoutMs: number | undefined,
    reading: Reading<Found, Result>,
  ): Promise<Result> {
    const refusal = this.#refusal?.();
    if (refusal !== undefined) return Promise.reject(refusal);
    if (options.consistency === 'serializable') return this.#readAtOnce(undefined, reading);
    if (options.maxStalenessMs !== undefined) return this.#readAtOnce(options.maxStalenessMs, reading);
    if (this.#shard.mayReadAtOnce()) return this.#readAtOnce(undefined, reading);
    const limitMs = timeoutMs ?? this.#requestTimeoutMs;
    // Not an async function, whose frame would be a large part of the garbage of a get.
    return this.#allowed(limitMs, true).then((hold) =>
      hold === undefined ? readFrom(this.machine(), reading) : this.#readUnderLease(hold, limitMs, reading),
    );
  }

  /**
   * Resolves when the replica's state has every write acknowledged before the call. In a history that has just begun,
   * it also waits a moment for the first leader to commit the feature level and the history id. Resolves with
   * false if the timeout has cut that moment short.
   *
   * @param isCheck only whether the node is ready: allowed also when other requests are refused
   */
  async barrier(timeoutMs = this.#requestTimeoutMs, isCheck = false): Promise<boolean> {
    const deadlineMs = this.#clock.nowMs() + timeoutMs;
    await this.#allowed(timeoutMs, false, isCheck);
    const hasBegun = (): boolean => {
      const machine = this.#shard.machine();
      return typeof machine === 'string' || machine.historyId !== 0;
    };
    if (hasBegun()) return true;
    const untilMs = Math.min(deadlineMs, this.#clock.nowMs() + BEGINNING_MS_MAX);
    return (await waitUntil(this.#clock, untilMs, hasBegun, POLL_MS)) || untilMs < deadlineMs;
  }

  /**
   * Waits until expired keys are deleted, or until the state cannot be read, which the next read then reports. Resolves
   * with the time that remains for that read. `areDeleted` gets the present expiry time, which can go backwards under a
   * new leader.
   *
   * @param sinceMs when the request began
   */
  async untilExpired(
    areDeleted: (machine: StateMachine, now: ShardTimes) => boolean,
    options: ReadOptions,
    timeoutMs: number | undefined,
    sinceMs: number,
  ): Promise<number> {
    const isDone = (): boolean => {
      const machine = this.#shard.machine();
      const now = this.expiryTime(options);
      return typeof machine === 'string' || now === undefined || areDeleted(machine, now);
    };
    const untilMs = sinceMs + (timeoutMs ?? this.#requestTimeoutMs);
    if (await waitUntil(this.#clock, untilMs, isDone, POLL_MS))
      return Math.max(1, Math.ceil(untilMs - this.#clock.nowMs()));
    throw new KvorumError(
      'TIMEOUT',
      isLinearizable(options)
        ? 'the read timed out: a key has expired, and the leader did not confirm that in time; to see the reason: kvorum health'
        : "the read timed out: by this node's clock a key expired while the node was stopped, and no leader has confirmed that; start a majority of the nodes, or read at a revision to get such keys too",
    );
  }

  /** Fails while the node refuses reads. */
  requireServing(): void {
    const refusal = this.#refusal?.();
    if (refusal !== undefined) throw refusal;
  }

  /** The time that decides when keys and leases expire. */
  time(): ShardTimes {
    return this.#shard.now();
  }

  /**
   * The read must not show keys and leases that have expired by this time; undefined if it may show all. A read of old
   * data may, except for keys that expired while this node was stopped.
   */
  expiryTime(options: ReadOptions): ShardTimes | undefined {
    if (options.revision !== undefined) return undefined;
    if (isLinearizable(options)) return this.time();
    return this.#shard.hasCaughtUp() ? undefined : { shardMs: 0, keyMs: this.time().keyMs };
  }

  /** The present state. With `isOfPast` also after a split, which may follow a write before its result is read. */
  machine(isOfPast = false): StateMachine {
    const machine = this.#shard.machine(isOfPast);
    if (typeof machine === 'string') throw failureError(definite(machine), false);
    return machine;
  }

  /**
   * Fails if the replica's state cannot be read any more, or a snapshot has replaced it: `machine` has no store then.
   */
  requireSame(machine: StateMachine): void {
    const now = this.#shard.machine(true);
    if (now === machine) return;
    throw failureError(definite(typeof now === 'string' ? now : 'catchingUp'), false);
  }

  /** Reads the state. Contradictions in the data are reported to the shard, which starts the repair. */
  now<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw this.failed(error);
    }
  }

  /** What {@link now} does with an error of the state. Returns the error to throw. */
  failed(error: unknown): unknown {
    if (!(error instanceof CorruptError)) return readError(error);
    this.#shard.foundCorrupt(error);
    return damageError(error, this.#shard.keepsDamagedValues());
  }

  /**
   * Call it before proposing a command that uses the values of these keys. Applying it to a damaged one stops the
   * replica, so a replica that nothing could repair refuses the command instead.
   */
  requireIntact(keys: () => readonly Uint8Array[]): void {
    const machine = this.#shard.machine();
    if (typeof machine === 'string' || !this.#shard.keepsDamagedValues()) return;
    for (const key of keys()) this.now(() => machine.verify(key));
  }

  /** Runs the work to its end, and lets other work run between its slices. */
  inSlices<Result>(machine: StateMachine, work: Sliced<Result>): Promise<Result> {
    const slice = () => work.next();
    return this.#turns.run(() => {
      this.requireSame(machine);
      return this.now(slice);
    });
  }

  /** One slice of a list or count, in its turn, unless the caller has left by then. */
  inTurn<T>(machine: StateMachine, receiver: Receiver | undefined, hasBegun: boolean, read: () => T): Promise<T> {
    return this.#turns.run(() => {
      if (receiver?.isGone === true) throw callerHasLeft;
      this.requireSame(machine);
      return { done: true, value: this.now(read) };
    }, hasBegun);
  }

  /** Reads after a wait. Until then, `revision` and the points within it stay readable. */
  async after<T>(wait: Promise<void>, machine: StateMachine, revision: number, read: () => T): Promise<T> {
    const kept = machine.keepHistory();
    const pins = [revision - 1, revision].filter((at) => at >= kept.revision).map((at) => machine.pin(at, kept));
    kept.release();
    try {
      await wait;
      this.requireSame(machine);
      return this.now(read);
    } finally {
      for (const pin of pins) pin.release();
    }
  }

  /** Lets other work run between two slices of a long read. */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#clock.defer(resolve));
  }

  #readAtOnce<Found, Result>(maxStalenessMs: number | undefined, reading: Reading<Found, Result>): Promise<Result> {
    return new Promise((resolve) =>
      resolve(readFrom(maxStalenessMs === undefined ? this.machine() : this.#freshMachine(maxStalenessMs), reading)),
    );
  }

  #readUnderLease<Found, Result>(
    hold: LeaseHold,
    limitMs: number,
    reading: Reading<Found, Result>,
  ): Result | Promise<Result> {
    try {
      const found = reading.look(this.machine());
      if (hold.isHeld()) return reading.finish(found);
    } catch (error) {
      // A failure is a result of the read, too.
      if (hold.isHeld()) throw error;
    }
    const leftMs = Math.max(1, reading.sinceMs + limitMs - this.#clock.nowMs());
    return this.#allowed(leftMs, false).then(() => readFrom(this.machine(), reading));
  }

  /** The state, if it is known to be fresh enough. Does not wait. */
  #freshMachine(maxStalenessMs: number): StateMachine {
    const machine = this.machine();
    const stalenessMs = this.#shard.stalenessMs();
    if (stalenessMs === undefined || stalenessMs > maxStalenessMs) throw staleError(stalenessMs, maxStalenessMs);
    return machine;
  }

  /** Resolves when the replica's state can be read, with the lease if one allows it. */
  #allowed(timeoutMs: number, mayUseLease: boolean, isCheck = false): Promise<LeaseHold | undefined> {
    return new Promise((resolve, reject) => {
      const onReady: OnReadReady = (failure, hold) => {
        if (failure === undefined) resolve(hold);
        else reject(failureError(failure, false));
      };
      this.#shard.readBarrier(timeoutMs, onReady, mayUseLease, isCheck);
    });
  }
}

function readFrom<Found, Result>(machine: StateMachine, reading: Reading<Found, Result>): Result | Promise<Result> {
  return reading.finish(reading.look(machine));
}

export function isLinearizable({ consistency }: ReadOptions): boolean {
  return consistency !== 'serializable' && consistency !== 'maxStaleness';
}

/** A row whose bytes belong to the caller. */
export function copyRow(row: Row): KeyValue {
  return keyValueOf(row, row.key.slice(), row.value.slice());
}

/** The numbers of a row, with copies of its key and value. */
export function keyValueOf(
  row: Pick<KeyValue, 'createRevision' | 'modRevision' | 'version' | 'lease'>,
  key: Uint8Array,
  value: Uint8Array,
): KeyValue {
  const { createRevision, modRevision, version, lease = 0n } = row;
  const copy = { key, value, createRevision, modRevision, version };
  return lease === 0n ? copy : Object.defineProperty(copy, 'lease', { value: lease });
}
