/** Reads one stream of one server, message by message, with a time limit. */
import type { ClientClock } from '../base/deps.js';
import type { ClientError } from '../base/errors.js';
import type { ResumeEvent } from './resume-state.js';
import type { WatchEvent } from './watch-types.js';

export type WatchNews = ResumeEvent<WatchEvent, ClientError>;

export interface WatchStreamDeps {
  readonly clock: ClientClock;
  /** Decodes a message, or throws. */
  readonly read: (message: Uint8Array) => WatchNews;
  /** Converts an error of the stream or of `read`. */
  readonly failureOf: (cause: unknown) => ClientError;
}

/** Belongs to one watch. Call `next` only after the previous call has resolved. */
export class WatchStream {
  readonly #deps: WatchStreamDeps;
  readonly #messages: AsyncIterator<Uint8Array>;
  readonly #abort: AbortController;

  /** @param open starts the call; the signal ends it */
  constructor(deps: WatchStreamDeps, open: (signal: AbortSignal) => AsyncIterable<Uint8Array>) {
    this.#deps = deps;
    this.#abort = new AbortController();
    this.#messages = open(this.#abort.signal)[Symbol.asyncIterator]();
  }

  /** Resolves with the next message, or with `silent` after `idleTimeoutMs`. Does not read ahead. Never rejects. */
  next(idleTimeoutMs: number): Promise<WatchNews> {
    return new Promise((resolve) => {
      const timer = this.#deps.clock.schedule(idleTimeoutMs, () => resolve({ kind: 'silent' }));
      void this.#read().then((news) => {
        timer.cancel();
        resolve(news);
      });
    });
  }

  /** Ends the call. Idempotent. */
  close(): void {
    // Without a reason, each signal would create an error with a stack.
    this.#abort.abort('the watch has left this stream');
    this.#messages.return?.().catch(() => undefined);
  }

  async #read(): Promise<WatchNews> {
    try {
      const result = await this.#messages.next();
      return result.done === true ? { kind: 'finished' } : this.#deps.read(result.value);
    } catch (cause) {
      return { kind: 'failed', failure: this.#deps.failureOf(cause) };
    }
  }
}
