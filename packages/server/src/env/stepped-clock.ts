/** Time that stands still until it is moved, for the node of `kvorum/testing`. It starts no timer of the process. */
import { setImmediate } from '@kvorum/grpc/internal/node/real-time.js';
import type { Clock, Timer } from './env.js';

/** The deferred work of clocks that belong together. Only this work keeps the process alive. */
export class DeferredWork {
  #count = 0;

  add(run: () => void): void {
    this.#count += 1;
    setImmediate(() => {
      this.#count -= 1;
      run();
    });
  }

  /** Resolves with true when no work and no promise callback is left; with false after `turnsMax` loop turns. */
  async finished(turnsMax: number): Promise<boolean> {
    for (let turn = 0; turn < turnsMax; turn += 1) {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#count === 0) return true;
    }
    return false;
  }
}

interface Waiting {
  readonly dueMs: number;
  readonly order: number;
  readonly run: () => void;
}

/** Counts whole milliseconds. A timer without a delay needs no step: it runs as deferred work. */
export class SteppedClock implements Clock {
  readonly #work: DeferredWork;
  readonly #startWallMs: number;
  /** Sorted; the timer that is due first is the last. */
  readonly #timers: Waiting[] = [];
  #nowMs = 0;
  #order = 0;

  constructor(work: DeferredWork, startWallMs = Date.now()) {
    this.#work = work;
    this.#startWallMs = startWallMs;
  }

  /** The time until the next timer is due; Infinity without one. */
  get nextInMs(): number {
    return (this.#timers.at(-1)?.dueMs ?? Number.POSITIVE_INFINITY) - this.#nowMs;
  }

  nowMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#startWallMs + this.#nowMs;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const timer = { dueMs: this.#nowMs + Math.ceil(delayMs), order: this.#order++, run };
    this.#timers.splice(this.#placeOf(timer), 0, timer);
    if (delayMs <= 0) this.#work.add(() => this.runDue());
    return {
      cancel: () => {
        const place = this.#placeOf(timer);
        if (this.#timers[place] === timer) this.#timers.splice(place, 1);
      },
    };
  }

  setInterval(intervalMs: number, run: () => void): Timer {
    const fire = (): void => {
      timer = this.setTimer(intervalMs, fire);
      run();
    };
    let timer = this.setTimer(intervalMs, fire);
    return { cancel: () => timer.cancel() };
  }

  defer(run: () => void): void {
    this.#work.add(run);
  }

  /** Runs no timer, so that several clocks can move before any of them is read. */
  move(byMs: number): void {
    this.#nowMs += byMs;
  }

  /** Runs the due timers in order, except those that they set. */
  runDue(): void {
    const endOrder = this.#order;
    for (let next = this.#timers.at(-1); next !== undefined; next = this.#timers.at(-1)) {
      if (next.dueMs > this.#nowMs || next.order >= endOrder) return;
      this.#timers.pop();
      next.run();
    }
  }

  /** Runs the timers that are due within `aheadMs` now, once each, while the time stays. */
  runEarly(aheadMs: number): void {
    for (const timer of this.#timers.filter(({ dueMs }) => dueMs <= this.#nowMs + aheadMs).reverse()) {
      const place = this.#placeOf(timer);
      // An earlier one may have cancelled it.
      if (this.#timers[place] !== timer) continue;
      this.#timers.splice(place, 1);
      timer.run();
    }
  }

  /** The number of timers that are due after this one. */
  #placeOf({ dueMs, order }: Waiting): number {
    let [low, high] = [0, this.#timers.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = this.#timers[middle];
      if (other !== undefined && (other.dueMs - dueMs || other.order - order) > 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
