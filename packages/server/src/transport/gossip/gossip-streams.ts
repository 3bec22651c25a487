/** Requests on streams, in both directions, within limits. */
import { systemWords } from '@kvorum/protocol';
import type { GossipAddress, StreamMessage } from '@kvorum/core/swim/message.js';
import { encodeStreamMessage } from '@kvorum/core/swim/wire/stream-message.js';
import { GossipWireError } from '@kvorum/core/swim/wire/wire-error.js';
import type { Clock } from '../../env/env.js';
import { type Connection, type Network, NetworkError } from '../../env/network.js';
import { StreamExchange, ExchangeError } from './exchange.js';
import { gossipLimits } from './gossip-limits.js';
import { SealError } from './refusal.js';
import { CHECK_SENDER, type GossipRefusal, type GossipRefusals } from './refusals.js';
import type { Seal } from './seal.js';
import { StreamOpener } from './stream-opener.js';

const { streamBytesMax, streamTimeoutMs, streamsMax, streamsPerSourceMax } = gossipLimits;

export interface GossipStreamsDeps {
  readonly clock: Clock;
  readonly network: Network;
  readonly seal: Seal;
  readonly refusals: GossipRefusals;
  /** The response to another node's message; undefined for none. */
  answer(message: StreamMessage): StreamMessage | undefined;
}

export class GossipStreams {
  sentBytes = 0;
  receivedBytes = 0;
  readonly #deps: GossipStreamsDeps;
  readonly #connections = new Set<Connection>();
  /** Number of open streams from each host. */
  readonly #opened = new Map<string, number>();
  #openedCount = 0;
  /**
   * Received and waiting bytes, on this node's streams and on those of others, so that others cannot use up what it
   * needs itself.
   */
  readonly #heldBytes = { own: 0, others: 0 };
  #isClosed = false;

  constructor(deps: GossipStreamsDeps) {
    this.#deps = deps;
  }

  /**
   * Sends a message and resolves with the answer. Rejects with an error that says why there is none, after `timeoutMs`
   * at the latest.
   */
  async ask(to: GossipAddress, message: StreamMessage, timeoutMs: number): Promise<StreamMessage> {
    const { clock, network, seal } = this.#deps;
    const untilMs = clock.nowMs() + timeoutMs;
    const connection = await network.connect(to, timeoutMs);
    const leftMs = Math.max(0, untilMs - clock.nowMs());
    const exchange = this.#exchange(connection, 'own', new StreamOpener(seal, false), leftMs);
    this.#send(exchange, message, true);
    try {
      return await exchange.heard;
    } finally {
      exchange.end();
    }
  }

  /** Reads and answers the message of another node. */
  async accept(connection: Connection): Promise<void> {
    const { host } = connection.remote;
    const ofHost = this.#opened.get(host) ?? 0;
    if (this.#isClosed || this.#openedCount >= streamsMax || ofHost >= streamsPerSourceMax) {
      connection.destroy();
      if (!this.#isClosed) this.#deps.refusals.add('streams', host, `too many open connections; ${CHECK_SENDER}`);
      return;
    }
    this.#opened.set(host, ofHost + 1);
    this.#openedCount += 1;
    const opener = new StreamOpener(this.#deps.seal, true);
    const exchange = this.#exchange(connection, 'others', opener, streamTimeoutMs, () => this.#forget(host));
    try {
      const answer = this.#deps.answer(await exchange.heard);
      if (answer !== undefined && !this.#send(exchange, answer, false)) {
        this.#deps.refusals.add('streams', host, `the sender does not read the answers; ${CHECK_SENDER}`);
      }
    } catch (error) {
      const [reason, detail] = refusalOf(error);
      this.#deps.refusals.add(reason, host, detail);
      // Tells the other side what is wrong, if it can read that.
      if (reason !== 'silence') this.#send(exchange, { type: 'error', error: detail }, false);
    }
    exchange.end();
  }

  /** Closes all streams. Running requests fail. */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.destroy();
  }

  /** False if too many bytes wait already. */
  #send(exchange: StreamExchange, message: StreamMessage, isDialer: boolean): boolean {
    const bytes = this.#deps.seal.closeStream(encodeStreamMessage(message), isDialer);
    const isSent = exchange.send(bytes);
    if (isSent) this.sentBytes += bytes.length;
    return isSent;
  }

  #exchange(
    connection: Connection,
    opened: 'own' | 'others',
    opener: StreamOpener,
    timeoutMs: number,
    onClose?: () => void,
  ): StreamExchange {
    this.#connections.add(connection);
    if (this.#isClosed) connection.destroy();
    let heldBytes = 0;
    const hold = (bytes: number): boolean => {
      heldBytes += bytes;
      this.#heldBytes[opened] += bytes;
      return this.#heldBytes[opened] <= streamBytesMax;
    };
    return new StreamExchange({
      clock: this.#deps.clock,
      connection,
      opener,
      timeoutMs,
      takes: (bytes) => {
        this.receivedBytes += bytes;
        return hold(bytes);
      },
      keeps: hold,
      onClose: () => {
        this.#connections.delete(connection);
        this.#heldBytes[opened] -= heldBytes;
        onClose?.();
      },
    });
  }

  #forget(host: string): void {
    this.#openedCount -= 1;
    const left = (this.#opened.get(host) ?? 1) - 1;
    if (left === 0) this.#opened.delete(host);
    else this.#opened.set(host, left);
  }
}

/** Why another node's stream failed. Errors that the other side did not cause are thrown as bugs. */
function refusalOf(error: unknown): readonly [GossipRefusal, string] {
  if (error instanceof ExchangeError && error.reason === 'silence')
    return [error.reason, 'the sender closed the connection early, or was too slow; nothing to do'];
  if (error instanceof ExchangeError) return [error.reason, `the sender ${error.message}; ${CHECK_SENDER}`];
  if (error instanceof SealError || error instanceof GossipWireError) return [error.reason, error.message];
  throw error;
}

/** Why a request had no answer, in words that follow the address. The same failure always has the same words. */
export function failureOf(error: unknown): string {
  if (error instanceof ExchangeError) return error.message;
  if (error instanceof SealError) return `sends gossip that this node rejects: ${error.message}`;
  if (error instanceof GossipWireError) return 'does not answer with gossip: check that this is the gossip port';
  if (error instanceof NetworkError)
    return unreached.get(error.code) ?? `cannot be reached (${systemWords(error.code)})`;
  throw error;
}

const unreached: ReadonlyMap<string, string> = new Map([
  ['ECONNREFUSED', 'refuses connections'],
  ['ETIMEDOUT', 'does not answer'],
]);
