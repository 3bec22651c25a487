/** An attempt to connect to a server and receive its SETTINGS, with a time limit. */
import { type Expiring, WheelTimer } from '../base/timer-wheel.js';
import { ClientSession, type SessionDeps } from './client-session.js';

export class ConnectAttempt implements Expiring {
  readonly #deps: SessionDeps;
  readonly #onFailed: (error: Error) => void;
  readonly #abort = new AbortController();
  readonly #timer = new WheelTimer(this);
  #session: ClientSession | undefined;
  #isReached = false;
  #isOver = false;

  /** @param onFailed called once, unless the attempt succeeds or is stopped before */
  constructor(deps: SessionDeps, onFailed: (error: Error) => void) {
    this.#deps = deps;
    this.#onFailed = onFailed;
  }

  /** The session that waits for the server's SETTINGS. */
  get session(): ClientSession | undefined {
    return this.#session;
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
    const { connectTimeoutMs, handshakeTimeoutMs } = this.#deps.options;
    const message = this.#isReached
      ? `connected, but the TLS handshake took more than ${handshakeTimeoutMs} ms`
      : `timed out after ${connectTimeoutMs} ms`;
    this.fail(new Error(message));
  }

  #onReached(): void {
    if (this.#isOver) return;
    this.#isReached = true;
    this.#deps.runtime.timers.start(this.#timer, this.#deps.options.handshakeTimeoutMs);
  }

  async #connect(): Promise<void> {
    const connection = await this.#deps.connector.connect(this.#abort.signal, () => this.#onReached());
    if (this.#isOver) connection.destroy();
    else this.#session = new ClientSession(this.#deps, connection);
  }
}
