/**
 * The candidates of all programs for a lock with a limit. Any holder that leaves can let a waiter in, so a client with
 * waiters lists the candidates once, and then follows one watch. A copy that lags is safe: the keys before a key only
 * get fewer.
 */
import { holdersIn, limitIn } from '@kvorum/protocol/internal/lock-value.js';
import type { KeyValue } from '../base/key-value.js';
import type { WatchEvent } from '../watch/watch-types.js';
import { inLine } from './ownership-keys.js';

export class SemaphoreLine {
  /** The line knows of every key that was created up to this revision. */
  revision: number;
  /** The limit of each candidate, by key, in order of arrival. */
  readonly limits = new Map<string, number>();
  readonly #prefix: string;

  /** @param rows all keys with the prefix at that revision */
  constructor(prefix: string, rows: readonly KeyValue[], revision: number) {
    this.revision = revision;
    this.#prefix = prefix;
    for (const row of inLine(rows, prefix)) this.limits.set(row.keyText(), limitIn(row.text()));
  }

  apply(events: readonly WatchEvent[]): void {
    for (const event of events) {
      const key = event.keyText();
      this.revision = event.revision;
      if (event.type === 'delete') this.limits.delete(key);
      else if (inLine([event.kv], this.#prefix).length > 0) this.limits.set(key, limitIn(event.kv.text()));
    }
  }

  holders(): ReadonlySet<string> {
    return new Set(holdersIn(this.limits, ([, limit]) => limit).map(([key]) => key));
  }
}
