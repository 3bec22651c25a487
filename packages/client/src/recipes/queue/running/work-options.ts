/** The options of a queue, and those of its `take` and `work`. */
import { checkOptions } from '../../../base/call-options-check.js';
import type { Duration } from '../../../base/quantity.js';
import { checkedMs, durationMs } from '../../../kv/call-options.js';
import { checkCount } from '../../recipe.js';
import type { WorkRate } from '../taking/rate.js';
import type { Job } from './job.js';

/**
 * Options of `queue`. `attempts`, and a `backoff` that is no function, are stored with the jobs that this queue adds. A
 * worker applies its own options to the other jobs.
 */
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
export interface Rules {
  readonly timeoutMs: number;
  readonly attempts: number;
  readonly backoff: (attempt: number, error: unknown) => Duration;
}

/** Options of a queue's `take`. */
export interface TakeOptions {
  /** How long to wait for a job before resolving with undefined. 0: don't wait. Default: no limit. */
  readonly wait?: Duration | undefined;
  /** Rejects with TIMEOUT if there is no result this long after `wait`, or after the call if there is no `wait`. */
  readonly timeoutMs?: Duration | undefined;
  /** Cancels the wait. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of a queue's `work`. */
export interface WorkOptions {
  /** How many jobs to run at the same time. Default 1. */
  readonly concurrency?: number | undefined;
  /**
   * An attempt that takes longer fails: `job.signal` aborts, and the worker takes another job. The function itself
   * cannot be stopped. Default: no limit.
   */
  readonly timeLimit?: Duration | undefined;
  /**
   * Limits the attempts of all workers of this queue that have a rate with the same `per`. Jobs beyond the limit stay
   * in the queue, and keep their attempts. Jobs that fail or are postponed count, too. After a crash, an outage or a
   * race of many workers, the current window can allow fewer.
   */
  readonly rate?: WorkRate | undefined;
  /** How long to store what `run` returns, as JSON of up to 1 MiB, for the queue's `result`. Default: not at all. */
  readonly keep?: Duration | undefined;
  /**
   * Stops the worker: it takes no more jobs, and `work` resolves when the current ones are done. A job that then
   * rejects with the signal's reason, or with an AbortError, keeps its attempts. While no node answers, stopping can
   * take a few times the client's `timeoutMs`; a job whose end was not reported runs again.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called when a job fails, becomes a dead letter after a crash, or can't be taken. Also called, with the `field`
   * `result` or `progress`, if the result or progress was not stored whole. Default: `console.warn`, which also gets
   * this function's errors.
   */
  readonly onError?: ((error: unknown, job: Job<unknown> | undefined) => void) | undefined;
}

const queueNames: ReadonlySet<string> = new Set(['timeout', 'attempts', 'backoff']);
const BACKOFF_MS = 1_000;
const BACKOFF_MS_MAX = 300_000;

export function rulesOf(options: QueueOptions): Rules {
  checkOptions(options, queueNames);
  const { timeout, attempts, backoff = doubling } = options;
  const backoffMs = typeof backoff === 'function' ? 0 : durationMs('backoff', backoff, 0);
  return {
    timeoutMs: durationMs('timeout', timeout ?? '30s', 100),
    attempts: checkCount('attempts', attempts ?? 5),
    backoff: typeof backoff === 'function' ? backoff : () => checkedMs(backoffMs),
  };
}

/** The default delay after a failed attempt. */
export function doubling(attempt: number): number {
  return Math.min(BACKOFF_MS * 2 ** (attempt - 1), BACKOFF_MS_MAX);
}
