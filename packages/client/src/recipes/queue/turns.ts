/**
 * Decides when the jobs of a worker start. After a crash, nobody knows which job has caused it. So the suspects run one
 * at a time, and a job that waits for its turn has stored that its attempt has not begun.
 *
 * The last attempt of a suspect runs without any other job, so that a new job cannot make it a dead letter. Jobs can
 * take hours, so it waits for the others, and they wait for it, only for a limited time.
 */
import { pause, type RecipeDeps } from '../recipe.js';
import type { Hold } from './hold.js';
import type { Taker } from './taker.js';

export class Turns {
  readonly #deps: RecipeDeps;
  readonly #taker: Taker;
  readonly #patienceMs: number;
  /** Resolves when the latest suspect has left. */
  #suspects: Promise<unknown> = Promise.resolve();
  readonly #onLeave = new Map<Hold, () => void>();
  /** Resolves when all waiting jobs have stored that they wait. */
  #recorded: Promise<unknown> = Promise.resolve();
  /** The suspects that have not stored it yet. */
  readonly #unrecorded = new Set<Hold>();
  /** Set while a suspect keeps other jobs from starting. */
  #alone: Promise<void> | undefined = undefined;
  /** The running jobs that are no suspects. */
  readonly #others = new Set<Hold>();
  #onNoOthers: (() => void) | undefined = undefined;

  constructor(deps: RecipeDeps, taker: Taker, patienceMs: number) {
    this.#deps = deps;
    this.#taker = taker;
    this.#patienceMs = patienceMs;
  }

  /** True if the job can start at once. Otherwise it must {@link Turns.wait}. Each job must {@link Turns.leave}. */
  enter(hold: Hold): boolean {
    // Any job may crash the program at once, so suspects must store first that they wait.
    if (hold.claim.hasSuspects || this.#unrecorded.size > 0 || this.#alone !== undefined) return false;
    this.#others.add(hold);
    return true;
  }

  /** False if the job must not start, because it is lost or its worker stops. */
  async wait(hold: Hold, isLastAttempt: boolean): Promise<boolean> {
    const { holder } = this.#taker;
    if (hold.isSuspect) this.#unrecorded.add(hold);
    const recording = holder.record(hold, 'not begun').finally(() => this.#unrecorded.delete(hold));
    this.#recorded = Promise.allSettled([this.#recorded, recording]).then(() => undefined);
    const earlier = this.#suspects;
    const left = new Promise<void>((resolve) => this.#onLeave.set(hold, resolve));
    if (hold.isSuspect) this.#suspects = earlier.then(() => left);
    if (!(await recording)) return false;
    if (hold.isSuspect) await earlier;
    else {
      while (this.#alone !== undefined) await this.#alone;
      this.#others.add(hold);
    }
    if (hold.isSuspect && isLastAttempt) await this.#untilAlone(left);
    // Jobs that arrive meanwhile must also store first that they wait.
    for (let recorded: Promise<unknown> | undefined; recorded !== this.#recorded; ) {
      recorded = this.#recorded;
      await Promise.all([recorded, this.#taker.answered()]);
      if (hold.stop?.aborted === true || !(await holder.record(hold, 'begun'))) return false;
    }
    return true;
  }

  leave(hold: Hold): void {
    if (this.#others.delete(hold) && this.#others.size === 0) this.#onNoOthers?.();
    this.#onLeave.get(hold)?.();
    this.#onLeave.delete(hold);
  }

  #untilAlone(left: Promise<void>): Promise<void> {
    const noOthers = new Promise<void>((resolve) => {
      this.#onNoOthers = resolve;
      if (this.#others.size === 0) resolve();
    });
    const started = pause(this.#deps, this.#patienceMs, noOthers);
    const alone = started.then(async () => {
      await pause(this.#deps, this.#patienceMs, left);
      if (this.#alone === alone) this.#alone = undefined;
    });
    this.#alone = alone;
    return started;
  }
}
