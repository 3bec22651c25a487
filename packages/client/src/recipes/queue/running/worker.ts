/**
 * The consumer: `queue.take`, which returns one job, and `queue.work`, which runs a handler for each job.
 *
 * `work` starts one loop for each unit of `concurrency`. A loop gets a job from `taker.ts`, runs the handler within its
 * time limit, and reports success or failure; a failed job is retried after a backoff. A job that is out of attempts
 * after a crash, or is not JSON, becomes a dead letter without running.
 */
import { checkOptions } from '../../../base/call-options-check.js';
import { ClientError, invalidArgument, isDenial } from '../../../base/errors.js';
import { checkTimeout } from '../../../base/integer-options.js';
import type { Duration } from '../../../base/quantity.js';
import { durationMs } from '../../../kv/call-options.js';
import { checkCount, isCacheRefusal, pause, type RecipeDeps } from '../../recipe.js';
import { Line } from '../helpers/batches.js';
import { refusingCallbacks } from './callback-handler.js';
import type { Hold } from './hold.js';
import { failing, finishing, Job, type JobParts, keeping } from './job.js';
import { isDropped } from '../formats/job-json.js';
import { Leftovers } from '../managing/leftovers.js';
import { reasonOf } from './reason.js';
import type { Taker, Wish } from '../taking/taker.js';
import { jobsOfTestNodes } from './test-jobs.js';
import { doubling, type Rules, type TakeOptions, type WorkOptions } from './work-options.js';
import { CrashIsolation } from './crash-isolation.js';

/** Runs beside the jobs of a worker, until the signal aborts. After an error, the chore is started again. */
export type Chore = (signal: AbortSignal) => Promise<void>;

/** What the concurrent loops of one `work()` call share. */
interface Worker<T> {
  readonly run: (job: Job<T>) => unknown;
  readonly wish: Wish;
  /**
   * The worker's jobs start in the order in which they were taken, even if earlier jobs are deleted in another order.
   */
  readonly starts: Line;
  readonly report: NonNullable<WorkOptions['onError']>;
  readonly timeLimitMs: number | undefined;
  readonly keepMs: number | undefined;
  /** Undefined if the worker runs one job at a time anyway. */
  readonly isolation: CrashIsolation | undefined;
  /** Aborts when the worker's loops have ended. */
  readonly ended: AbortSignal;
  readonly leftovers: Leftovers;
  /** When to look for leftovers again. */
  sweepMs: number;
  /** The error that ends all loops of the worker. */
  denial?: ClientError;
}

interface Taken<T> {
  readonly job: Job<T>;
  readonly hold: Hold;
  readonly parts: JobParts<T>;
  /** What `run` has returned. */
  result?: unknown;
}

const takeNames: ReadonlySet<string> = new Set(['wait', 'signal', 'timeoutMs']);
const workNames: ReadonlySet<string> = new Set(['concurrency', 'timeLimit', 'rate', 'keep', 'signal', 'onError']);
const RETRY_MS = 1_000;
const DENIED_RETRY_MS = 60_000;
const SWEEP_EVERY_MS = 60_000;
/** How many causes of an error are looked at. This bound also ends cycles. */
const CAUSES_MAX = 8;

export class Consumer<T> {
  readonly #deps: RecipeDeps;
  readonly #taker: Taker;
  readonly #rules: Rules;

  constructor(deps: RecipeDeps, taker: Taker, rules: Rules) {
    this.#deps = deps;
    this.#taker = taker;
    this.#rules = rules;
  }

  async take(options: TakeOptions): Promise<Taken<T> | undefined> {
    checkOptions(options, takeNames);
    const { wait, signal, timeoutMs } = options;
    const waitMs = wait === undefined ? Number.POSITIVE_INFINITY : durationMs('wait', wait, 0);
    const endMs = this.#deps.clock.nowMs() + waitMs;
    const limitMs = timeoutMs === undefined ? undefined : checkTimeout(timeoutMs) + (wait === undefined ? 0 : waitMs);
    return this.#take({ endMs, limitMs, signal, isWorker: false, concurrency: 1 }, timeoutMs);
  }

