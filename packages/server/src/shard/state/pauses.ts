/** The pauses of work in the background, which end at once when it is closed. */
import type { Clock, Timer } from '../../env/env.js';

export class Pauses {
  isClosed = false;
  readonly #clock: Clock;
  #pause: { readonly timer: Timer; readonly end: () => void } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** One at a time. False if the work is closed. */
  async wait(ms: number): Promise<boolean> {
    if (this.isClosed) return false;
    await new Promise<void>((end) => {
      this.#pause = { timer: this.#clock.setTimer(ms, end), end };
    });
    return !this.isClosed;
  }

  close(): void {
    this.isClosed = true;
    this.#pause?.timer.cancel();
    this.#pause?.end();
  }
}
