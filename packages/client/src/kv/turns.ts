/** Runs functions with the same name one after the other, where they would only conflict. */
import { AbortListeners } from '../base/abort-listeners.js';
import type { ClientClock } from '../base/deps.js';

/** The longest wait. A function that waits for a later one in its line would otherwise deadlock. */
const TURN_MS_MAX = 1_000;

export class Turns {
  readonly #clock: ClientClock;
  readonly #aborts = new AbortListeners();
  /** By name: resolves when the last function of the line is done. */
  readonly #last = new Map<string, Promise<void>>();

  constructor(clock: ClientClock) {
    this.#clock = clock;
  }

  /** Runs after earlier functions of this name. An aborted signal ends the wait, and `run` has to check it. */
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
