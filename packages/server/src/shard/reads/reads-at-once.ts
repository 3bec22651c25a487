/**
 * Limits the reads that wait for nothing. A program in the node's process, such as `while (!(await kv.get(key)));`,
 * would otherwise never return to the event loop, and timers, keep-alives and the log would stop.
 */
import type { Clock } from '../../env/env.js';

/** The most reads in one turn of the event loop. The time alone would not do, because a test node's clock stands still. */
export const READS_AT_ONCE_MAX = 256;
/** The time from the first of those reads to the last. It includes long reads, and what the program does between them. */
export const READS_AT_ONCE_MS = 5;

/** One per node. */
export class ReadsAtOnce {
  readonly #clock: Clock;
  #count = 0;
  #untilMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a read. Returns false if it has to wait for the next turn of the event loop. */
  take(): boolean {
    const nowMs = this.#clock.nowMs();
    if (this.#count === 0) {
      this.#untilMs = nowMs + READS_AT_ONCE_MS;
      this.#clock.defer(() => (this.#count = 0));
    }
    this.#count += 1;
    return this.#count <= READS_AT_ONCE_MAX && nowMs < this.#untilMs;
  }
}
