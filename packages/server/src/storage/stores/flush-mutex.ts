/**
 * One at a time per node: flushes, and the opening of a store, whose synchronous transactions would block the loop
 * during a flush's sync.
 */

/** Runs tasks one after the other, in the order of the calls. */
export class FlushMutex {
  /** Multiplies the age at which changes are flushed, so that many busy shards cause no more flushes than a few. */
  ageFactor = 1;
  /** When the commit began that runs now. */
  commitStartedMs: number | undefined;
  #last: Promise<unknown> = Promise.resolve();

  /** Runs `work` when all earlier tasks have settled. Only the caller gets its failure. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    this.#last = result.catch(() => undefined);
    return result;
  }
}
