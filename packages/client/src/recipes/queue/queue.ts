/**
 * A job queue with at-least-once delivery. Each job is a key (`job-keys.ts`), which `adder.ts` writes. `taker.ts` hands
 * out the first jobs without a mark, which `free-jobs.ts` finds and `holder.ts` marks and later deletes.
 */
import { toBytes } from '../../base/bytes.js';
import { checkOptions } from '../../base/call-options-check.js';
import { ClientError, invalidArgument, isDenial } from '../../base/errors.js';
import { encodeJson } from '../../base/json-value.js';
import { type Duration, durationMs } from '../../kv/call-options.js';
import { checkCount, checkName, isCacheRefusal, pause, type RecipeDeps } from '../recipe.js';
import { Adder, type NewJob } from './adder.js';
import { Line } from './batches.js';
import type { Hold } from './holder.js';
import { type DeadLetter, Job } from './job.js';
import { withPrefix } from './queue-prefix.js';
import { countJobs, listDeadLetters, type QueueCounts, removeJob } from './stored-jobs.js';
import { Taker, type Wish } from './taker.js';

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

export interface AddOptions {
  /** How long to wait before the job becomes available to workers. */
  readonly delay?: Duration | undefined;
  /** The job's id, up to 512 bytes. Nothing is added while the queue has a job or dead letter with this id. */
  readonly id?: string | undefined;
}

export interface AddManyOptions<T> extends Pick<AddOptions, 'delay'> {
  /** Returns the id of each job; see {@link AddOptions.id}. */
  readonly id?: ((value: T) => string) | undefined;
}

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
const addNames: ReadonlySet<string> = new Set(['delay', 'id']);
const takeNames: ReadonlySet<string> = new Set(['wait', 'signal']);
const workNames: ReadonlySet<string> = new Set(['concurrency', 'signal', 'onError']);
/** The default delay after a failed attempt: it doubles each time, up to the maximum. */
const RETRY_MS = 1_000;
const RETRY_MS_MAX = 300_000;
const ID_BYTES_MAX = 512;
/** For how many queues a client remembers its {@link Parts}. */
const REMEMBERED_MAX = 256;

export class Queue<T = unknown> {
  readonly #deps: RecipeDeps;
  readonly #name: string;
  readonly #attempts: number;
  readonly #backoff: (attempt: number, error: unknown) => Duration;
  readonly #parts: Parts;

  /** Use {@link Kv.queue}. */
  constructor(deps: RecipeDeps, name: string, options: QueueOptions) {
    checkOptions(options, queueNames);
    const { timeout, attempts, backoff = doubling } = options;
    this.#deps = deps;
    this.#name = checkName(name);
    this.#attempts = checkCount('attempts', attempts ?? 5);
    const backoffMs = typeof backoff === 'function' ? 0 : durationMs('backoff', backoff, 0);
    this.#backoff = typeof backoff === 'function' ? backoff : () => backoffMs;
    this.#parts = partsOf(deps, name, durationMs('timeout', timeout ?? '30s', 100));
  }

  /** Adds a job. Its value is stored as JSON. Resolves with the job's id. */
  async add(value: T, options: AddOptions = {}): Promise<string> {
    checkOptions(options, addNames);
    const id = options.id === undefined ? undefined : checkId(options.id);
    const [added = ''] = await this.#parts.adder.add([newJob(value, id, delayOf(options))]);
    return added;
  }

  /**
   * Adds jobs in the order given, and resolves with their ids. If a value is invalid, none is added. Not atomic: after
   * another error, the first jobs may have been added.
   */
  async addMany(values: readonly T[], options: AddManyOptions<T> = {}): Promise<string[]> {
    checkOptions(options, addNames);
    const { id } = options;
    if (!Array.isArray(values)) throw invalidArgument('values', 'addMany() needs an array; for one job, use add()');
    if (id !== undefined && typeof id !== 'function') {
      throw invalidArgument('id', 'the option id of addMany() must be a function that returns the id of each value');
    }
    const delayMs = delayOf(options);
    return this.#parts.adder.add(Array.from(values, (value: T) => newJob(value, id && checkId(id(value)), delayMs)));
  }

