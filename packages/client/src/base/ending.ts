/**
 * Like an `AbortController`, for things that usually end before anybody looks at their signal. A signal and an error
 * cost more than the rest of a free lock, so both are created when the signal is first read.
 */
export class Ending {
  /** Called once, after the listeners of the signal. */
  onEnd: (() => void) | undefined = undefined;
  #controller: AbortController | undefined = undefined;
  #reasonOf: (() => unknown) | undefined = undefined;

  get isEnded(): boolean {
    return this.#reasonOf !== undefined;
  }

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#reasonOf !== undefined) this.#controller.abort(this.#reasonOf());
    }
    return this.#controller.signal;
  }

  /** Idempotent. */
  end(reasonOf: () => unknown): void {
    if (this.isEnded) return;
    this.#reasonOf = reasonOf;
    this.#controller?.abort(reasonOf());
    this.onEnd?.();
    this.onEnd = undefined;
  }
}
