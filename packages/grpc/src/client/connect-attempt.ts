/** An attempt to connect to a server and receive its SETTINGS, with a time limit that starts after the DNS lookup. */
import { type Expiring, WheelTimer } from '../base/timer-wheel.js';
import { ClientSession, type SessionDeps } from './client-session.js';

export class ConnectAttempt implements Expiring {
  readonly #deps: SessionDeps;
  readonly #onFailed: (error: Error) => void;
  readonly #onSlow: () => void;
  readonly #abort = new AbortController();
  readonly #timer = new WheelTimer(this);
  #session: ClientSession | undefined;
  #isLookingUp = false;
  #isReached = false;
  #isOver = false;

  /**
   * @param onFailed called once, unless the attempt succeeds or is stopped before
   * @param onSlow called every `lookupWaitMs` while the lookup runs
   */
  constructor(deps: SessionDeps, onFailed: (error: Error) => void, onSlow: () => void) {
    this.#deps = deps;
    this.#onFailed = onFailed;
    this.#onSlow = onSlow;
  }

  /** The session that waits for the server's SETTINGS. */
  get session(): ClientSession | undefined {
    return this.#session;
  }

  get isLookingUp(): boolean {
    return this.#isLookingUp;
  }

  start(): void {
    this.#deps.runtime.timers.start(this.#timer, this.#deps.options.connectTimeoutMs);
    this.#connect().catch((error: unknown) => this.fail(error instanceof Error ? error : new Error(String(error))));
  }

  /** The session is ready and leaves this attempt. */
  succeed(): void {
    this.#isOver = true;
    this.#deps.runtime.timers.cancel(this.#timer);
  }

  /** Ends the attempt and closes what it has opened. */
  stop(reason: string): void {
    if (this.#isOver) return;
    this.succeed();
    this.#abort.abort(new Error(reason));
    this.#session?.destroy(reason);
  }

  /** Ends the attempt with an error. */
  fail(error: Error): void {
    if (this.#isOver) return;
    this.stop(error.message);
    this.#onFailed(error);
  }

  onExpired(): void {
    if (this.#isLookingUp) {
      this.#onLookup(true);
      this.#onSlow();
      return;
    }
    const { connectTimeoutMs, handshakeTimeoutMs } = this.#deps.options;
    const message = this.#isReached
      ? `connected, but the TLS handshake took more than ${handshakeTimeoutMs} ms`
      : `timed out after ${connectTimeoutMs} ms`;
    this.fail(new Error(message));
  }

  #onLookup(isRunning: boolean): void {
    if (this.#isOver) return;
    const { runtime, options } = this.#deps;
    this.#isLookingUp = isRunning;
    if (isRunning && options.lookupWaitMs === 0) runtime.timers.cancel(this.#timer);
    else runtime.timers.start(this.#timer, isRunning ? options.lookupWaitMs : options.connectTimeoutMs);
  }

  #onReached(): void {
    if (this.#isOver) return;
    this.#isReached = true;
    this.#deps.runtime.timers.start(this.#timer, this.#deps.options.handshakeTimeoutMs);
  }

  async #connect(): Promise<void> {
    const connection = await this.#deps.connector.connect(
      this.#abort.signal,
      () => this.#onReached(),
      (isRunning) => this.#onLookup(isRunning),
    );
    if (this.#isOver) connection.destroy();
    else this.#session = new ClientSession(this.#deps, connection);
  }
}
