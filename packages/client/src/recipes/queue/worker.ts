/** `take` and `work` of a queue. */
import { checkOptions } from '../../base/call-options-check.js';
import { ClientError, isDenial } from '../../base/errors.js';
import { type Duration, durationMs } from '../../kv/call-options.js';
import { checkCount, isCacheRefusal, pause, type RecipeDeps } from '../recipe.js';
import { Line } from './batches.js';
import type { Hold } from './holder.js';
import { Job } from './job.js';
import type { Taker, Wish } from './taker.js';

export interface QueueOptions {
  /** How long after a worker dies its job becomes available to other workers. At least 100 ms; default 30 s. */
  readonly timeout?: Duration | undefined;
  /** How many attempts a job gets before it becomes a dead letter. Default 5. */
  readonly attempts?: number | undefined;
  /**
   * How long `work` delays a job after a failed attempt, or a function that returns this time. Attempts count from 1.
   * Default: 1 s, then twice as long each time, up to 5 minutes.
   */
  readonly backoff?: Duration | ((attempt: number, error: unknown) => Duration) | undefined;
}

/** The checked {@link QueueOptions}. */
interface Rules {
  readonly timeoutMs: number;
  readonly attempts: number;
  readonly backoff: (attempt: number, error: unknown) => Duration;
}

/** Runs beside the jobs of a worker, until the signal aborts. After an error, it is started again. */
export type Chore = (signal: AbortSignal) => Promise<void>;

export interface TakeOptions {
  /** How long to wait for a job before resolving with undefined. 0: don't wait. Default: no limit. */
  readonly wait?: Duration | undefined;
  /** Cancels the wait. */
  readonly signal?: AbortSignal | undefined;
}

export interface WorkOptions {
  /** How many jobs to run at the same time. Default 1. */
  readonly concurrency?: number | undefined;
  /** Stops the worker: it takes no more jobs, and `work` resolves when the current ones are done. */
  readonly signal?: AbortSignal | undefined;
  /** Called when a job fails or can't be taken. Default: `console.warn`. */
  readonly onError?: ((error: unknown, job: Job<unknown> | undefined) => void) | undefined;
}

/** What the concurrent loops of one `work()` call share. */
interface Worker<T> {
  readonly run: (job: Job<T>) => unknown;
  readonly wish: Wish;
  /** Its jobs start in the order in which they were taken, also if earlier ones are deleted in another. */
  readonly starts: Line;
  readonly report: NonNullable<WorkOptions['onError']>;
  /** Ends all its loops. */
  denial?: ClientError;
}

interface Taken<T> {
  readonly job: Job<T>;
  readonly hold: Hold;
}

const queueNames: ReadonlySet<string> = new Set(['timeout', 'attempts', 'backoff']);
const takeNames: ReadonlySet<string> = new Set(['wait', 'signal']);
const workNames: ReadonlySet<string> = new Set(['concurrency', 'signal', 'onError']);
/** The default delay after a failed attempt: it doubles each time, up to the maximum. */
const RETRY_MS = 1_000;
const RETRY_MS_MAX = 300_000;

export function rulesOf(options: QueueOptions): Rules {
  checkOptions(options, queueNames);
  const { timeout, attempts, backoff = doubling } = options;
  const backoffMs = typeof backoff === 'function' ? 0 : durationMs('backoff', backoff, 0);
  return {
    timeoutMs: durationMs('timeout', timeout ?? '30s', 100),
    attempts: checkCount('attempts', attempts ?? 5),
    backoff: typeof backoff === 'function' ? backoff : () => backoffMs,
  };
}

export class Consumer<T> {
  readonly #deps: RecipeDeps;
  readonly #taker: Taker;
  readonly #rules: Rules;

  constructor(deps: RecipeDeps, taker: Taker, rules: Rules) {
    this.#deps = deps;
    this.#taker = taker;
    this.#rules = rules;
  }

