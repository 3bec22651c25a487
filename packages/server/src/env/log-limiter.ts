/** Limits repeated log lines. */
import type { Clock } from './env.js';

/** Minimum time before the same event is logged again. */
export const LOG_AGAIN_MS = 60_000;
/** Maximum number of events remembered during that time, because outsiders can cause any number of them. */
const REMEMBERED_MAX = 1024;

export class LogLimiter {
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** When each event was last logged. */
  readonly #loggedMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** True if `thing` should be logged now, in which case it counts as logged. */
  isDue(thing: string): boolean {
    const nowMs = this.#clock.nowMs();
    const loggedMs = this.#loggedMs.get(thing);
    if (loggedMs !== undefined && nowMs - loggedMs < LOG_AGAIN_MS) return false;
    if (this.#loggedMs.size >= REMEMBERED_MAX) this.#forgetOld(nowMs);
    if (this.#loggedMs.size >= REMEMBERED_MAX) return false;
    // Moves it to the end, so that the oldest one stays first.
    this.#loggedMs.delete(thing);
    this.#loggedMs.set(thing, nowMs);
    return true;
  }

  #forgetOld(nowMs: number): void {
    for (const [thing, loggedMs] of this.#loggedMs) {
      if (nowMs - loggedMs < LOG_AGAIN_MS) return;
      this.#loggedMs.delete(thing);
    }
  }
}
