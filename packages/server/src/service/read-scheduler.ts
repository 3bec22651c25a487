/** Lets the ranges, lists and counts of a node share the event loop and memory, however many of them come at once. */
import type { Clock } from '../env/env.js';

/** The rows of one answer, and what a sort keeps in memory for it. All later reads together get as much again. */
export const ANSWER_BYTES_MAX = 1 << 30;
/** A read that holds less never waits for memory. */
const SMALL_BYTES = 64 * 1024;
/** The time of a turn for reads that have begun, and again for new ones: those are mostly short. */
export const TURN_MS = 5;

/** Work that yields after a few milliseconds, with the bytes that it holds. */
export type Sliced<Result> = Generator<number, Result>;

interface Read {
  bytes: number;
  readonly next: () => void;
}

export class ReadScheduler {
  readonly #clock: Clock;
  /** The reads that wait for their first slice, and for a later one. */
  readonly #new = new Set<Read>();
  readonly #begun = new Set<Read>();
  /** All that have begun, the oldest first. */
  readonly #holding = new Set<Read>();
  #bytes = 0;
  #spentMs = 0;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `slice` until it is done; the first time at once, unless the turn is used up.
   * @param hasBegun it goes on with a read that has had a slice, so it waits for the next turn
   */
  run<Result>(slice: () => IteratorResult<number, Result>, hasBegun = false): Promise<Result> {
    return new Promise((resolve, reject) => {
      const read: Read = {
        bytes: 0,
        next: () => {
          try {
            const step = slice();
            if (step.done !== true) return this.#pause(read, step.value);
            resolve(step.value);
          } catch (error) {
            reject(error instanceof Error ? error : new Error(String(error)));
          }
          this.#bytes -= read.bytes;
          this.#holding.delete(read);
        },
      };
      if (hasBegun) this.#begun.add(read);
      else if (this.#spentMs < TURN_MS && this.#new.size === 0) this.#runSlice(read);
      else this.#new.add(read);
      this.#schedule();
    });
  }

  #pause(read: Read, bytes: number): void {
    this.#bytes += bytes - read.bytes;
    read.bytes = bytes;
    this.#holding.add(read);
    this.#begun.add(read);
  }

  /** The oldest read never waits, so one of them always ends. */
  #lacksMemory(read: Read): boolean {
    if (read.bytes < SMALL_BYTES) return false;
    const [oldest = read] = this.#holding;
    return read !== oldest && this.#bytes - oldest.bytes > ANSWER_BYTES_MAX;
  }

  #runSlice(read: Read): void {
    const beganMs = this.#clock.nowMs();
    read.next();
    this.#spentMs += this.#clock.nowMs() - beganMs;
  }

  #schedule(): void {
    if (this.#isScheduled || (this.#new.size + this.#begun.size === 0 && this.#spentMs < TURN_MS)) return;
    this.#isScheduled = true;
    this.#clock.defer(() => {
      this.#isScheduled = false;
      this.#serve(this.#begun);
      this.#serve(this.#new);
      this.#schedule();
    });
  }

  /** At most one slice for each. */
  #serve(waiting: Set<Read>): void {
    this.#spentMs = 0;
    let left = waiting.size;
    for (const read of waiting) {
      if (left === 0 || this.#spentMs >= TURN_MS) return;
      left -= 1;
      if (this.#lacksMemory(read)) continue;
      waiting.delete(read);
      this.#runSlice(read);
    }
  }
}
