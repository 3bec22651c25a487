/**
 * Limits how many jobs a worker asks for in its next claim, so that a burst is spread over the workers.
 *
 * A burst wakes several idle workers, and the first could take all jobs while the others stay idle. So a worker that
 * was idle has a slow start, as in TCP: it asks for one job, and then for as many as it has got since: 1, 1, 2. After
 * that it counts as busy, and has no limit.
 *
 * With a rate limit, the size goes on doubling instead. A claim reserves as much of the rate as it asks for, and the
 * other workers lack the unused part until it is given back (`rate.ts`).
 */

/** A worker was idle if it has waited this much longer than a slow network explains. */
const IDLE_MS = 100;
const BUSY_JOBS = 4;

export class ClaimSize {
  readonly #hasRate: boolean;
  #jobs: number;
  #claimMs = 0;
  /** How many claims in a row have got nothing, since the worker was idle. */
  emptyClaims = 0;

  constructor(hasRate: boolean) {
    this.#hasRate = hasRate;
    this.#jobs = hasRate ? 0 : BUSY_JOBS;
  }

  get max(): number {
    return this.#hasRate || this.#jobs < BUSY_JOBS ? Math.max(1, this.#jobs) : Number.POSITIVE_INFINITY;
  }

  claimed(jobs: number, isShort: boolean, tookMs: number): void {
    this.#jobs = this.#hasRate && isShort ? jobs : this.#jobs + jobs;
    this.emptyClaims = jobs === 0 ? this.emptyClaims + 1 : 0;
    this.#claimMs = tookMs;
  }

  waited(ms: number): void {
    if (ms < IDLE_MS + 2 * this.#claimMs) return;
    this.#jobs = 0;
    this.emptyClaims = 0;
  }
}
