/**
 * Decides whether a call with `extraMs` goes on after its `timeoutMs`. On a slow line, its request or answer may still
 * be on the way, and to send it again would only add to the load.
 *
 * A server that works answers within `timeoutMs` after it has the request, and sends window updates until then. So a
 * connection that was silent for this long ends the call. But a proxy keeps sending while the server behind it hangs.
 * A PING tells that from a slow line, because it waits behind all data in both directions: if its answer comes and
 * no byte of the call has moved, the line is not the cause.
 */
import type { Runtime } from '../base/runtime.js';
import { WheelTimer } from '../base/timer-wheel.js';
import type { ClientSession } from './client-session.js';

/** A server that hangs may still have sent something just after the call began. */
const SILENT_PART = 0.9;
/** A larger call takes turns with others, or its request may have arrived just before the PING. It gets more time. */
const SMALL_BYTES = 4096;

export interface LateCallDeps {
  readonly runtime: Runtime;
  readonly session: ClientSession;
  readonly timeoutMs: number;
  readonly untilMs: number;
  readonly requestBytes: number;
  /** Bytes of the answer so far, less those of the request that are not sent yet. It grows while the call advances. */
  progress(): number;
  onTimeout(): void;
}

export class LateCall {
  readonly #deps: LateCallDeps;
  readonly #timer = new WheelTimer({ onExpired: () => this.check() });
  /** When the call must have advanced. Infinite while a PING is on its way. */
  #dueMs = Number.NEGATIVE_INFINITY;
  /** At the last PING. */
  #progress = Number.NEGATIVE_INFINITY;

  constructor(deps: LateCallDeps) {
    this.#deps = deps;
  }

  check(): void {
    const { runtime, session, timeoutMs, untilMs } = this.#deps;
    const nowMs = runtime.clock.now();
    const leftMs = Math.min(untilMs - nowMs, timeoutMs * SILENT_PART - session.silentMs);
    const isDue = nowMs >= this.#dueMs;
    if (leftMs <= 0 || (isDue && this.#deps.progress() <= this.#progress)) {
      this.#deps.onTimeout();
      return;
    }
    if (isDue) this.#ping();
    runtime.timers.start(this.#timer, Math.min(leftMs, this.#dueMs - nowMs));
  }

  stop(): void {
    this.#deps.runtime.timers.cancel(this.#timer);
  }

  #ping(): void {
    const { runtime, session, timeoutMs, requestBytes } = this.#deps;
    const sentMs = runtime.clock.now();
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#progress = this.#deps.progress();
    const isLarge = requestBytes + Math.abs(this.#progress) > SMALL_BYTES;
    session.afterRoundTrip(() => {
      if (!this.#timer.isRunning) return;
      const nowMs = runtime.clock.now();
      this.#dueMs = nowMs + (isLarge ? timeoutMs : nowMs - sentMs);
      this.check();
    });
  }
}
