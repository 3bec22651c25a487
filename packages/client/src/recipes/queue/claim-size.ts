/**
 * How many jobs a worker's next claim may ask for. A burst wakes several idle workers, and the first must leave some
 * jobs to the others. So a worker that was idle asks for one job, and then for as many as it has got since: 1, 1, 2.
 * After that it is busy, and has no limit.
 *
 * With a rate, the size only goes on doubling: what a claim asks for in vain is missing for the other workers until it
 * is given back.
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
