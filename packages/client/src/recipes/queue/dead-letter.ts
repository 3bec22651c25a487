/** Dead letters of a queue. */
import type { RecipeDeps } from '../recipe.js';
import type { JobKeys } from './job-keys.js';

interface LetterParts<T> {
  readonly kv: RecipeDeps['kv'];
  readonly keys: JobKeys;
  readonly value: T;
  readonly error: string;
  /** Whether the value is still in the job's own key. */
  readonly isOversized: boolean;
}

/** A job that is no longer retried, because it ran out of attempts or was buried. */
export class DeadLetter<T = unknown> {
  readonly id: string;
  readonly value: T;
  /** Why the last attempt failed. */
  readonly error: string;
  readonly #parts: LetterParts<T>;

  constructor(parts: LetterParts<T>) {
    this.id = parts.keys.id;
    this.value = parts.value;
    this.error = parts.error;
    this.#parts = parts;
  }

  /** Returns the job to the queue and resets its attempt count. */
  async retry(): Promise<void> {
    const { kv, keys, isOversized } = this.#parts;
    const txn = kv.txn().if(keys.dead, 'version', '>', 0).delete(keys.dead);
    if (isOversized) txn.delete(keys.mark).delete(keys.oversized);
    else txn.set(keys.job, JSON.stringify(this.value));
    await txn.commit();
  }

  async delete(): Promise<void> {
    const { kv, keys, isOversized } = this.#parts;
    const txn = kv.txn().if(keys.dead, 'version', '>', 0).delete(keys.dead);
    if (isOversized) txn.delete(keys.job).delete(keys.mark).delete(keys.oversized);
    if (keys.pointer !== undefined) txn.delete(keys.pointer);
    await txn.commit();
  }
}
