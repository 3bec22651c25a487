/**
 * Notices when the whole process was blocked, because its timers are late. Answers that arrived meanwhile still wait in
 * the sockets, so nobody may be suspected or declared dead before they are read. Lifeguard exists because slow members
 * accuse healthy ones.
 */
import type { Timers } from '../base/timers.js';

/** A timer that is later than this indicates a blocked process. */
const STALL_MS_MIN = 100;
/** Time to read what waits in the sockets. */
const CATCH_UP_MS = 100;
/**
 * Maximum number of consecutive stalls to compensate for. Beyond that, this node is simply slow and must judge others
 * anyway.
 */
const STALLS_FORGIVEN_MAX = 3;

export class StallWatch {
  readonly #timers: Timers<unknown>;
  #inRow = 0;

  constructor(timers: Timers<unknown>) {
    this.#timers = timers;
  }

  /** Call this before handling any event, with its time. After a delay it postpones all timers that were due. */
  notice(nowMs: number): void {
    const { nextMs } = this.#timers;
    if (nextMs === undefined || nextMs > nowMs) return;
    const lateMs = nowMs - nextMs;
    if (lateMs < STALL_MS_MIN) {
      this.#inRow = 0;
      return;
    }
    if (this.#inRow >= STALLS_FORGIVEN_MAX) return;
    this.#inRow += 1;
    this.#timers.postpone(lateMs + CATCH_UP_MS);
  }
}
