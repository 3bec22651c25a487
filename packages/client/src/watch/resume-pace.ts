/**
 * Lets watches that have failed together resume in small groups. Otherwise thousands of them would overload the client
 * and the servers, so that none is answered in time. A group begins a while after the one before, and not at a planned
 * time: a busy client would start all overdue ones at once.
 */
import type { ClientClock, Scheduled } from '../base/deps.js';
import { WATCH_RESUMES_PER_SECOND } from './limits.js';

const GROUP_SIZE = 20;
const GROUP_MS = (1_000 * GROUP_SIZE) / WATCH_RESUMES_PER_SECOND;
/** Each attempt that fails delays the next group, so that an outage or a full node costs little CPU. */
const FAILURE_MS = 2;
/** After this time a group ends even if it is not full, so that rare failures do not add up. */
const GROUP_MS_MAX = 1_000;

export class ResumePace {
  readonly #clock: ClientClock;
  /** Those that were running go first, because the others may wait for a shard that is down. */
  readonly #waiting = [new Set<() => void>(), new Set<() => void>()] as const;
  #leftInGroup = 0;
  #groupSinceMs = Number.NEGATIVE_INFINITY;
  #failedAttempts = 0;
  #timer: Scheduled | undefined;

  constructor(clock: ClientClock) {
    this.#clock = clock;
  }

  /** Calls `resume` at the watch's turn, and not before `pauseMs`. */
  schedule(pauseMs: number, couldNotOpen: boolean, resume: () => void): Scheduled {
    const waiting = this.#waiting[couldNotOpen ? 1 : 0];
    if (couldNotOpen) this.#failedAttempts += 1;
    const pause = this.#clock.schedule(pauseMs, () => {
      waiting.add(resume);
      if (this.#timer !== undefined) return;
      if (this.#clock.nowMs() - this.#groupSinceMs >= GROUP_MS_MAX) this.#beginGroup();
      else this.#resumeGroup();
    });
    return {
      cancel: () => {
        pause.cancel();
        for (const queue of this.#waiting) queue.delete(resume);
        if (this.#waiting.some(({ size }) => size > 0)) return;
        this.#timer?.cancel();
        this.#timer = undefined;
      },
    };
  }

  #resumeGroup(): void {
    for (const waiting of this.#waiting) {
      for (const resume of waiting) {
        if (this.#leftInGroup === 0) return this.#scheduleGroup();
        this.#leftInGroup -= 1;
        waiting.delete(resume);
        resume();
      }
    }
  }

  #scheduleGroup(): void {
    const delayMs = GROUP_MS + FAILURE_MS * Math.min(this.#failedAttempts, GROUP_SIZE);
    this.#failedAttempts = 0;
    this.#timer = this.#clock.schedule(delayMs, () => this.#beginGroup());
  }

  #beginGroup(): void {
    this.#timer = undefined;
    this.#groupSinceMs = this.#clock.nowMs();
    this.#leftInGroup = GROUP_SIZE;
    // So that they get a turn, even if running watches fail all the time.
    const [first, others] = this.#waiting;
    const [oldest] = others;
    if (oldest !== undefined && others.delete(oldest)) first.add(oldest);
    this.#resumeGroup();
  }
}
