/** Runs functions with the same name one at a time, because running them concurrently would only cause conflicts. */
import { AbortListeners } from '../base/abort-listeners.js';
import type { ClientClock } from '../base/deps.js';

/** The longest wait. Without a limit, a function that awaits one queued behind it would deadlock. */
const TURN_MS_MAX = 1_000;

export class Turns {
  readonly #clock: ClientClock;
  readonly #aborts = new AbortListeners();
  /** For each name, a promise that resolves when the last queued function is done. */
  readonly #last = new Map<string, Promise<void>>();

  constructor(clock: ClientClock) {
    this.#clock = clock;
  }

  /**
   * Calls `run` after earlier functions with this name. Aborting the signal only ends the wait; `run` must check it.
   */
  async take<T>(name: string, run: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const before = this.#last.get(name);
    let end = (): void => undefined;
    const done = new Promise<void>((resolve) => {
      end = resolve;
    });
    this.#last.set(name, done);
    try {
      if (before !== undefined) await this.#settled(before, signal);
      return await run();
    } finally {
      if (this.#last.get(name) === done) this.#last.delete(name);
      end();
    }
  }

  async #settled(before: Promise<void>, signal: AbortSignal | undefined): Promise<void> {
    let end = (): void => undefined;
    const isOver = new Promise<void>((resolve) => {
      end = resolve;
    });
    const timer = this.#clock.schedule(TURN_MS_MAX, end);
    const stopListening = signal && this.#aborts.listen(signal, () => end());
    await Promise.race([before, isOver]);
    stopListening?.();
    timer.cancel();
  }
}