  async work(given: (job: Job<T>) => unknown, options: WorkOptions, chores: readonly Chore[]): Promise<void> {
    checkFunction('run', given);
    checkOptions(options, workNames);
    const { concurrency = 1, timeLimit, keep, onError = warn } = options;
    const { run, signal, refused } = refusingCallbacks(given, options.signal);
    checkFunction('onError', onError);
    checkCount('concurrency', concurrency);
    const stop = new AbortController();
    const worker: Worker<T> = {
      run,
      report: reporterOf(onError),
      wish: { endMs: Number.POSITIVE_INFINITY, signal, isWorker: true, concurrency },
      starts: new Line(),
      timeLimitMs: timeLimit === undefined ? undefined : durationMs('timeLimit', timeLimit),
      keepMs: keep === undefined ? undefined : durationMs('keep', keep),
      isolation: concurrency === 1 ? undefined : new CrashIsolation(this.#deps, this.#taker, this.#rules),
      ended: stop.signal,
      leftovers: new Leftovers(this.#deps),
      sweepMs: Number.NEGATIVE_INFINITY,
    };
    const loops = Array.from({ length: concurrency }, () => this.#loop(worker));
    if (signal?.aborted !== true) this.#sweepIfDue(worker);
    const running = chores.map((chore) =>
      keepRunning(this.#deps, chore, stop.signal, (error) => worker.report(error, undefined)),
    );
    await Promise.all(loops);
    stop.abort();
    await Promise.all(running);
    if (worker.denial !== undefined) throw worker.denial;
    refused?.throwIfAborted();
  }

  /** The sweep has no timer, so that an idle worker does nothing. */
  #sweepIfDue(worker: Worker<T>): void {
    const nowMs = this.#deps.clock.nowMs();
    if (nowMs < worker.sweepMs) return;
    worker.sweepMs = nowMs + SWEEP_EVERY_MS;
    // Leftovers do no harm until the next sweep, and the loops report an outage or a denial.
    this.#taker
      .prefix()
      .then((prefix) => worker.leftovers.sweep(prefix, worker.ended))
      .catch(() => undefined);
  }

  /** Takes the first job that can run. The jobs before it become dead letters, or are dropped. */
  async #take(wish: Wish, timeoutMs?: Duration, worker?: Worker<T>): Promise<Taken<T> | undefined> {
    const deps = this.#deps;
    const { attempts } = this.#taker;
    const attemptsMax = this.#rules.attempts;
    const [report, keepMs] = [worker?.report ?? warn, worker?.keepMs];
    const partsOf = <Value>(hold: Hold, value: Value, isJson: boolean): JobParts<Value> => {
      return { deps, attempts, hold, attemptsMax, keepMs, report, value, isJson };
    };
    for (;;) {
      const hold = await this.#taker.take(wish);
      if (hold === undefined) return undefined;
      if (wish.isWorker) hold.stop = wish.signal;
      const call = wish.isWorker || wish.signal?.aborted === true ? {} : { signal: wish.signal, timeoutMs };
      if (hold.fate?.dropsJob === true) {
        // Giving the job back drops it, unless its successor has been removed since.
        const outdated = new Job(partsOf(hold, undefined, false));
        await outdated.postpone(0, call).finally(() => this.#taker.stoppedWorking(hold));
        continue;
      }
      let dying: Job;
      let error: unknown;
      try {
        const parts = partsOf(hold, hold.row.json<T>(), true);
        if (hold.attempt <= (hold.own?.attempts ?? attemptsMax)) return { job: new Job(parts), hold, parts };
        dying = new Job(parts, hold.attempt - 1);
        error = new ClientError(
          'LEASE_NOT_FOUND',
          `attempt ${dying.attempt} left no result, and no more are allowed: its worker may have crashed, been blocked or lost its connection`,
        );
      } catch (notJson) {
        dying = new Job(partsOf(hold, hold.row.text(), false));
        error = notJson;
      }
      // Only the reason is stored, because the error's stack would only show this function.
      await dying.bury(reasonOf(error), call).finally(() => this.#taker.stoppedWorking(hold));
      // Only one worker can bury a job, so only one reports it.
      worker?.report(error, dying);
    }
  }

  /**
   * Runs one job at a time. The loop takes the next job while the last job is being deleted, so both writes share a
   * sync.
   */
  async #loop(worker: Worker<T>): Promise<void> {
    const { wish, report, isolation } = worker;
    let deleting: Promise<void> | undefined;
    while (wish.signal?.aborted !== true && worker.denial === undefined) {
      let taken: Taken<T> | undefined;
      try {
        taken = await this.#take(wish, undefined, worker);
        if (taken === undefined) continue;
        const { hold } = taken;
        if (hold.keys.name === hold.claim.names[0]) this.#sweepIfDue(worker);
        // The job starts only once the last job is deleted, so that a crash repeats at most one job of this loop. After
        // a long wait, the job may be another worker's.
        await worker.starts.after(deleting);
        const mayStart = isolation === undefined || isolation.enter(hold) || (await isolation.wait(hold));
        const isOver = hold.isLost || hold.cancelled !== undefined || this.#deps.closer.isClosing;
        const isDone = mayStart && !isOver && (await this.#runJob(worker, taken));
        if (isDone && hold.keys.group !== undefined) await this.#readAdvance(hold);
        if (isDone) deleting = this.#finish(worker, taken);
        else await this.#leave(worker, hold);
      } catch (error) {
        if (taken !== undefined) await this.#leave(worker, taken.hold);
        const isFinal = isDenial(error) || isCacheRefusal(error);
        if (isFinal) worker.denial = error;
        if (isCancelled(error) || isFinal) break;
        report(error, taken?.job);
        await pause(this.#deps, RETRY_MS, wish.signal);
      }
    }
    await deleting;
  }

  /** True if the job is left to be deleted. `run` may end the job itself, for example with `bury()`. */
  async #runJob({ run, report, timeLimitMs }: Worker<T>, taken: Taken<T>): Promise<boolean> {
    const { job, hold, parts } = taken;
    const running = jobsOfTestNodes.get(this.#deps.clock)?.add(hold);
    try {
      const result = await (timeLimitMs === undefined
        ? run(job)
        : this.#within(timeLimitMs, hold, async () => run(job)));
      if (parts.keepMs !== undefined) taken.result = result;
    } catch (error) {
      if (hold.cancelled !== undefined || isShutdown(error, hold.stop)) return false;
      report(error, job);
      const change = () => failing(parts, error, (backoffMs) => backoffMs ?? this.#delayAfter(job, error, report));
      if (!hold.isEnding) await this.#deps.closer.finish(() => parts.attempts.end(hold, change));
      return false;
    } finally {
      running?.delete(hold);
    }
    // If the handler's own `retry()` or `bury()` has failed, the job is not done, and has been given back.
    return !hold.isEnding && !hold.isOver;
  }

  #within(limitMs: number, hold: Hold, run: () => Promise<unknown>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const timer = this.#deps.clock.schedule(limitMs, () => {
        const error = new ClientError('TIMEOUT', `job ${hold.keys.id} ran longer than its timeLimit of ${limitMs} ms`);
        reject(error);
        if (!hold.isEnding) hold.timeOut(error);
      });
      run()
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
  }

  /**
   * Reads the group's advance before the next take, so that the ending can join that take. After an error, the ending
   * reads again.
   */
  async #readAdvance(hold: Hold): Promise<void> {
    const reading = this.#deps.closer.finish(() => this.#taker.attempts.endings.readAdvance(hold));
    hold.advance = await reading.then((read) => ({ read })).catch(() => undefined);
  }

  /** Never rejects. */
  async #finish(worker: Worker<T>, { job, hold, parts, result }: Taken<T>): Promise<void> {
    const { keepMs } = worker;
    let drop: ClientError | undefined;
    try {
      const change =
        keepMs === undefined ? finishing(parts) : keeping(parts, result, keepMs, (error) => (drop = error));
      await this.#deps.closer.finish(() => this.#taker.attempts.end(hold, change));
      if (drop !== undefined && hold.cancelled === undefined) worker.report(drop, job);
    } catch (error) {
      if (!isCancelled(error)) worker.report(error, job);
    }
    void this.#leave(worker, hold);
  }

  /** A job without a result has not begun, was cancelled, or was stopped with its worker. Never rejects. */
  async #leave({ isolation }: Worker<T>, hold: Hold): Promise<void> {
    if (!hold.isEnding && !hold.isOver) await this.#taker.attempts.putBack(hold);
    isolation?.leave(hold);
    this.#taker.stoppedWorking(hold);
  }

  /** If the caller's function fails, the job still must be given back. */
  #delayAfter(job: Job<T>, error: unknown, report: Worker<T>['report']): number {
    try {
      return durationMs('backoff', this.#rules.backoff(job.attempt, error), 0);
    } catch (ownError) {
      report(ownError, job);
      return doubling(job.attempt);
    }
  }
}

/** Never rejects. */
export async function keepRunning(
  deps: RecipeDeps,
  chore: Chore,
  signal: AbortSignal,
  report: (error: unknown) => void,
): Promise<void> {
  while (!signal.aborted) {
    try {
      return await chore(signal);
    } catch (error) {
      if (signal.aborted || isCancelled(error) || isCacheRefusal(error)) return;
      // A denial ends the loops, unless the rights are back before they take their next job.
      if (!isDenial(error)) report(error);
      await pause(deps, isDenial(error) ? DENIED_RETRY_MS : RETRY_MS, signal);
    }
  }
}

function checkFunction(name: string, given: unknown): void {
  if (typeof given === 'function') return;
  throw invalidArgument(name, `${name} is of type ${typeof given}; allowed: a function, as in work(run, { onError })`);
}

function reporterOf(onError: Worker<unknown>['report']): Worker<unknown>['report'] {
  let lastTakeError: unknown;
  return (error, job) => {
    // All loops that wait for a job get the same error.
    if (job === undefined && error === lastTakeError) return;
    if (job === undefined) lastTakeError = error;
    Promise.resolve()
      .then(() => onError(error, job))
      .catch((ownError: unknown) => {
        warn(error, job);
        console.warn('onError failed too:', ownError);
      });
  };
}

/**
 * Whether a job has thrown this error because of its worker's signal. Libraries wrap the reason, or have their own
 * error.
 */
function isShutdown(thrown: unknown, stop: AbortSignal | undefined): boolean {
  if (stop?.aborted !== true) return false;
  try {
    for (let error = thrown, depth = 0; depth < CAUSES_MAX; depth += 1) {
      const { name, cause }: Partial<Error> = Object(error);
      if (error === stop.reason || name === 'AbortError' || name === 'CanceledError') return true;
      error = cause;
    }
  } catch {
    // A value that cannot be read is the job's own failure.
  }
  return false;
}

/** Whether the signal was aborted, or the client was closed. */
function isCancelled(error: unknown): boolean {
  return error instanceof ClientError && error.code === 'CANCELLED';
}

function warn(error: unknown, job: Job<unknown> | undefined): void {
  if (job !== undefined && isDropped(error)) return console.warn(`job ${job.id}: ${error.message}`);
  console.warn(job === undefined ? 'cannot take a job from the queue; trying again:' : `job ${job.id} failed:`, error);
}
