/**
 * The fetch loop of a queue: gets jobs from the servers, and hands them to the waiting callers of `take` and `work`, in
 * order of arrival.
 *
 * If each caller fetched for itself, a `concurrency` of 100 would cost 100 requests and 100 long polls. So one loop
 * serves all callers of a client, and they share its round trips, its wait and its lease. It does not prefetch: it
 * takes no job that nobody is waiting for.
 *
 * Usually the server chooses the jobs, in a transaction step called a claim. In two cases `free-jobs.ts` finds them,
 * and workers compete for them: while this worker still runs a job whose lease is lost, which a claim could hand it
 * again, and after a claim has found no room.
 *
 * With a high concurrency, the requests are pipelined: the callers are served in two halves, each with its own
 * transaction, so that the server works on one half while this program works on the other.
 *
 * Longer than 400 lines because both ways to find jobs share the waiters, their deadlines and the two halves.
 */
import { recipePrefix } from '@kvorum/protocol/internal/recipe-keys.js';
import { ClientError } from '../../../base/errors.js';
import { CLAIM_KEYS_MAX } from '../../../kv/claims.js';
import type { History } from '../../../servers/history.js';
import { needsNewKeys, needsNewRead, pause, type RecipeDeps } from '../../recipe.js';
import { watchUntil } from '../../watch-until.js';
import { ClaimSize } from './claim-size.js';
import { Attempts } from '../running/attempts.js';
import { RUN_JOBS_MIN } from '../running/endings.js';
import { FreeJobs } from './free-jobs.js';
import type { GroupRepair } from '../groups/group-repair.js';
import type { Claim, Hold, SharedLease } from '../running/hold.js';
import { Claimer, type Outcome, rangeOf, type Take } from './claimer.js';
import { keysOf } from '../formats/job-keys.js';
import { queuePrefix } from '../formats/queue-prefix.js';
import { type Rate, RateCounter } from './rate.js';

export interface Wish {
  /** The deadline on the client's clock, or infinity. */
  readonly endMs: number;
  readonly signal: AbortSignal | undefined;
  /** After this time, the caller gets TIMEOUT. */
  readonly limitMs?: number | undefined;
  /** True for `work`, which must call {@link Taker.stoppedWorking}, and accepts a slightly old list of free jobs. */
  readonly isWorker: boolean;
  /** How many callers come and go together, including this caller. */
  readonly concurrency: number;
}

interface Waiter extends Omit<Wish, 'endMs' | 'limitMs'> {
  /** The number of the first catch-up that is recent enough for the waiter. */
  catchUp: number;
  /** Whether a transaction is taking a job for the waiter. */
  isServed: boolean;
  /** These functions run when the waiter leaves. */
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

/** A busy worker notices this late that an earlier job has become free. */
const CATCH_UP_MS = 100;
/** If this many takes in a row fail without showing which jobs were taken, a catch-up has to tell. */
const LOSSES_MAX = 3;
/** How long a cancelled caller waits for a job that is being taken for it, so that the attempt is not wasted. */
const CANCEL_GRACE_MS = 1_000;
/** An overdue caller checks this often that the servers answer, and gives them this long. */
const PROBE_EVERY_MS = 1_000;
const PROBE_TIMEOUT_MS = 2_500;
/**
 * For this long after a claim has found no room, a worker chooses its jobs itself: one at a time, unless it has a rate.
 * Such a take may go further beyond a quota, by as much as the whole reasons of dead letters can have used (`job.ts`).
 */
const NO_CLAIMS_MS = 1_000;
/** With a rate, a claim that finds no room is empty instead of refused. This many in a row count as a refusal. */
const EMPTY_CLAIMS_MAX = 8;
/**
 * These codes say that the lease has ended, or that another worker has used up the rate. The next round deals with
 * both.
 */
const passingCodes: ReadonlySet<string> = new Set(['LEASE_NOT_FOUND', 'OUT_OF_BOUNDS']);

export class Taker {
  readonly attempts: Attempts;
  readonly #claimer: Claimer;
  readonly #deps: RecipeDeps;
  readonly #name: string;
  readonly #repair: GroupRepair | undefined;
  readonly #rate: RateCounter | undefined;
  readonly #size: ClaimSize;
  /** Only the loop changes `#prefix` and `#free`, at the start of a round. */
  #prefix: string;
  #free: FreeJobs;
  #waiters = new Set<Waiter>();
  /** The waiters whose time is over. They leave as soon as it is known that no job is free. */
  readonly #overdue = new Set<Waiter>();
  /** The jobs that `work` is running, by lease and name, each with its claim. */
  readonly #working = new Map<SharedLease, Map<string, Claim>>();
  /** Whether the server chooses the jobs in this round. */
  #isClaiming = false;
  #noClaimsUntilMs = Number.NEGATIVE_INFINITY;
  /** The first outcome of this round after which it is useless to take more. */
  #shortage: Outcome | undefined = undefined;
  #lastServing: Promise<void> | undefined = undefined;
  #isRunning = false;
  /** Ends the loop's wait for a free job. */
  #sleep: AbortController | undefined = undefined;
  /** Ends the loop's wait for more callers. */
  #wake: (() => void) | undefined = undefined;
  /** Ends the loop's wait for the running jobs. */
  #onIdle: (() => void) | undefined = undefined;
  /**
   * Catch-ups are numbered. These fields name the last catch-up that has begun, and the catch-up that the latest waiter
   * needs.
   */
  #catchUp = 0;
  #catchUpNeeded = 0;
  #caughtUpMs = Number.NEGATIVE_INFINITY;
  #losses = 0;
  /** Whether the server has reported a free job since the last round. */
  #isWoken = false;

