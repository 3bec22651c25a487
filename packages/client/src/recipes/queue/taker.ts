/**
 * Hands jobs to all callers of one client that wait for them, in order of arrival. One loop does this for all of them,
 * so they share its round trips, its watch and its lease. It takes no job that nobody is waiting for.
 *
 * A worker with a high concurrency is served in two halves, each with its own transaction, so that the server can
 * work on one half while this program works on the other.
 */
import { recipePrefix } from '@kvorum/protocol/internal/recipe-keys.js';
import { ClientError } from '../../base/errors.js';
import type { History } from '../../servers/history.js';
import { needsNewKeys, needsNewRead, type RecipeDeps } from '../recipe.js';
import { FreeJobs } from './free-jobs.js';
import { type Hold, Holder, RUN_JOBS_MIN, type SharedLease, type Take } from './holder.js';
import { keysOf } from './job-keys.js';
import { queuePrefix } from './queue-prefix.js';

export interface Wish {
  /** The deadline on the client's clock, or infinity. */
  readonly endMs: number;
  readonly signal: AbortSignal | undefined;
  /** True for `work`, which must call {@link Taker.stoppedWorking}, and can do with slightly old knowledge. */
  readonly isWorker: boolean;
  /** How many callers come and go together with this one, including itself. */
  readonly concurrency: number;
}

interface Waiter extends Omit<Wish, 'endMs'> {
  /** The number of the first catch-up that is recent enough for it. */
  catchUp: number;
  /** Whether a transaction is taking a job for it. */
  isServed: boolean;
  /** Run when it leaves. */
  readonly cleanUps: (() => void)[];
  readonly resolve: (hold: Hold | undefined) => void;
  readonly reject: (error: unknown) => void;
}

/** A take whose jobs go to certain waiters. */
interface Serving {
  readonly take: Take;
  /** Settles when the waiters have their jobs, or know that they get none. */
  readonly done: Promise<void>;
  isDone: boolean;
}

/** The most jobs that one transaction can take. */
const ROUND_JOBS_MAX = 63;
/** A busy worker notices this late that an earlier job has become free. */
const CATCH_UP_MS = 100;
/** If this many takes in a row fail without showing which jobs were taken, a catch-up has to tell. */
const LOSSES_MAX = 3;
/** How long a cancelled caller waits for a job that is being taken for it, so that the attempt is not wasted. */
const CANCEL_GRACE_MS = 1_000;
/** An overdue caller checks this often that the servers answer, and gives them this long. */
const PROBE_EVERY_MS = 1_000;
const PROBE_TIMEOUT_MS = 2_500;

export class Taker {
  readonly holder: Holder;
  readonly #deps: RecipeDeps;
  readonly #name: string;
  /** Only the loop changes these two, at the start of a round. */
  #prefix: string;
  #free: FreeJobs;
  #waiters = new Set<Waiter>();
  /** Those whose time is over. They leave as soon as it is known that no job is free. */
  readonly #overdue = new Set<Waiter>();
  /** The jobs that `work` is running, by name, each with its claim. */
  readonly #working = new Map<string, Hold['claim']>();
  #isRunning = false;
  /** Ends the loop's wait for a free job. */
  #sleep: AbortController | undefined = undefined;
  /** Ends the loop's wait for more callers. */
  #wake: (() => void) | undefined = undefined;
  /** Catch-ups are numbered: the last that has begun, and the one that the latest waiter needs. */
  #catchUp = 0;
  #catchUpNeeded = 0;
  #caughtUpMs = Number.NEGATIVE_INFINITY;
  #losses = 0;

  constructor(deps: RecipeDeps, name: string, timeoutMs: number) {
    this.#deps = deps;
    this.#name = name;
    this.#prefix = recipePrefix('queue', name);
    this.holder = new Holder(deps, timeoutMs, {
      isRunning: () => this.#isRunning,
      hasWaiters: () => this.#waiters.size > 0,
    });
    this.#free = this.#newFreeJobs();
  }

