/** A job that was taken, and the ways to end its attempt. */
import { requestBytesMax } from '@kvorum/protocol';
import { toBytes } from '../../base/bytes.js';
import { checkOptions } from '../../base/call-options-check.js';
import { type Duration, durationMs } from '../../kv/call-options.js';
import type { Change, Hold, Holder } from './holder.js';
import type { JobKeys } from './job-keys.js';
import { reasonOf } from './reason.js';

export interface RetryOptions {
  /** How long to wait before the next attempt. */
  readonly delay?: Duration | undefined;
  /** Why the job failed. Stored with the dead letter. */
  readonly error?: unknown;
}

interface JobParts<T> {
  readonly holder: Holder;
  readonly hold: Hold;
  readonly value: T;
  /** False if the stored value is not JSON. `value` is then its text. */
  readonly isJson: boolean;
  readonly attemptsMax: number;
}

const retryNames: ReadonlySet<string> = new Set(['delay', 'error']);
/** The rest of a transaction is room for the keys. */
const LETTER_BYTES_MAX = requestBytesMax - 512 * 1024;

/** A job that this program is working on. */
export class Job<T = unknown> {
  readonly id: string;
  readonly value: T;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  readonly #parts: JobParts<T>;

  constructor(parts: JobParts<T>) {
    this.id = parts.hold.keys.id;
    this.value = parts.value;
    this.attempt = parts.hold.attempt;
    this.#parts = parts;
  }

  /**
   * Aborts when this worker no longer holds the job. If the cluster is unreachable for too long, it aborts before
   * another worker can take the job.
   */
  get signal(): AbortSignal {
    return this.#parts.hold.signal;
  }

  /** Deletes the finished job. Rejects with CONDITION_FAILED if another worker has taken it in the meantime. */
  async done(): Promise<void> {
    await this.#end(({ pointer }) => ({ deletes: [pointer], deletesJob: true }));
  }

  /** Returns the job to the queue, or makes it a dead letter if this was the last attempt. */
  async retry(options: RetryOptions = {}): Promise<void> {
    checkOptions(options, retryNames);
    const { delay, error = 'the worker called retry() without giving a reason' } = options;
    const ttl = delay === undefined ? undefined : durationMs('delay', delay);
    if (this.attempt >= this.#parts.attemptsMax) await this.bury(reasonOf(error));
    else if (ttl === undefined) await this.#end(({ mark }) => ({ deletes: [mark] }));
    else await this.#end(({ mark }) => ({ sets: [{ key: mark, value: '', ttl }], deletes: [] }));
  }

  /** Makes the job a dead letter, without further attempts. Text is stored as it is. */
  async bury(error: unknown): Promise<void> {
    const { hold, isJson } = this.#parts;
    const reason = JSON.stringify(typeof error === 'string' ? error : reasonOf(error));
    // From the stored text, because the job may have changed its `value`.
    const letter = `{"value":${isJson ? hold.row.text() : JSON.stringify(hold.row.text())},"error":${reason}}`;
    await this.#end(({ mark, tries, dead, oversized, order, group }) => {
      if (toBytes('value', letter).length <= LETTER_BYTES_MAX) {
        return { sets: [{ key: dead, value: letter }], deletes: [], deletesJob: true };
      }
      const flags = [mark, oversized].map((key) => ({ key, value: '' }));
      return {
        sets: [{ key: dead, value: `{"error":${reason}}` }, ...flags],
        deletes: [tries, group === undefined ? order : undefined],
      };
    });
  }

  #end(changeOf: (keys: JobKeys) => Change): Promise<void> {
    const { holder, hold } = this.#parts;
    return holder.end(hold, changeOf(hold.keys));
  }
}
