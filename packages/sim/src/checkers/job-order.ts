/** A job is behind each unfinished job of its priority whose `add` was acknowledged before its own began. */
import type { Violate } from '../run-report.js';

export class JobOrder {
  /** Pairs of jobs. */
  checked = 0;
  /** By priority. An id is the name of the job's key, and workers take the keys in order. */
  readonly #ids = new Map<number, string[]>();
  readonly #mayBeGone: (id: string) => boolean;
  readonly #violate: Violate;

  /** @param mayBeGone must be true before a job is deleted */
  constructor(mayBeGone: (id: string) => boolean, violate: Violate) {
    this.#mayBeGone = mayBeGone;
    this.#violate = violate;
  }

  /** For an `add` without a delay. The returned function takes the ids when it is acknowledged. */
  begin(priority: number): (ids: readonly string[]) => void {
    const unfinished = (ids: readonly string[] = []): string[] => ids.filter((id) => !this.#mayBeGone(id));
    const earlier = unfinished(this.#ids.get(priority)).sort();
    return (ids) => {
      const line = [...unfinished(earlier).slice(-1), ...ids];
      for (const [at, id] of line.entries()) {
        const before = line[at - 1];
        if (before === undefined) continue;
        this.checked += 1;
        if (id <= before) this.#violate('order of jobs', `job ${id} was added after ${before}, but is ahead of it`);
      }
      this.#ids.set(priority, [...unfinished(this.#ids.get(priority)), ...ids]);
    };
  }
}
