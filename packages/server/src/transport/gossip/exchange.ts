/** One connection with one message in each direction. Ends by itself, at its deadline at the latest. */
import type { StreamMessage } from '@kvorum/core/swim/message.js';
import type { Clock } from '../../env/env.js';
import type { Connection, NetworkError } from '../../env/network.js';
import type { StreamOpener } from './stream-opener.js';

/** No message arrived: the other side was silent or closed the connection, or too many streams are open. */
export class ExchangeError extends Error {
  override readonly name = 'ExchangeError';
  readonly code = 'GOSSIP_EXCHANGE';
  readonly reason: 'silence' | 'streams';

  constructor(reason: 'silence' | 'streams', message: string) {
    super(message);
    this.reason = reason;
  }
}

export interface ExchangeDeps {
  readonly clock: Clock;
  readonly connection: Connection;
  readonly opener: StreamOpener;
  readonly timeoutMs: number;
  /** Counts received bytes; false if there are too many. */
  takes(bytes: number): boolean;
  /** Counts bytes that wait to be sent; false if there are too many. */
  keeps(bytes: number): boolean;
  onClose(): void;
}

export class StreamExchange {
  /** The other side's message. Rejects with a `SealError`, a `GossipWireError` or a {@link ExchangeError}. */
  readonly heard: Promise<StreamMessage>;
  readonly #connection: Connection;
  readonly #deps: Pick<ExchangeDeps, 'keeps'>;

  constructor(deps: ExchangeDeps) {
    const { clock, connection, opener, timeoutMs } = deps;
    this.#connection = connection;
    this.#deps = deps;
    this.heard = new Promise((resolve, reject) => {
      let isHeard = false;
      const timer = clock.setTimer(timeoutMs, () => {
        reject(new ExchangeError('silence', 'did not send a complete message in time'));
        connection.destroy();
      });
      const read = (chunk: Uint8Array): void => {
        if (isHeard) return;
        try {
          if (!deps.takes(chunk.length))
            throw new ExchangeError('streams', 'sent more gossip data than this node accepts at once');
          const message = opener.push(chunk);
          if (message === undefined) return;
          resolve(message);
        } catch (error) {
          reject(error instanceof Error ? error : new Error(String(error)));
        }
        isHeard = true;
      };
      const close = (error: NetworkError | undefined): void => {
        timer.cancel();
        // A receiver that does not understand the message may also reset the connection.
        const isClosedThere = error === undefined || error.code === 'ECONNRESET';
        const reason = isClosedThere
          ? 'closed the connection without an answer: check that this is the gossip port, and that gossipKeys and gossipLabel are the same on all nodes'
          : error.code;
        reject(new ExchangeError('silence', reason));
        deps.onClose();
      };
      connection.setHandler({ onData: read, onDrain: () => undefined, onClose: close });
    });
  }

  /** Returns false and closes the connection if too many bytes wait to be sent. */
  send(bytes: Uint8Array): boolean {
    const isKept = this.#deps.keeps(bytes.length);
    if (isKept) this.#connection.write(bytes);
    else this.#connection.destroy();
    return isKept;
  }

  /** Ends the connection after everything was sent. */
  end(): void {
    this.#connection.end();
  }
}
