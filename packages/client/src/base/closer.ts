/**
 * Ends what is open in a `Kv` when it is closed, or when the `Kv` that it was made from is closed. A parent knows only
 * what is open, not its children, so a child that is never closed leaks nothing.
 *
 * A `Kv` is first closing: it refuses new calls that write, and ends watches and waits. Reads, leases and the steps of
 * open calls go on. It is closed when the last call that writes has ended, or when the time for that is over.
 */
import { Deferred } from './deferred.js';
import type { ClientClock, ClientDeps } from './deps.js';
import { type ClientError, type ClientErrorDetails, closedError } from './errors.js';
import { nextTurn } from './next-turn.js';

type Listeners = Set<() => void>;

export class Closer {
  readonly #reason: Pick<ClientDeps, 'whyClosed'>;
  /** The parents from the top, then this one. */
  readonly #chain: readonly Closer[];
  readonly #atClosing: Listeners = new Set();
  readonly #atClose: Listeners = new Set();
  /** The open calls that write, including those of its children. */
  #writes = 0;
  /** Set when the closing begins. Resolves when no write is left to wait for, and is renewed if another begins. */
  #written: Deferred<void> | undefined = undefined;
  #isClosed = false;

  constructor(reason: Pick<ClientDeps, 'whyClosed'>, parent?: Closer) {
    this.#reason = reason;
    this.#chain = parent === undefined ? [this] : [...parent.#chain, this];
  }

  /** Stays true after the close. */
  get isClosing(): boolean {
    return this.#chain.some((closer) => closer.#written !== undefined);
  }

  get isClosed(): boolean {
    return this.#chain.some((closer) => closer.#isClosed);
  }

  /** The error for what is open at the close, or begins after it. */
  error(details?: ClientErrorDetails): ClientError {
    const closed = this.#chain.find((closer) => closer.#written !== undefined) ?? this;
    return closedError(closed.#reason, details);
  }

  /** Runs a call that writes in several steps, unless the `Kv` is closing. The close waits for it. */
  write<T>(call: () => Promise<T>): Promise<T> {
    return this.isClosing ? Promise.reject(this.error()) : this.finish(call);
  }

  /** The same for a call that gives up a lock, a lease or a job. It may also begin while the `Kv` is closing. */
  async finish<T>(call: () => Promise<T>): Promise<T> {
    this.writeBegan();
    try {
      return await call();
    } finally {
      this.writeEnded();
    }
  }

  writeBegan(): void {
    for (const closer of this.#chain) {
      if (closer.#writes === 0 && closer.#written !== undefined) closer.#written = new Deferred();
      closer.#writes += 1;
    }
  }

  writeEnded(): void {
    for (const closer of this.#chain) {
      closer.#writes -= 1;
      if (closer.#writes === 0) closer.#written?.resolve();
    }
  }

  /**
   * Calls `end` once when the closing begins, or at once if that has happened.
   * @returns a function that stops listening; idempotent
   */
  onClosing(end: () => void): () => void {
    return this.#listen(this.isClosing, (closer) => closer.#atClosing, end);
  }

  /** The same for the close. */
  onClose(end: () => void): () => void {
    return this.#listen(this.isClosed, (closer) => closer.#atClose, end);
  }

  /** Returns no promise if there is nothing to wait for. A second call can shorten the wait of the first. */
  close(clock: ClientClock, waitMs: number): Promise<void> | undefined {
    this.#written ??= new Deferred();
    const end = (): undefined => {
      this.#isClosed = true;
      this.#written?.resolve();
      for (const run of this.#atClose) run();
    };
    for (const run of this.#atClosing) run();
    if (this.#writes === 0 || waitMs === 0 || this.isClosed) return end();
    const timer = clock.schedule(waitMs, end);
    return this.#untilWritten(clock).then(() => {
      timer.cancel();
      end();
    });
  }

  /** The caller of the last write gets one turn to end its job, or to release its lock. */
  async #untilWritten(clock: ClientClock): Promise<void> {
    while (this.#writes > 0 && !this.isClosed) {
      await this.#written?.promise;
      await nextTurn(clock);
    }
  }

  #listen(isOver: boolean, listenersOf: (closer: Closer) => Listeners, end: () => void): () => void {
    let listener: typeof end | undefined = end;
    const stop = (): void => {
      // The former tables of a long-lived set keep its deleted items until a full garbage collection.
      listener = undefined;
      for (const closer of this.#chain) listenersOf(closer).delete(run);
    };
    const run = (): void => {
      const last = listener;
      stop();
      last?.();
    };
    if (isOver) end();
    else for (const closer of this.#chain) listenersOf(closer).add(run);
    return stop;
  }
}
