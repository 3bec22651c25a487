/**
 * A job queue with at-least-once delivery. Each job is a key. A worker takes a job by writing a second key, the mark,
 * with a lease. If the worker dies, the mark expires and the job is available again. Marks are set and jobs deleted in
 * transactions, so two workers never hold the same job while both can reach the servers.
 */
import { checkOptions } from '../base/call-options-check.js';
import { ClientError } from '../base/errors.js';
import { encodeJson } from '../base/json-value.js';
import { type Duration, durationMs } from '../kv/call-options.js';
import type { Lease } from '../kv/leases.js';
import type { WatchBatch } from '../watch/watch-types.js';
import { DeadLetter, idOf, Job, keysOf } from './job.js';
import { checkCount, checkName, type RecipeDeps } from './recipe.js';
import { watchUntil } from './watch-until.js';

export interface QueueOptions {
  /** How long after a worker dies its job becomes available to other workers. At least 100 ms; default 30 s. */
  readonly timeout?: Duration | undefined;
  /** How many attempts a job gets before it becomes a dead letter. Default 5. */
  readonly attempts?: number | undefined;
}

export interface AddOptions {
  /** How long to wait before the job becomes available to workers. */
  readonly delay?: Duration | undefined;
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
interface Lane<T> {
  readonly take: () => Promise<Job<T> | undefined>;
  readonly signal: AbortSignal | undefined;
  readonly report: NonNullable<WorkOptions['onError']>;
}

const queueNames: ReadonlySet<string> = new Set(['timeout', 'attempts']);
const addNames: ReadonlySet<string> = new Set(['delay']);
const takeNames: ReadonlySet<string> = new Set(['wait', 'signal']);
const workNames: ReadonlySet<string> = new Set(['concurrency', 'signal', 'onError']);
/** The delay after a failed attempt: it doubles each time, up to the maximum. */
const RETRY_MS = 1_000;
const RETRY_MS_MAX = 300_000;

export class Queue<T = unknown> {
  readonly #deps: RecipeDeps;
  readonly #prefix: string;
  readonly #timeoutMs: number;
  readonly #attempts: number;
  /** The timestamp in the most recent job id. */
  #lastMs = 0;

  /** Use {@link Kv.queue}. */
  constructor(deps: RecipeDeps, name: string, options: QueueOptions) {
    checkOptions(options, queueNames);
    this.#deps = deps;
    this.#prefix = `queues/${checkName(name)}/`;
    this.#timeoutMs = durationMs('timeout', options.timeout ?? '30s', 100);
    this.#attempts = checkCount('attempts', options.attempts ?? 5);
  }

