/** Jobs and dead letters of a queue. */
import { ClientError } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';
import { checkOptions } from '../base/call-options-check.js';
import { type Duration, durationMs } from '../kv/call-options.js';
import type { Lease } from '../kv/leases.js';
import type { Txn } from '../kv/txn.js';
import { isHistoryChanged } from '../servers/history.js';
import type { RecipeDeps } from './recipe.js';

/** The keys of one job. */
export interface JobKeys {
  /** Holds the value. */
  readonly job: string;
  /** Marks the job as unavailable. Exists while a worker holds the job, and while the job is delayed. */
  readonly mark: string;
  /** The key's version is the number of attempts. */
  readonly tries: string;
  readonly dead: string;
}

export function keysOf(prefix: string, id: string): JobKeys {
  return {
    job: `${prefix}jobs/${id}`,
    mark: `${prefix}marks/${id}`,
    tries: `${prefix}tries/${id}`,
    dead: `${prefix}dead/${id}`,
  };
}

/** The id of a job from any of its keys. */
export function idOf(row: Pick<KeyValue, 'keyText'>): string {
  const key = row.keyText();
  return key.slice(key.lastIndexOf('/') + 1);
}

export interface RetryOptions {
  /** How long to wait before the next attempt. */
  readonly delay?: Duration | undefined;
  /** Why the job failed. Stored with the dead letter. */
  readonly error?: unknown;
}

interface JobParts<T> {
  readonly kv: RecipeDeps['kv'];
  readonly id: string;
  readonly keys: JobKeys;
  readonly value: T;
  readonly attempt: number;
  readonly attemptsMax: number;
  /** The modRevision of the job's `mark` key. */
  readonly revision: number;
  readonly lease: Lease;
}

const retryNames: ReadonlySet<string> = new Set(['delay', 'error']);

/** A job that this program is working on. */
export class Job<T = unknown> {
  readonly id: string;
  readonly value: T;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  readonly #parts: JobParts<T>;

  constructor(parts: JobParts<T>) {
    this.id = parts.id;
    this.value = parts.value;
    this.attempt = parts.attempt;
    this.#parts = parts;
  }

  /**
   * Aborts when this worker no longer holds the job. If the cluster is unreachable for too long, it aborts before
   * another worker can take the job.
   */
  get signal(): AbortSignal {
    return this.#parts.lease.signal;
  }

  /** Deletes the finished job. Rejects with CONDITION_FAILED if this worker no longer holds the job. */
  async done(): Promise<void> {
    const { job, mark, tries } = this.#parts.keys;
    await this.#end((txn) => txn.delete(job).delete(mark).delete(tries));
  }

  /** Returns the job to the queue, or makes it a dead letter if this was the last attempt. */
  async retry(options: RetryOptions = {}): Promise<void> {
    checkOptions(options, retryNames);
    const { keys, attemptsMax } = this.#parts;
    const { delay, error = 'the worker called retry() without giving a reason' } = options;
    const lifetime = delay === undefined ? undefined : { ttl: durationMs('delay', delay) };
    if (this.attempt >= attemptsMax) await this.bury(error);
    else await this.#end((txn) => (lifetime === undefined ? txn.delete(keys.mark) : txn.set(keys.mark, '', lifetime)));
  }

  /** Makes the job a dead letter, without further attempts. */
  async bury(error: unknown): Promise<void> {
    const { job, mark, tries, dead } = this.#parts.keys;
    const letter = JSON.stringify({ value: this.value, error: error instanceof Error ? error.message : String(error) });
    await this.#end((txn) => txn.set(dead, letter).delete(job).delete(mark).delete(tries));
  }

  async #end(change: (txn: Txn) => Txn): Promise<void> {
    const { kv, keys, revision, lease } = this.#parts;
    // In another history, the same revision may belong to the mark of another worker.
    if (isHistoryChanged(lease.signal.reason)) lease.signal.throwIfAborted();
    let succeeded: boolean;
    try {
      ({ succeeded } = await change(kv.txn().if(keys.mark, 'modRevision', '=', revision)).commit());
    } finally {
      // Revoke even if the commit failed. Otherwise this worker would hold the job until it exits.
      void lease.revoke().catch(() => undefined);
    }
    if (!succeeded) throw new ClientError('CONDITION_FAILED', `another worker has taken job ${this.id}`);
  }
}

/** A job that is no longer retried, because it ran out of attempts or was buried. */
export class DeadLetter<T = unknown> {
  readonly id: string;
  readonly value: T;
  /** Why the last attempt failed. */
  readonly error: string;
  readonly #kv: RecipeDeps['kv'];
  readonly #keys: JobKeys;

  constructor(kv: RecipeDeps['kv'], keys: JobKeys, row: KeyValue) {
    const { value, error } = row.json<{ readonly value: T; readonly error: string }>();
    this.id = idOf(row);
    this.value = value;
    this.error = error;
    this.#kv = kv;
    this.#keys = keys;
  }

  /** Returns the job to the queue and resets its attempt count. */
  async retry(): Promise<void> {
    const { dead, job } = this.#keys;
    await this.#kv.txn().if(dead, 'version', '>', 0).delete(dead).set(job, JSON.stringify(this.value)).commit();
  }

  async delete(): Promise<void> {
    await this.#kv.delete(this.#keys.dead);
  }
}