  /**
   * Takes the oldest available job, waiting for one if necessary. This program holds the job until it calls `done()`,
   * `retry()` or `bury()`, or until it dies.
   */
  async take(options: TakeOptions = {}): Promise<Job<T> | undefined> {
    checkOptions(options, takeNames);
    const { wait, signal } = options;
    const waitMs = wait === undefined ? Number.POSITIVE_INFINITY : durationMs('wait', wait, 0);
    const endMs = this.#deps.clock.nowMs() + waitMs;
    return (await this.#take({ endMs, signal, isWorker: false, concurrency: 1 }))?.job;
  }

  /**
   * Takes jobs and passes them to `run`. A job is done when `run` resolves, and tried again later when it rejects.
   * If taking a job is denied, or the keyspace is a cache, this rejects once the running jobs have ended.
   * @example
   * await kv.queue<Email>('emails').work(async ({ value }) => send(value), { signal });
   */
  async work(run: (job: Job<T>) => unknown, options: WorkOptions = {}): Promise<void> {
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
    await Promise.all(Array.from({ length: checkCount('concurrency', concurrency) }, () => this.#loop(worker)));
    if (worker.denial !== undefined) throw worker.denial;
  }

  /** Counts the jobs in each state, all at one revision. */
  counts(): Promise<QueueCounts> {
    return withPrefix(this.#deps, this.#name, (prefix) => countJobs(this.#deps, prefix));
  }

  /** Deletes a waiting or delayed job, or a dead letter. False if there is none with this id, or a worker holds it. */
  async remove(id: string): Promise<boolean> {
    checkId(id);
    return withPrefix(this.#deps, this.#name, (prefix) => removeJob(this.#deps.kv, prefix, id));
  }

  /** Lists the jobs that are no longer retried, oldest first. */
  deadLetters(): Promise<DeadLetter<T>[]> {
    return withPrefix(this.#deps, this.#name, (prefix) => listDeadLetters<T>(this.#deps.kv, prefix));
  }

  /** Takes the first job that can run. Those before it become dead letters. */
  async #take(wish: Wish): Promise<Taken<T> | undefined> {
    const { taker } = this.#parts;
    const { holder } = taker;
    const attemptsMax = this.#attempts;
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
    const { taker } = this.#parts;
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
    this.#parts.taker.stoppedWorking(hold);
  }

  /** Undefined: no delay. If the caller's function fails, the job still must be given back. */
  #delayAfter(job: Job<T>, error: unknown, report: Worker<T>['report']): number | undefined {
    try {
      return durationMs('backoff', this.#backoff(job.attempt, error), 0) || undefined;
    } catch (ownError) {
      report(ownError, job);
      return doubling(job.attempt);
    }
  }
}

/** What all `Queue` objects of a client with the same name and timeout share, so that `kv.queue(name)` is cheap. */
interface Parts {
  readonly adder: Adder;
  readonly taker: Taker;
}

/** For each client, with the most recently used queue last. Forgetting one only costs speed. */
const remembered = new WeakMap<RecipeDeps, Map<string, Parts>>();

function partsOf(deps: RecipeDeps, name: string, timeoutMs: number): Parts {
  const queues = remembered.get(deps) ?? new Map<string, Parts>();
  remembered.set(deps, queues);
  const key = `${name}/${timeoutMs}`;
  const parts = queues.get(key) ?? { adder: new Adder(deps, name), taker: new Taker(deps, name, timeoutMs) };
  queues.delete(key);
  queues.set(key, parts);
  const [oldest = key] = queues.keys();
  if (queues.size > REMEMBERED_MAX) queues.delete(oldest);
  return parts;
}

function newJob(value: unknown, id: string | undefined, delayMs: number | undefined): NewJob {
  return { json: toBytes('value', encodeJson(value)), id, delayMs };
}

function delayOf({ delay }: Pick<AddOptions, 'delay'>): number | undefined {
  return delay === undefined ? undefined : durationMs('delay', delay);
}

function checkId(id: string): string {
  const bytes = typeof id === 'string' ? toBytes('id', id).length : undefined;
  if (bytes !== undefined && bytes >= 1 && bytes <= ID_BYTES_MAX) return id;
  const given = bytes === undefined ? `is of type ${typeof id}` : `has ${bytes} bytes`;
  throw invalidArgument('id', `the id ${given}; allowed: a string of 1 to ${ID_BYTES_MAX} bytes`);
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
