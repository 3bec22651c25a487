/**
 * Decides whether a call with `extraMs` goes on after its `timeoutMs`. On a slow line, its request or answer may still
 * be on the way, and to send it again would only add to the load.
 *
 * A server that works answers within `timeoutMs` after it has the request, and sends window updates until then. So a
 * connection that was silent for this long ends the call. But a proxy keeps sending while the server behind it hangs.
 * A PING tells that from a slow line, because it waits behind all data in both directions: if its answer comes and
 * that of the call does not, the line is not the cause.
 */
import type { Runtime } from '../base/runtime.js';
import { WheelTimer } from '../base/timer-wheel.js';
import type { ClientSession } from './client-session.js';

/** A server that hangs may still have sent something just after the call began. */
const SILENT_PART = 0.9;
/** A larger request may have been on the way for most of the time, and have arrived just before the PING. */
const SMALL_REQUEST_BYTES = 16 * 1024;

export interface LateCallDeps {
  readonly runtime: Runtime;
  readonly session: ClientSession;
  readonly timeoutMs: number;
  readonly untilMs: number;
  readonly requestBytes: number;
  /** Whether a part of the request is not sent yet, or the answer has begun. */
  isInTransfer(): boolean;
  onTimeout(): void;
}

export class LateCall {
  readonly #deps: LateCallDeps;
  readonly #timer = new WheelTimer({ onExpired: () => this.check() });
  /** When the answer must have begun. Undefined before the PING, and infinite until that is answered. */
  #dueMs: number | undefined = undefined;

  constructor(deps: LateCallDeps) {
    this.#deps = deps;
  }

  check(): void {
    const { runtime, session, timeoutMs, untilMs } = this.#deps;
    const isInTransfer = this.#deps.isInTransfer();
    const endMs = isInTransfer ? untilMs : Math.min(untilMs, this.#dueMs ?? untilMs);
    const leftMs = Math.min(endMs - runtime.clock.now(), timeoutMs * SILENT_PART - session.silentMs);
    if (leftMs <= 0) {
      this.#deps.onTimeout();
      return;
    }
    runtime.timers.start(this.#timer, leftMs);
    if (!isInTransfer && this.#dueMs === undefined) this.#ping();
  }

  stop(): void {
    this.#deps.runtime.timers.cancel(this.#timer);
  }

  #ping(): void {
    const { runtime, session, timeoutMs, requestBytes } = this.#deps;
    const sentMs = runtime.clock.now();
    this.#dueMs = Number.POSITIVE_INFINITY;
    session.afterRoundTrip(() => {
      if (!this.#timer.isRunning) return;
      const nowMs = runtime.clock.now();
      this.#dueMs = nowMs + (requestBytes > SMALL_REQUEST_BYTES ? timeoutMs : nowMs - sentMs);
      this.check();
    });
  }
}
