/**
 * Runs imprecise intervals when the process is awake anyway, because a wake-up costs an idle node more than the work
 * itself. Every precise interval of the same clock triggers them; they have their own timer only if none does so in
 * time.
 */
import type { Clock, Timer } from './env.js';

interface Task {
  readonly intervalMs: number;
  readonly slackMs: number;
  readonly run: () => void;
  dueMs: number;
}

/** One per clock. */
export class LooseIntervals {
  readonly #tasks = new Set<Task>();
  /** Nothing is due before this time. */
  #earliestMs = Number.POSITIVE_INFINITY;
  #timer: Timer | undefined;
  readonly #wakers = new Set<{ readonly periodMs: number }>();
  /** The shortest period of the precise intervals. */
  #wokenEveryMs = Number.POSITIVE_INFINITY;
  readonly #clock: Pick<Clock, 'nowMs' | 'setTimer'>;

  constructor(clock: Pick<Clock, 'nowMs' | 'setTimer'>) {
    this.#clock = clock;
  }

  /**
   * Calls `run` every `intervalMs` on average, each time up to `slackMs` earlier or later. Missed periods are not made
   * up.
   */
  add(intervalMs: number, slackMs: number, run: () => void): Timer {
    const task = { intervalMs, slackMs, run, dueMs: this.#clock.nowMs() + intervalMs };
    this.#tasks.add(task);
    this.#plan();
    return {
      cancel: () => {
        if (this.#tasks.delete(task)) this.#plan();
      },
    };
  }

  /** From now on {@link awake} is called every `periodMs`, until the result is cancelled. */
  wokenEvery(periodMs: number): Timer {
    const waker = { periodMs };
    const change = (): void => {
      this.#wokenEveryMs = Math.min(...Array.from(this.#wakers, (one) => one.periodMs));
      this.#plan();
    };
    this.#wakers.add(waker);
    change();
    return {
      cancel: () => {
        if (this.#wakers.delete(waker)) change();
      },
    };
  }

  /** The process is awake: runs what can run now. */
  awake(): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs < this.#earliestMs) return;
    try {
      for (const task of this.#tasks) {
        if (nowMs < task.dueMs - task.slackMs) continue;
        const nextMs = task.dueMs + task.intervalMs;
        task.dueMs = nextMs - task.slackMs > nowMs ? nextMs : nowMs + task.intervalMs;
        task.run();
      }
    } finally {
      this.#plan();
    }
  }

  #plan(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#earliestMs = Number.POSITIVE_INFINITY;
    let latestMs = Number.POSITIVE_INFINITY;
    for (const { dueMs, slackMs } of this.#tasks) {
      this.#earliestMs = Math.min(this.#earliestMs, dueMs - slackMs);
      // A precise interval that fires often enough wakes the process in time.
      if (this.#wokenEveryMs >= 2 * slackMs) latestMs = Math.min(latestMs, dueMs + slackMs);
    }
    if (latestMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#clock.setTimer(Math.max(0, latestMs - this.#clock.nowMs()), () => this.awake());
  }
}
