/**
 * Deadline propagation. A call such as `retryAll` sends several requests, but its `timeoutMs` and `signal` are meant
 * for the whole call. So each request gets the same signal, and the time that is left.
 */
import type { ClientClock } from '../../../base/deps.js';
import { ClientError } from '../../../base/errors.js';
import { type CallOptions, timeoutOf } from '../../../kv/call-options.js';

/** Without `timeoutMs`, each request has the client's default, and the call as a whole no limit. */
export class Deadline {
  readonly signal: AbortSignal | undefined;
  readonly #clock: Pick<ClientClock, 'nowMs'>;
  readonly #timeoutMs: number;
  readonly #endMs: number | undefined;

  constructor({ clock }: { readonly clock: Pick<ClientClock, 'nowMs'> }, options: CallOptions = {}) {
    this.signal = options.signal;
    this.#clock = clock;
    this.#timeoutMs = timeoutOf(options, 0);
    this.#endMs = this.#timeoutMs === 0 ? undefined : clock.nowMs() + this.#timeoutMs;
  }

  /** The time that is left. Undefined without a limit. */
  get leftMs(): number | undefined {
    return this.#endMs === undefined ? undefined : Math.max(0, Math.round(this.#endMs - this.#clock.nowMs()));
  }

  /** The options for the next request. Throws TIMEOUT if no time is left. */
  step(): CallOptions {
    const { signal, leftMs } = this;
    if (leftMs === 0) throw this.error(false);
    return { signal, timeoutMs: leftMs };
  }

  /** The error for a call whose signal has aborted, or else whose time is over. */
  error(mayHaveHappened: boolean): ClientError {
    const { signal } = this;
    if (signal?.aborted)
      return new ClientError('CANCELLED', 'the call was cancelled', { mayHaveHappened }, signal.reason);
    const doubt = mayHaveHappened ? '; the write may or may not have happened' : '';
    return new ClientError('TIMEOUT', `the call did not finish within ${this.#timeoutMs} ms${doubt}`, {
      mayHaveHappened,
    });
  }
}
