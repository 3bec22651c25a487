/**
 * A caller that waits for work which it shares with others, such as a batch. Each caller has its own signal and time
 * limit, and its own `Kv` that may be closed. So a call fails alone, and a shared request is cancelled only when all
 * its calls have given up.
 */
import type { Closer } from '../../../base/closer.js';
import type { Scheduled } from '../../../base/deps.js';
import type { RecipeDeps } from '../../recipe.js';
import { Deadline } from './deadline.js';

/**
 * A call gives up this late, so that a request with the same time limit fails first. The request's error also says why.
 */
const GRACE_MS = 10;

export class WaitingCall<Result> {
  readonly result: Promise<Result>;
  /** Whether a transaction with one of the call's writes is unanswered. */
  isWriting = false;
  /** Once the call is over, nothing more is sent for it. */
  isOver = false;
  readonly #deadline: Deadline;
  readonly #timer: Scheduled | undefined;
  readonly #stopListening: (() => void) | undefined;
  readonly #stopClosing: (() => void) | undefined;
  #settle: { resolve(result: Result): void; reject(error: unknown): void } | undefined;
  #onFailure: (() => void) | undefined;

  constructor({ clock, aborts }: RecipeDeps, deadline: Deadline, closer?: Closer) {
    this.#deadline = deadline;
    this.result = new Promise((resolve, reject) => (this.#settle = { resolve, reject }));
    const { leftMs, signal } = deadline;
    const giveUp = (): void => this.fail(deadline.error(this.isWriting));
    this.#timer = leftMs === undefined ? undefined : clock.schedule(leftMs + GRACE_MS, giveUp);
    this.#stopListening = signal && aborts.listen(signal, giveUp);
    if (!this.isOver)
      this.#stopClosing = closer?.onClose(() => this.fail(closer.error({ mayHaveHappened: this.isWriting })));
  }

  /**
   * The deadline for shared requests, which end when the last of these calls has given up. Either all calls must have a
   * time limit, or none.
   */
  static sharedDeadline<Result>(deps: RecipeDeps, calls: readonly WaitingCall<Result>[]): Deadline {
    const isTimed = calls.some((call) => call.#timer !== undefined);
    const timeoutMs = isTimed ? calls.reduce((ms, call) => Math.max(ms, call.#deadline.leftMs ?? 0), 1) : undefined;
    if (calls.every((call) => (call.#deadline.signal ?? call.#stopClosing) === undefined))
      return new Deadline(deps, { timeoutMs });
    const stop = new AbortController();
    let open = calls.length;
    const onFailure = (): void => {
      open -= 1;
      if (open === 0) stop.abort();
    };
    for (const call of calls) call.#onFailure = onFailure;
    return new Deadline(deps, { timeoutMs, signal: stop.signal });
  }

  /** Ends the call with the outcome of this work, unless the call gives up first. */
  follow(work: Promise<Result>): Promise<Result> {
    work.then(this.succeed.bind(this), this.fail.bind(this));
    return this.result;
  }

  /** Does nothing if the call is over. */
  succeed(result: Result): void {
    if (this.#end()) this.#settle?.resolve(result);
  }

  /** Does nothing if the call is over. */
  fail(error: unknown): void {
    if (!this.#end()) return;
    this.#settle?.reject(error);
    this.#onFailure?.();
  }

  /** Ends the call. False if the call was over before. */
  #end(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.#timer?.cancel();
    this.#stopListening?.();
    this.#stopClosing?.();
    return true;
  }
}