  async take(options: TakeOptions): Promise<Job<T> | undefined> {
    checkOptions(options, takeNames);
    const { wait, signal } = options;
    const waitMs = wait === undefined ? Number.POSITIVE_INFINITY : durationMs('wait', wait, 0);
    const endMs = this.#deps.clock.nowMs() + waitMs;
    return (await this.#take({ endMs, signal, isWorker: false, concurrency: 1 }))?.job;
  }

  async work(run: (job: Job<T>) => unknown, options: WorkOptions, chores: readonly Chore[]): Promise<void> {
    checkOptions(options, workNames);
    const { concurrency = 1, signal, onError = warn } = options;
    let lastTakeError: unknown;
    const report: typeof onError = (error, job) => {
      // All loops that wait for a job get the same error.
      if (job === undefined && error === lastTakeError) return;
      if (job === undefined) lastTakeError = error;
      // An error in the listener must not end the work.
      void Promise.resolve().then(() => onError(error, job));
    };
    const wish = { endMs: Number.POSITIVE_INFINITY, signal, isWorker: true, concurrency };
    const worker: Worker<T> = { run, report, wish, starts: new Line() };
    const loops = Array.from({ length: checkCount('concurrency', concurrency) }, () => this.#loop(worker));
    const stop = new AbortController();
    const running = chores.map((chore) => this.#keepRunning(chore, stop.signal, worker));
    await Promise.all(loops);
    stop.abort();
    await Promise.all(running);
    if (worker.denial !== undefined) throw worker.denial;
  }

  /** Never rejects. */
  async #keepRunning(chore: Chore, signal: AbortSignal, { report }: Worker<T>): Promise<void> {
    while (!signal.aborted) {
      try {
        return await chore(signal);
      } catch (error) {
        if (signal.aborted || isCancelled(error) || isDenial(error) || isCacheRefusal(error)) return;
        report(error, undefined);
        await pause(this.#deps, RETRY_MS, signal);
      }
    }
  }

  /** Takes the first job that can run. Those before it become dead letters. */
  async #take(wish: Wish): Promise<Taken<T> | undefined> {
    const taker = this.#taker;
    const { holder } = taker;
    const attemptsMax = this.#rules.attempts;
    for (;;) {
      const hold = await taker.take(wish);
      if (hold === undefined) return undefined;
      let burying: Promise<void>;
      try {
        const job = new Job({ holder, hold, attemptsMax, value: hold.row.json<T>(), isJson: true });
        if (hold.attempt <= attemptsMax) return { job, hold };
        burying = job.bury(
          `attempt ${hold.attempt - 1} left no result, and no more are allowed: its worker may have crashed, been blocked or lost its connection`,
        );
      } catch (error) {
        burying = new Job({ holder, hold, attemptsMax, value: hold.row.text(), isJson: false }).bury(error);
      }
      await burying.finally(() => taker.stoppedWorking(hold));
    }
  }

  /** Runs one job at a time. It takes the next one while the last is being deleted, so both share a sync. */
  async #loop(worker: Worker<T>): Promise<void> {
    const { wish, report } = worker;
    const taker = this.#taker;
    let deleting: Promise<void> | undefined;
    while (wish.signal?.aborted !== true && worker.denial === undefined) {
      let taken: Taken<T> | undefined;
      try {
        taken = await this.#take(wish);
        if (taken === undefined) continue;
        // So a crash repeats at most one job of this loop. After a long wait, the job may be another worker's.
        await worker.starts.after(deleting);
        if (taken.hold.isLost) taker.putBack(taken.hold);
        if (!taken.hold.isLost && (await this.#runJob(worker, taken))) deleting = this.#finish(worker, taken);
        else taker.stoppedWorking(taken.hold);
      } catch (error) {
        if (taken !== undefined) taker.stoppedWorking(taken.hold);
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
  async #runJob({ run, report }: Worker<T>, { job, hold }: Taken<T>): Promise<boolean> {
    try {
      await run(job);
    } catch (error) {
      report(error, job);
      if (!hold.isEnding) await job.retry({ delay: this.#delayAfter(job, error, report), error });
      return false;
    }
    // If its own `retry()` or `bury()` has failed, the job is not done. It has been given back.
    return !hold.isEnding && !hold.isOver;
  }

  /** Never rejects. */
  async #finish({ report }: Worker<T>, { job, hold }: Taken<T>): Promise<void> {
    try {
      await job.done();
    } catch (error) {
      if (!isCancelled(error)) report(error, job);
    }
    this.#taker.stoppedWorking(hold);
  }

  /** Undefined: no delay. If the caller's function fails, the job still must be given back. */
  #delayAfter(job: Job<T>, error: unknown, report: Worker<T>['report']): number | undefined {
    try {
      return durationMs('backoff', this.#rules.backoff(job.attempt, error), 0) || undefined;
    } catch (ownError) {
      report(ownError, job);
      return doubling(job.attempt);
    }
  }
}

/** The signal was aborted, or the client closed. */
function isCancelled(error: unknown): boolean {
  return error instanceof ClientError && error.code === 'CANCELLED';
}

function doubling(attempt: number): number {
  return Math.min(RETRY_MS * 2 ** (attempt - 1), RETRY_MS_MAX);
}

function warn(error: unknown, job: Job<unknown> | undefined): void {
  console.warn(job === undefined ? 'cannot take a job from the queue; trying again:' : `job ${job.id} failed:`, error);
}
