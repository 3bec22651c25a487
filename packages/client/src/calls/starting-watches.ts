/** Holds a write until this client's watches of its keys have started, so that they report it. */
import type { ClientClock } from '../base/deps.js';
import { type KeySpan, overlap } from './key-span.js';
import type { WriteOperation } from './operation.js';

/** A watch holds writes for at most this long after it was made. */
const HOLD_MS_MAX = 1_000;
/** A write waits for at most this fraction of its time limit. */
const TIMEOUT_PART = 1 / 4;

interface Starting {
  readonly span: KeySpan;
  readonly waiters: (() => void)[];
}

export class StartingWatches {
  readonly #clock: ClientClock;
  readonly #open = new Set<Starting>();

  constructor(clock: ClientClock) {
    this.#clock = clock;
  }

  add(span: KeySpan, started: Promise<unknown>): void {
    const watch: Starting = { span, waiters: [] };
    const end = (): void => {
      timer.cancel();
      this.#open.delete(watch);
      for (const waiter of watch.waiters.splice(0)) waiter();
    };
    const timer = this.#clock.schedule(HOLD_MS_MAX, end);
    this.#open.add(watch);
    started.then(end, end);
  }

  /** Returns false if the write need not wait. Otherwise calls `resume` once, later. */
  hold(write: WriteOperation, resume: (write: WriteOperation) => void): boolean {
    if (this.#open.size === 0) return false;
    const { spans = [{ bytes: write.request.key, isPrefix: false }], timeoutMs } = write;
    const watches = [...this.#open].filter((watch) => spans.some((span) => overlap(span, watch.span)));
    if (watches.length === 0) return false;
    let isHeld = true;
    const release = (): void => {
      timer.cancel();
      if (isHeld) resume(write);
      isHeld = false;
    };
    const waitForNext = (): void => {
      let watch = watches.pop();
      while (watch !== undefined && !this.#open.has(watch)) watch = watches.pop();
      if (watch === undefined) release();
      else watch.waiters.push(waitForNext);
    };
    const timer = this.#clock.schedule(Math.min(HOLD_MS_MAX, timeoutMs * TIMEOUT_PART), release);
    waitForNext();
    return true;
  }
}
