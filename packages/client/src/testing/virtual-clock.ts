/** A clock that tests move. */
import type { ClientClock, Scheduled } from '../base/deps.js';

interface Pending {
  readonly dueMs: number;
  readonly run: () => void;
}

/** The longest wait in tests: a dozen silent servers in a row take 432 s. */
const WAIT_MS_MAX = 600_000;

export class VirtualClock implements ClientClock {
  #nowMs = 0;
  #pending: Pending[] = [];

  nowMs(): number {
    return this.#nowMs;
  }

  schedule(delayMs: number, run: () => void): Scheduled {
    const pending = { dueMs: this.#nowMs + delayMs, run };
    this.#pending.push(pending);
    return {
      cancel: () => {
        this.#pending = this.#pending.filter((each) => each !== pending);
      },
    };
  }

  /** Pending timers. */
  get timers(): number {
    return this.#pending.length;
  }

  /** Time passes while no timer can run, as in a busy process. */
  block(milliseconds: number): void {
    this.#nowMs += milliseconds;
  }

  /** Runs promises until nothing is left to do at this time. */
  async settle(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** Advances the time, timer by timer. */
  async advance(milliseconds: number): Promise<void> {
    const untilMs = this.#nowMs + milliseconds;
    do await this.settle();
    while (this.#runNext(untilMs));
    this.#nowMs = untilMs;
  }

  /** Advances the time until `promise` settles. */
  async until<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    const over = (): void => {
      isOver = true;
    };
    promise.then(over, over);
    const giveUpMs = this.#nowMs + WAIT_MS_MAX;
    do {
      await this.settle();
      if (isOver) return promise;
    } while (this.#runNext(giveUpMs));
    throw new Error(`still pending after ${WAIT_MS_MAX} ms`);
  }

  /** Advances to the next timer, unless it is later than `untilMs`. */
  #runNext(untilMs: number): boolean {
    let next: Pending | undefined;
    for (const each of this.#pending) if (next === undefined || each.dueMs < next.dueMs) next = each;
    if (next === undefined || next.dueMs > untilMs) return false;
    this.#pending = this.#pending.filter((each) => each !== next);
    this.#nowMs = Math.max(this.#nowMs, next.dueMs);
    next.run();
    return true;
  }
}
