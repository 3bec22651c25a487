/**
 * Spreads the attempts of watches that have failed together. Otherwise thousands of them would each try several times a
 * second, and overload the client and the servers so that none is answered in time.
 */
import { WATCH_RESUMES_PER_SECOND } from './limits.js';

export class ResumePace {
  #nextMs = Number.NEGATIVE_INFINITY;

  /** Takes the next turn, and returns the time until it. */
  delayMs(nowMs: number): number {
    this.#nextMs = Math.max(nowMs, this.#nextMs + 1_000 / WATCH_RESUMES_PER_SECOND);
    return Math.floor(this.#nextMs - nowMs);
  }
}
