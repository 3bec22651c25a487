/**
 * Ends what is open in a `Kv` when it is closed, or when the `Kv` that it was made from is closed. A parent knows only
 * what is open, not its children, so a child that is never closed leaks nothing.
 */
import type { ClientDeps } from './deps.js';
import { type ClientError, type ClientErrorDetails, closedError } from './errors.js';

export class Closer {
  readonly #reason: Pick<ClientDeps, 'whyClosed'>;
  /** The parents from the top, then this one. */
  readonly #chain: readonly Closer[];
  readonly #open = new Set<() => void>();
  #isClosed = false;

  constructor(reason: Pick<ClientDeps, 'whyClosed'>, parent?: Closer) {
    this.#reason = reason;
    this.#chain = parent === undefined ? [this] : [...parent.#chain, this];
  }

  get isClosed(): boolean {
    return this.#chain.some((closer) => closer.#isClosed);
  }

  /** The error for what is open at the close, or begins after it. */
  error(details?: ClientErrorDetails): ClientError {
    const closed = this.#chain.find((closer) => closer.#isClosed) ?? this;
    return closedError(closed.#reason, details);
  }

  /**
   * Calls `end` once at the close, or at once if that has happened.
   * @returns a function that stops listening; idempotent
   */
  onClose(end: () => void): () => void {
    const stop = (): void => {
      for (const closer of this.#chain) closer.#open.delete(run);
    };
    const run = (): void => {
      stop();
      end();
    };
    if (this.isClosed) end();
    else for (const closer of this.#chain) closer.#open.add(run);
    return stop;
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const run of this.#open) run();
  }
}
