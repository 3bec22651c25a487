/**
 * A repeated task: one run at a time, and one more if it was requested during the run. It has no timer: callers that
 * want a later run ask later. An unreachable registry is not an error here.
 */
import type { Log } from '../env/env.js';
import { RegistryError } from '../registry/registry-error.js';

export interface CoalescedTaskDeps {
  readonly log: Log;
  /** Called with any other error of a run: a bug. */
  readonly fail: (error: unknown) => void;
}

export class CoalescedTask {
  readonly #deps: CoalescedTaskDeps;
  readonly #run: () => Promise<void>;
  #isDue = false;
  #running: Promise<void> | undefined;
  #isClosed = false;

  constructor({ log, fail }: CoalescedTaskDeps, run: () => Promise<void>) {
    this.#deps = { log, fail };
    this.#run = run;
  }

  /** The run starts after the caller has returned. */
  ask(): void {
    this.#isDue = true;
    if (this.#running === undefined && !this.#isClosed)
      this.#running = Promise.resolve().then(() => this.#runWhileDue());
  }

  /** Starts no further run. Resolves when the present one has ended. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#running;
  }

  async #runWhileDue(): Promise<void> {
    while (this.#isDue && !this.#isClosed) {
      this.#isDue = false;
      try {
        await this.#run();
      } catch (error) {
        if (!(error instanceof RegistryError)) this.#deps.fail(error);
        else
          this.#deps.log.debug('skipped a background update of the member list; no action needed', {
            code: error.code,
            message: error.message,
          });
      }
    }
    this.#running = undefined;
  }
}