  /** Adds a job. Its value is stored as JSON. Resolves with the job's id. */
  async add(value: T, options: AddOptions = {}): Promise<string> {
    checkOptions(options, addNames);
    const id = this.#newId();
    const { job, mark } = keysOf(this.#prefix, id);
    if (options.delay === undefined) {
      await this.#deps.kv.json.set(job, value);
      return id;
    }
    const lifetime = { ttl: durationMs('delay', options.delay) };
    await this.#deps.kv.txn().set(mark, '', lifetime).set(job, encodeJson(value)).commit();
    return id;
  }

  /**
   * Takes the oldest available job, waiting for one if necessary. This program holds the job until it calls `done()`,
   * `retry()` or `bury()`, or until it dies.
   */
  async take(options: TakeOptions = {}): Promise<Job<T> | undefined> {
    checkOptions(options, takeNames);
    const { wait, signal } = options;
    const { kv, clock, history } = this.#deps;
    const endMs = wait === undefined ? Number.POSITIVE_INFINITY : clock.nowMs() + durationMs('wait', wait, 0);
    let lease: Lease | undefined;
    let taken: Job<T> | undefined;
    try {
      for (;;) {
        const listedIn = history();
        const marks = kv.list({ prefix: `${this.#prefix}marks/`, keysOnly: true, signal });
        const revision = await marks.revision();
        const marked = new Set((await marks.toArray()).map(idOf));
        for await (const row of kv.list({ prefix: `${this.#prefix}jobs/`, keysOnly: true, signal })) {
          const id = idOf(row);
          if (marked.has(id) || row.keyText() !== keysOf(this.#prefix, id).job) continue;
          if (lease === undefined || lease.signal.aborted) lease = await kv.lease({ ttl: this.#timeoutMs, signal });
          taken = await this.#mark(id, lease);
          if (taken !== undefined) return taken;
        }
        if (clock.nowMs() >= endMs) return undefined;
        if (listedIn === history()) await this.#untilChanged(revision + 1, endMs, signal);
      }
    } finally {
      // After an error, the job may or may not be marked. Revoking the lease frees it either way.
      if (taken === undefined) void lease?.revoke().catch(() => undefined);
    }
  }

  /**
   * Takes jobs and passes them to `run`. A job is done when `run` resolves, and tried again later when it rejects.
   * @example
   * await kv.queue<Email>('emails').work(async ({ value }) => send(value), { signal });
   */
  async work(run: (job: Job<T>) => unknown, options: WorkOptions = {}): Promise<void> {
    checkOptions(options, workNames);
    const { concurrency = 1, signal, onError = warn } = options;
    // An error in the listener must not end the work.
    const report: typeof onError = (error, job) => void Promise.resolve().then(() => onError(error, job));
    // Only one loop calls `take` at a time, so that a new job wakes one loop instead of all.
    let turn: Promise<unknown> = Promise.resolve();
    const take = (): Promise<Job<T> | undefined> => {
      const next = turn.then(() => this.take({ signal }));
      turn = next.catch(() => undefined);
      return next;
    };
    const lanes = Array.from({ length: checkCount('concurrency', concurrency) }, async () => {
      while (signal?.aborted !== true && (await this.#workOnce(run, { take, signal, report })));
    });
    await Promise.all(lanes);
  }

  /** Lists the jobs that are no longer retried, oldest first. */
  async deadLetters(): Promise<DeadLetter<T>[]> {
    const { kv } = this.#deps;
    const rows = await kv.list({ prefix: `${this.#prefix}dead/` }).toArray();
    return rows
      .filter((row) => row.keyText() === keysOf(this.#prefix, idOf(row)).dead)
      .map((row) => new DeadLetter<T>(kv, keysOf(this.#prefix, idOf(row)), row));
  }

  /** Takes and runs one job. Returns false if the worker should stop. */
  async #workOnce(run: (job: Job<T>) => unknown, { take, signal, report }: Lane<T>): Promise<boolean> {
    let job: Job<T> | undefined;
    try {
      job = await take();
      if (job === undefined) return true;
      try {
        await run(job);
      } catch (error) {
        report(error, job);
        const delay = Math.min(RETRY_MS * 2 ** (job.attempt - 1), RETRY_MS_MAX);
        await job.retry({ delay, error });
        return true;
      }
      await job.done();
    } catch (error) {
      // The signal was aborted, or the client closed.
      if (error instanceof ClientError && error.code === 'CANCELLED') return false;
      report(error, job);
      await this.#pause(RETRY_MS, signal);
    }
    return true;
  }

  /** Tries to take a job. Undefined if another worker was faster, or if the job became a dead letter instead. */
  async #mark(id: string, lease: Lease): Promise<Job<T> | undefined> {
    const { kv } = this.#deps;
    const keys = keysOf(this.#prefix, id);
    const result = await kv
      .txn()
      .if(keys.mark, 'version', '=', 0)
      .if(keys.job, 'version', '>', 0)
      .set(keys.mark, '', { lease })
      .set(keys.tries, '')
      .get(keys.job)
      .commit();
    if (!result.succeeded) return undefined;
    const [{ revision }, { version: attempt }, row] = result.results;
    const parts = { kv, id, keys, lease, attempt, revision, attemptsMax: this.#attempts };
    let value: T;
    try {
      value = row?.json<T>() as T;
    } catch (error) {
      await new Job({ ...parts, value: row?.text() }).bury(error);
      return undefined;
    }
    const job = new Job<T>({ ...parts, value });
    if (attempt <= this.#attempts) return job;
    await job.bury('the worker crashed or lost its connection during the last attempt');
    return undefined;
  }

  /** Waits until there may be a free job. */
  #untilChanged(fromRevision: number, endMs: number, signal: AbortSignal | undefined): Promise<void> {
    const prefix = this.#prefix;
    const isEnough = (events: WatchBatch['events']): boolean => {
      const deleted = new Set(events.filter(({ type }) => type === 'delete').map((event) => event.keyText()));
      return events.some((event) => {
        const { job, mark } = keysOf(prefix, idOf(event));
        // A mark that is deleted together with its job means that the job has ended, not that it is available.
        return event.type === 'put' ? event.keyText() === job : event.keyText() === mark && !deleted.has(job);
      });
    };
    return watchUntil(this.#deps, { prefix, fromRevision, isEnough, endMs, signals: [signal] });
  }

  /** Ids sort by time of creation, as far as the clocks agree. */
  #newId(): string {
    const { clock, random } = this.#deps;
    this.#lastMs = Math.max(this.#lastMs + 1, Math.floor(clock.wallMs?.() ?? clock.nowMs()));
    const chance = Math.floor(random.next() * 36 ** 8);
    return `${this.#lastMs.toString(36).padStart(9, '0')}${chance.toString(36).padStart(8, '0')}`;
  }

  #pause(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { clock, aborts } = this.#deps;
    if (signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        stopListening?.();
        resolve();
      };
      const timer = clock.schedule(delayMs, end);
      const stopListening = signal && aborts.listen(signal, () => end());
    });
  }
}

function warn(error: unknown, job: Job<unknown> | undefined): void {
  console.warn(job === undefined ? 'cannot take a job from the queue; trying again:' : `job ${job.id} failed:`, error);
}
