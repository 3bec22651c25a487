/**
 * Connects to one peer, again and again until it is told that the connection works. Of two nodes, the one with the
 * lower id connects, so there is never more than one connection. After a lost connection, the other one *probes*: it
 * only checks whether the process still listens. If it waits for a connection for long, it *knocks*: the refusal tells
 * it, for example, that it is no longer a peer. It also knocks when it starts, which ends the pause of the other node.
 */
import type { Clock, Random, Timer } from '../env/env.js';
import { type Address, type Connection, type Network, NetworkError } from '../env/network.js';
import type { TransportOptions } from './transport-options.js';

/** Dependencies and callbacks of a dialer. */
export interface DialerDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  /** A connection was made; the receiver owns it, and calls `dialAgain` when it is lost. */
  onConnection(connection: Connection): void;
  /** No connection was made, for this reason. */
  onFailed(reason: string): void;
  /** Nobody listens at the address: the process has ended. */
  onRefused(): void;
  /** The peer was not found there, at least twice in a row: another address may be known. Can call `setAddress`. */
  onDialFailed(address: Address): void;
}

type DialOptions = Pick<TransportOptions, 'connectTimeoutMs' | 'handshakeMsMax' | 'redialMsMin' | 'redialMsMax'>;

/** One per peer. The network resolves names for each attempt. */
export class Dialer {
  readonly #deps: DialerDeps;
  #address: Address | undefined;
  readonly #options: DialOptions;
  #failures = 0;
  #timer: Timer | undefined;
  /** It waits for an address to connect to. */
  #isWaiting = false;
  #isClosed = false;

  /** Without an address it waits for one. */
  constructor(deps: DialerDeps, address: Address | undefined, options: DialOptions) {
    this.#deps = deps;
    this.#address = address;
    this.#options = options;
  }

  get address(): Address | undefined {
    return this.#address;
  }

  /** Used for the next attempt. */
  setAddress(address: Address | undefined): void {
    this.#address = address;
    if (address === undefined || !this.#isWaiting) return;
    this.#isWaiting = false;
    this.start();
  }

  /** Connects now. */
  start(): void {
    if (this.#isClosed) return;
    if (this.#address === undefined) {
      this.#isWaiting = true;
      return;
    }
    this.#connect(this.#address, (error) => {
      this.#reportRefusal(error);
      this.dialAgain();
    });
  }

  /** The connection works: the pause after the next loss is short again. */
  succeeded(): void {
    this.#failures = 0;
  }

  /** Connects after a pause that doubles with each consecutive failure. */
  dialAgain(): void {
    if (this.#isClosed || this.#timer !== undefined) return;
    const { redialMsMin, redialMsMax } = this.#options;
    const pauseMs = Math.min(redialMsMax, redialMsMin * 2 ** this.#failures);
    if (this.#failures > 0 && this.#address !== undefined) this.#deps.onDialFailed(this.#address);
    this.#failures = Math.min(this.#failures + 1, 30);
    // A random part of the pause, at least half, so that nodes do not retry in step.
    this.#timer = this.#deps.clock.setTimer(pauseMs * (0.5 + this.#deps.random.float() / 2), () => {
      this.#timer = undefined;
      this.start();
    });
  }

  /** The peer is back: ends a pause. */
  endPause(): void {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
    this.start();
  }

  /** Connects once and disconnects; reports only whether nobody listens. */
  probe(): void {
    if (this.#isClosed || this.#address === undefined) return;
    this.#deps.network.connect(this.#address, this.#options.connectTimeoutMs).then(
      (connection) => connection.destroy(),
      (error: unknown) => this.#reportRefusal(error),
    );
  }

  /** Connects once, without retries. */
  knock(): void {
    if (this.#isClosed || this.#address === undefined) return;
    this.#connect(this.#address, (error) => this.#reportRefusal(error));
  }

  /** Stops, and closes a connection that is just being made. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #connect(address: Address, onFailed: (error: unknown) => void): void {
    const { connectTimeoutMs, handshakeMsMax } = this.#options;
    this.#deps.network.connect(address, connectTimeoutMs, handshakeMsMax).then(
      (connection) => {
        if (this.#isClosed) connection.destroy();
        else this.#deps.onConnection(connection);
      },
      (error: unknown) => {
        this.#deps.onFailed(reasonOf(error));
        onFailed(error);
      },
    );
  }

  #reportRefusal(error: unknown): void {
    if (!this.#isClosed && error instanceof NetworkError && error.code === 'ECONNREFUSED') this.#deps.onRefused();
  }
}

const reasons: ReadonlyMap<string, string> = new Map([
  ['ECONNREFUSED', 'connection refused'],
  ['ETIMEDOUT', 'no answer'],
  ['ENOTFOUND', 'unknown host name'],
  ['EAI_AGAIN', 'its host name cannot be resolved'],
  ['EHOSTUNREACH', 'no route to its host'],
  ['ENETUNREACH', 'no route to its network'],
]);

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return (error instanceof NetworkError ? reasons.get(error.code) : undefined) ?? error.message;
}