  /** Resolves with undefined if the servers have no free job at the deadline. */
  take({ endMs, signal, isWorker, concurrency }: Wish): Promise<Hold | undefined> {
    const { clock, aborts } = this.#deps;
    if (signal?.aborted === true) return Promise.reject(cancelled(signal));
    return new Promise((resolve, reject) => {
      const waiter: Waiter = {
        signal,
        isWorker,
        concurrency,
        catchUp: 0,
        isServed: false,
        cleanUps: [],
        resolve,
        reject,
      };
      this.#waiters.add(waiter);
      if (signal !== undefined) waiter.cleanUps.push(aborts.listen(signal, () => this.#cancel(waiter, signal)));
      if (!isWorker) this.#askForCatchUp(waiter);
      const leftMs = endMs - clock.nowMs();
      if (leftMs <= 0) this.#timeIsOver(waiter);
      else if (Number.isFinite(leftMs)) this.#later(waiter, leftMs, () => this.#timeIsOver(waiter));
      this.#wake?.();
      if (this.#isRunning) return;
      this.#isRunning = true;
      // Callers that arrive in the same turn share the first round.
      void Promise.resolve().then(() => this.#run());
    });
  }

  stoppedWorking(hold: Hold): void {
    if (this.#working.get(hold.keys.name) === hold.claim) this.#working.delete(hold.keys.name);
    // A job that is tried again without a delay comes before the jobs that are known to be free.
    if (hold.isFreed) this.#catchUpNeeded = this.#catchUp + 1;
    if (hold.isLost) this.#sleep?.abort();
  }

  /** For a job that was not started. A first attempt can be undone. If this fails, the holder gives the job back. */
  putBack(hold: Hold): void {
    const { mark, tries } = hold.keys;
    this.holder.end(hold, { deletes: [mark, hold.attempt === 1 ? tries : undefined] }).catch(() => undefined);
  }

  #newFreeJobs(): FreeJobs {
    // A job that outlasts its lease here can still count as done, unless this worker itself starts it again.
    const isExcluded = (name: string): boolean => this.#working.get(name)?.shared.lease.signal.aborted === true;
    return new FreeJobs(this.#deps, this.#prefix, isExcluded);
  }

  /** Returns the waiter, so that it can be given its result. Idempotent. */
  #leave(waiter: Waiter): Waiter {
    this.#waiters.delete(waiter);
    this.#overdue.delete(waiter);
    for (const cleanUp of waiter.cleanUps) cleanUp();
    if (this.#waiters.size > 0) return waiter;
    // The garbage collector would keep all later waiters of an old set alive until its next full run.
    this.#waiters = new Set();
    this.#sleep?.abort();
    return waiter;
  }

  /** Does nothing if the waiter has left by then. */
  #later(waiter: Waiter, delayMs: number, run: () => void): void {
    if (!this.#waiters.has(waiter)) return;
    const timer = this.#deps.clock.schedule(delayMs, run);
    waiter.cleanUps.push(() => timer.cancel());
  }

  #cancel(waiter: Waiter, signal: AbortSignal): void {
    const cancel = (): void => this.#leave(waiter).reject(cancelled(signal));
    if (!waiter.isServed) return cancel();
    this.#later(waiter, CANCEL_GRACE_MS, cancel);
  }

  #askForCatchUp(waiter: Waiter): void {
    waiter.catchUp = this.#catchUp + 1;
    this.#catchUpNeeded = waiter.catchUp;
    this.#sleep?.abort();
  }

  /** A watch is also silent in an outage, so the servers are asked again. */
  #timeIsOver(waiter: Waiter): void {
    this.#overdue.add(waiter);
    this.#askForCatchUp(waiter);
    this.#probeLater(waiter);
  }

  /** The loop's calls serve all waiters, so they can't have the time limit of one. */
  #probeLater(waiter: Waiter): void {
    this.#later(waiter, PROBE_EVERY_MS, () => {
      this.#deps.kv.get(this.#prefix, { timeoutMs: PROBE_TIMEOUT_MS }).then(
        () => this.#probeLater(waiter),
        (error: unknown) => this.#leave(waiter).reject(error),
      );
    });
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    while (this.#waiters.size > 0) {
      const history = this.#deps.history();
      try {
        await this.#round(history);
      } catch (error) {
        this.#caughtUpMs = Number.NEGATIVE_INFINITY;
        const isPassing =
          needsNewRead(error) ||
          needsNewKeys(error, this.#deps, history) ||
          (error instanceof ClientError && error.code === 'LEASE_NOT_FOUND');
        if (!isPassing) for (const waiter of this.#waiters) this.#leave(waiter).reject(error);
      }
    }
    this.#isRunning = false;
    this.holder.revokeIfUnused();
  }

  async #round(history: History): Promise<void> {
    const { clock } = this.#deps;
    const prefix = await queuePrefix(this.#deps, this.#name);
    if (prefix !== this.#prefix) {
      this.#prefix = prefix;
      this.#free = this.#newFreeJobs();
    }
    if (this.#needsCatchUp()) {
      this.#catchUp += 1;
      await this.#free.catchUp();
      this.#caughtUpMs = clock.nowMs();
      this.#losses = 0;
    }
    const [first] = await this.#free.first(Math.min(ROUND_JOBS_MAX, Math.max(1, this.#waiters.size)));
    // In another history, the queue may have another prefix.
    if (history !== this.#deps.history()) return;
    if (first !== undefined) return this.#serve();
    for (const waiter of this.#overdue) if (waiter.catchUp <= this.#catchUp) this.#leave(waiter).resolve(undefined);
    if (this.#waiters.size === 0 || this.#catchUpNeeded > this.#catchUp) return;
    this.#sleep = new AbortController();
    try {
      await this.#free.untilFree(this.#sleep.signal);
    } finally {
      this.#sleep = undefined;
    }
    this.#caughtUpMs = clock.nowMs();
  }

  #needsCatchUp(): boolean {
    const isOld = this.#deps.clock.nowMs() - this.#caughtUpMs > CATCH_UP_MS || this.#losses >= LOSSES_MAX;
    return isOld || this.#catchUpNeeded > this.#catchUp;
  }

  /** Keeps up to two takes in flight. None is left at its end, so lists and watches never race with them. */
  async #serve(): Promise<void> {
    const { holder } = this;
    const lease = await holder.lease(this.#prefix);
    await this.#free.first(ROUND_JOBS_MAX);
    const half = Math.ceil((this.#unserved(1)[0]?.concurrency ?? 0) / 2);
    const canOverlap = holder.expectsSuccess(lease);
    const size = canOverlap && half >= RUN_JOBS_MIN ? Math.min(half, ROUND_JOBS_MAX) : ROUND_JOBS_MAX;
    let earlier = this.#send(lease, size);
    let later = canOverlap && earlier !== undefined ? this.#send(lease, size, earlier) : undefined;
    try {
      while (earlier !== undefined) {
        later ??= await this.#sendWhenFull(lease, size, earlier);
        await earlier.done;
        [earlier, later] = [later, undefined];
      }
    } finally {
      // After an error, the first one is reported.
      await Promise.allSettled([later?.done]);
    }
  }

  /** Sends the next take as soon as `size` callers wait. Undefined if `earlier` is done first, or none should follow. */
  async #sendWhenFull(lease: SharedLease, size: number, earlier: Serving): Promise<Serving | undefined> {
    while (!earlier.isDone && !this.#needsCatchUp() && this.holder.expectsSuccess(lease)) {
      if (this.#unserved(size).length === size) return this.#send(lease, size, earlier);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
    return undefined;
  }

  /** The first waiters that a new take can serve. */
  #unserved(countMax: number): Waiter[] {
    const waiters: Waiter[] = [];
    for (const waiter of this.#waiters) {
      if (waiters.length === countMax || waiter.catchUp > this.#catchUp) break;
      if (!waiter.isServed) waiters.push(waiter);
    }
    return waiters;
  }

  /** Takes the first known jobs that `earlier` is not taking. Undefined if there are no such jobs, or no waiters. */
  #send(lease: SharedLease, countMax: number, earlier?: Serving): Serving | undefined {
    const unserved = this.#unserved(countMax);
    const taking = new Set(earlier?.take.jobs.map(({ name }) => name));
    const names = unserved.length === 0 ? [] : this.#free.known(taking.size + unserved.length);
    const wanted = names.filter((name) => !taking.has(name)).slice(0, unserved.length);
    if (wanted.length === 0) return undefined;
    const take = this.holder.take(
      wanted.map((name) => keysOf(this.#prefix, name)),
      lease,
      earlier?.take,
    );
    const waiters = unserved.slice(0, take.jobs.length);
    for (const waiter of waiters) waiter.isServed = true;
    const serving = { take, done: this.#handOut(take, waiters, earlier?.done), isDone: false };
    const end = (): void => {
      serving.isDone = true;
      this.#wake?.();
    };
    serving.done.then(end, end);
    return serving;
  }

  /** Waits for the earlier take, whose answer may come later, so that the jobs start in order. */
  async #handOut(take: Take, waiters: readonly Waiter[], earlier: Promise<void> | undefined): Promise<void> {
    try {
      if (earlier !== undefined) await Promise.allSettled([earlier, take.outcome]);
      const { holds, head } = await take.outcome;
      for (const { keys } of holds) this.#free.drop(keys.name);
      this.#losses = head === undefined || this.#free.dropTaken(head) ? 0 : this.#losses + 1;
      for (const [at, hold] of holds.entries()) this.#hand(hold, waiters[at]);
    } finally {
      for (const waiter of waiters) {
        waiter.isServed = false;
        if (waiter.signal?.aborted === true) this.#cancel(waiter, waiter.signal);
      }
    }
  }

  #hand(hold: Hold, waiter: Waiter | undefined): void {
    if (waiter !== undefined && this.#waiters.has(waiter)) {
      if (waiter.isWorker) this.#working.set(hold.keys.name, hold.claim);
      this.#leave(waiter).resolve(hold);
    } else this.putBack(hold);
  }
}

function cancelled(signal: AbortSignal): ClientError {
  return new ClientError('CANCELLED', 'the call was cancelled', {}, signal.reason);
}