  /** @param repair runs while callers wait */
  constructor(deps: RecipeDeps, name: string, timeoutMs: number, repair: GroupRepair | undefined, rate?: Rate) {
    this.#deps = deps;
    this.#name = name;
    this.#repair = repair;
    this.#rate = rate && new RateCounter(deps, rate);
    this.#size = new ClaimSize(rate !== undefined);
    this.#prefix = recipePrefix('queue', name);
    this.attempts = new Attempts(deps, timeoutMs);
    this.#claimer = new Claimer(deps, this.attempts);
    this.#free = this.#newFreeJobs();
  }

  /** Resolves with undefined if the servers have no free job at the deadline. */
  take({ endMs, limitMs, signal, isWorker, concurrency }: Wish): Promise<Hold | undefined> {
    const { clock, aborts, closer } = this.#deps;
    if (signal?.aborted === true) return Promise.reject(cancelled(signal));
    if (closer.isClosing) return Promise.reject(closer.error());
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
      this.#tellEndings();
      if (signal !== undefined) waiter.cleanUps.push(aborts.listen(signal, () => this.#cancel(waiter, signal)));
      if (!isWorker) this.#askForCatchUp(waiter);
      if (limitMs !== undefined) this.#later(waiter, limitMs, () => this.#leave(waiter).reject(timedOut(limitMs)));
      const leftMs = endMs - clock.nowMs();
      if (leftMs <= 0) this.#timeIsOver(waiter);
      else if (Number.isFinite(leftMs)) this.#later(waiter, leftMs, () => this.#timeIsOver(waiter));
      this.#wake?.();
      if (this.#isRunning) return;
      this.#isRunning = true;
      this.attempts.leases.setTaking(true);
      // Callers that arrive in the same turn share the first round.
      void Promise.resolve().then(() => this.#run());
    });
  }

  /** Lets the next round claim without looking first. */
  expectJob(): void {
    this.#isWoken = true;
  }

  stoppedWorking(hold: Hold): void {
    const { keys, claim } = hold;
    const jobs = this.#working.get(claim.shared);
    if (jobs?.get(keys.name) === claim) jobs.delete(keys.name);
    if (jobs?.size === 0) this.#working.delete(claim.shared);
    // A job that is tried again without a delay comes before the jobs that are known to be free.
    if (hold.isFreed) this.#catchUpNeeded = this.#catchUp + 1;
    if (hold.isLost) this.#sleep?.abort();
    if (this.#working.size === 0) this.#onIdle?.();
  }

  prefix(): Promise<string> {
    return queuePrefix(this.#deps, this.#name);
  }

  /** Resolves when the takes that are in flight have handed out their jobs. */
  async answered(): Promise<void> {
    await this.#lastServing;
  }

  /** A job that outlasts its lease here can still count as done, unless this worker itself takes it again. */
  #lostJobs(): ReadonlyMap<string, Claim>[] {
    const lost = [];
    for (const [{ lease }, jobs] of this.#working) if (lease.signal.aborted) lost.push(jobs);
    return lost;
  }

  #tellEndings(): void {
    this.attempts.endings.nextTake = this.#waiters.size === 0 ? undefined : this.#isClaiming ? 'claim' : 'other';
  }

  #newFreeJobs(): FreeJobs {
    return new FreeJobs(this.#deps, this.#prefix, (name) => this.#lostJobs().some((jobs) => jobs.has(name)));
  }

  /** Returns the waiter, so that it can be given its result. Idempotent. */
  #leave(waiter: Waiter): Waiter {
    this.#waiters.delete(waiter);
    this.#overdue.delete(waiter);
    for (const cleanUp of waiter.cleanUps) cleanUp();
    if (this.#waiters.size > 0) return waiter;
    // The garbage collector would keep all later waiters of an old set alive until its next full run.
    this.#waiters = new Set();
    this.#tellEndings();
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

  /** The loop's calls serve all waiters, so they can't have the time limit of one waiter. */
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
    const repairing = this.#repair?.start((error) => this.#rejectAll(error));
    const stopClosing = this.#deps.closer.onClosing(() => this.#rejectAll(this.#deps.closer.error()));
    while (this.#waiters.size > 0) {
      const history = this.#deps.history();
      try {
        await this.#round(history);
      } catch (error) {
        this.#caughtUpMs = Number.NEGATIVE_INFINITY;
        const isClaimRefused = this.#isClaiming && error instanceof ClientError && error.code === 'NO_SPACE';
        if (isClaimRefused) this.#noClaimsUntilMs = this.#deps.clock.nowMs() + NO_CLAIMS_MS;
        const isPassing =
          isClaimRefused ||
          needsNewRead(error) ||
          needsNewKeys(error, this.#deps, history) ||
          (error instanceof ClientError && passingCodes.has(error.code));
        if (!isPassing) this.#rejectAll(error);
      }
    }
    repairing?.cancel();
    stopClosing();
    this.#isRunning = false;
    this.attempts.leases.setTaking(false);
  }

  #rejectAll(error: unknown): void {
    for (const waiter of this.#waiters) this.#leave(waiter).reject(error);
  }

  async #round(history: History): Promise<void> {
    const mayClaim = this.#deps.clock.nowMs() >= this.#noClaimsUntilMs;
    const isFull = !mayClaim && this.#rate === undefined;
    // The running jobs need the rest of the room to end. See "Full nodes" in `README.md`.
    if (isFull && this.#working.size > 0)
      return pause(this.#deps, NO_CLAIMS_MS, new Promise<void>((resolve) => (this.#onIdle = resolve)));
    const prefix = await this.prefix();
    if (prefix !== this.#prefix) {
      this.#prefix = prefix;
      this.#free = this.#newFreeJobs();
    }
    // The server cannot pass over lost jobs.
    const isClaiming = mayClaim && this.#lostJobs().length === 0 && this.#deps.avoidsClaims?.() !== true;
    if (isClaiming !== this.#isClaiming) this.#free = this.#newFreeJobs();
    this.#isClaiming = isClaiming;
    this.#tellEndings();
    const mayHaveJobs = await (isClaiming ? this.#mayHaveJobs() : this.#findJobs());
    // In another history, the queue may have another prefix.
    if (history !== this.#deps.history()) return;
    // After a wait, there are usually few jobs, so a second claim would be empty.
    const expectsFew = isClaiming && this.#shortage !== undefined;
    this.#shortage = mayHaveJobs ? undefined : { holds: [] };
    if (mayHaveJobs && isFull) await this.#send(await this.attempts.leases.next(prefix), 1)?.done;
    else if (mayHaveJobs) await (this.#rate === undefined ? this.#serve(expectsFew) : this.#serveWithin(this.#rate));
    if (this.#shortage !== undefined && history === this.#deps.history()) await this.#wait(this.#shortage);
  }

  /** A claim is its own catch-up. But a program that asks an empty queue should write nothing, not even a lease. */
  async #mayHaveJobs(): Promise<boolean> {
    this.#catchUp += 1;
    const isWoken = this.#isWoken;
    this.#isWoken = false;
    // Even an empty claim would count against the rate. But a caller whose time is over cannot wait to be woken.
    if (isWoken || (this.#rate !== undefined && this.#overdue.size === 0)) return isWoken;
    if (this.attempts.leases.current !== undefined) return true;
    const { prefix } = rangeOf(this.#prefix);
    return (await this.#deps.kv.list({ prefix, limit: 1, keysOnly: true }).toArray()).length > 0;
  }

  async #findJobs(): Promise<boolean> {
    if (this.#needsCatchUp()) {
      this.#catchUp += 1;
      await this.#free.catchUp();
      this.#caughtUpMs = this.#deps.clock.nowMs();
      this.#losses = 0;
    }
    return (await this.#free.first(Math.min(CLAIM_KEYS_MAX, Math.max(1, this.#waiters.size)))).length > 0;
  }

  /** Resolves when a job may be free, or a waiter needs a new round. */
  async #wait({ holds, blocked }: Outcome): Promise<void> {
    // A claim also ends at 1 MiB, so only an empty claim shows that no job is free.
    if (holds.length > 0 && this.#overdue.size > 0) return;
    for (const waiter of this.#overdue) if (waiter.catchUp <= this.#catchUp) this.#leave(waiter).resolve(undefined);
    if (this.#waiters.size === 0 || this.#catchUpNeeded > this.#catchUp) return;
    this.#sleep = new AbortController();
    const { signal } = this.#sleep;
    const sinceMs = this.#deps.clock.nowMs();
    try {
      if (blocked !== undefined) {
        await watchUntil(this.#deps, {
          key: blocked.key,
          fromRevision: blocked.revision + 1,
          isEnough: () => true,
          endMs: blocked.endMs ?? Number.POSITIVE_INFINITY,
          signals: [signal],
        });
        this.#caughtUpMs = Number.NEGATIVE_INFINITY;
      } else if (this.#isClaiming) {
        await this.#deps.waitUnclaimed(rangeOf(this.#prefix), signal);
        this.#isWoken = !signal.aborted;
      } else {
        await this.#free.untilFree(signal);
        this.#caughtUpMs = this.#deps.clock.nowMs();
      }
    } finally {
      this.#sleep = undefined;
      // A worker that waits for the next window of its rate is not idle.
      if (blocked?.endMs === undefined) this.#size.waited(this.#deps.clock.nowMs() - sinceMs);
    }
  }

  #needsCatchUp(): boolean {
    const isOld = this.#deps.clock.nowMs() - this.#caughtUpMs > CATCH_UP_MS || this.#losses >= LOSSES_MAX;
    return (isOld && !this.#isClaiming) || this.#catchUpNeeded > this.#catchUp;
  }

  /** Keeps up to two takes in flight. No take is left when this ends, so lists and watches never race with takes. */
  async #serve(expectsFew: boolean): Promise<void> {
    const lease = await this.attempts.leases.next(this.#prefix);
    if (!this.#isClaiming) await this.#free.first(CLAIM_KEYS_MAX);
    else if (this.#lostJobs().length > 0) return;
    const { max } = this.#size;
    if (this.#isClaiming && max < this.#waiters.size && this.#unserved(1)[0]?.isWorker === true) {
      const serving = this.#send(lease, max);
      await serving?.done;
      // The wait ends at once if more jobs are free. Otherwise the wait saves an empty claim.
      this.#shortage ??= await serving?.take.outcome.then((outcome) =>
        outcome.holds.length > 0 ? outcome : undefined,
      );
      return;
    }
    if (expectsFew) return this.#send(lease, CLAIM_KEYS_MAX)?.done;
    const half = Math.ceil((this.#unserved(1)[0]?.concurrency ?? 0) / 2);
    const canOverlap = this.#claimer.expectsSuccess(lease);
    const size = canOverlap && half >= RUN_JOBS_MIN ? Math.min(half, CLAIM_KEYS_MAX) : CLAIM_KEYS_MAX;
    let earlier = this.#send(lease, size);
    let later = canOverlap && earlier !== undefined ? this.#send(lease, size, earlier) : undefined;
    try {
      while (earlier !== undefined) {
        later ??= await this.#sendWhenFull(lease, size, earlier);
        await earlier.done;
        [earlier, later] = [later, undefined];
      }
    } finally {
      // The later take may fail, too, but only the first error is reported.
      await Promise.allSettled([later?.done]);
    }
  }

  /** Takes as many jobs as the window has room for. */
  async #serveWithin(rate: RateCounter): Promise<void> {
    const room = await rate.room(this.#prefix);
    if (typeof room !== 'number') {
      this.#shortage = { holds: [], blocked: room };
      return;
    }
    const lease = await this.attempts.leases.next(this.#prefix);
    if (!this.#isClaiming) return this.#send(lease, Math.min(room, CLAIM_KEYS_MAX))?.done;
    if (this.#lostJobs().length > 0) return;
    await this.#send(lease, Math.min(room, this.#size.max, CLAIM_KEYS_MAX))?.done;
    if (this.#size.emptyClaims < EMPTY_CLAIMS_MAX) return;
    this.#size.emptyClaims = 0;
    this.#noClaimsUntilMs = this.#deps.clock.nowMs() + NO_CLAIMS_MS;
  }

  /**
   * Sends the next take as soon as `size` callers wait. Undefined if `earlier` is done first, or no take should follow.
   */
  async #sendWhenFull(lease: SharedLease, size: number, earlier: Serving): Promise<Serving | undefined> {
    while (
      !earlier.isDone &&
      this.#shortage === undefined &&
      !this.#needsCatchUp() &&
      this.#claimer.expectsSuccess(lease)
    ) {
      if (this.#waiters.size >= size && this.#unserved(size).length === size) return this.#send(lease, size, earlier);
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

  /** Takes the first known jobs that `earlier` is not taking. Undefined if there are none. */
  #takeKnown(count: number, lease: SharedLease, earlier: Take | undefined): Take | undefined {
    const taking = new Set(earlier?.jobs.map(({ name }) => name));
    const names = this.#free.known(taking.size + count).filter((name) => !taking.has(name));
    const wanted = names.slice(0, count).map((name) => keysOf(this.#prefix, name));
    return wanted.length === 0 ? undefined : this.#claimer.take(wanted, lease, earlier, this.#rate);
  }

  /** Undefined if there are no waiters, or no jobs to ask for. */
  #send(lease: SharedLease, countMax: number, earlier?: Serving): Serving | undefined {
    const unserved = this.#unserved(countMax);
    const { length } = unserved;
    if (length === 0) return undefined;
    const take = this.#isClaiming
      ? this.#claimer.claim(length, lease, earlier?.take, this.#rate)
      : this.#takeKnown(length, lease, earlier?.take);
    if (take === undefined) return undefined;
    const waiters = unserved.slice(0, take.count);
    for (const waiter of waiters) waiter.isServed = true;
    const serving = { take, done: this.#handOut(take, waiters, earlier?.done), isDone: false };
    const end = (): void => {
      serving.isDone = true;
      this.#wake?.();
    };
    this.#lastServing = serving.done.then(end, end);
    return serving;
  }

  /** Waits for the earlier take, whose answer may come later, so that the jobs start in order. */
  async #handOut(take: Take, waiters: readonly Waiter[], earlier: Promise<void> | undefined): Promise<void> {
    const sentMs = this.#deps.clock.nowMs();
    try {
      if (earlier !== undefined) await Promise.allSettled([earlier, take.outcome]);
      const outcome = await take.outcome;
      const { holds, head, isShort, blocked } = outcome;
      if (isShort !== undefined) this.#size.claimed(holds.length, isShort, this.#deps.clock.nowMs() - sentMs);
      if (isShort === true || blocked !== undefined) this.#shortage ??= outcome;
      if (!this.#isClaiming) for (const { keys } of holds) this.#free.drop(keys.name);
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
      const { keys, claim } = hold;
      if (waiter.isWorker)
        this.#working.set(
          claim.shared,
          (this.#working.get(claim.shared) ?? new Map<string, Claim>()).set(keys.name, claim),
        );
      this.#leave(waiter).resolve(hold);
    } else void this.attempts.putBack(hold);
  }
}

function timedOut(limitMs: number): ClientError {
  return new ClientError('TIMEOUT', `no job was taken within ${limitMs} ms: none was free, or no server answered`);
}

function cancelled(signal: AbortSignal): ClientError {
  return new ClientError('CANCELLED', 'the call was cancelled', {}, signal.reason);
}
