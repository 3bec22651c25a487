/** One TCP connection over `node:net`. */
import type { Socket } from 'node:net';
import { DirectSocket } from '@kvorum/grpc';
import { errorCode } from './disk-failure.js';
import { type Address, type Connection, type ConnectionHandler, NetworkError } from './network.js';
import type { Turn } from './real-clock.js';

/** Bytes that can wait in a socket before `write` returns false. */
export const WRITE_MARK_BYTES = 256 * 1024;

/** Collects the writes of a loop turn, and sends them together at its end. Without TLS, the first one leaves at once. */
export class RealConnection implements Connection {
  readonly remote: Address;
  readonly #socket: Socket;
  readonly #turn: Turn;
  readonly #uncork: () => void;
  #handler: ConnectionHandler | undefined;
  #isCorked = false;
  #closed: { readonly error: NetworkError | undefined } | undefined;
  #error: NetworkError | undefined;

  /** The socket must have connected in this turn, so that nothing was read from it. */
  constructor(socket: Socket, turn: Turn) {
    this.#socket = socket;
    this.#turn = turn;
    this.remote = { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 };
    this.#uncork = () => {
      this.#isCorked = false;
      socket.uncork();
    };
    socket.setNoDelay(true);
    socket.on('error', (error) => {
      this.#error = new NetworkError(error.message, errorCode(error), error);
      // Node closes a TCP socket by itself, but leaves a TLS socket open whose data cannot be read any more.
      socket.destroy();
    });
    socket.once('close', () => this.#onClose());
  }

  setHandler(handler: ConnectionHandler): void {
    if (this.#handler !== undefined) throw new Error('a connection got a second handler');
    this.#handler = handler;
    const closed = this.#closed;
    if (closed !== undefined) {
      this.#turn.defer(() => handler.onClose(closed.error));
      return;
    }
    this.#socket.on('drain', () => handler.onDrain());
    this.#socket.on('data', (chunk: Buffer) => handler.onData(chunk));
  }

  write(bytes: Uint8Array): boolean {
    if (this.#socket.destroyed || this.#socket.writableEnded) return false;
    if (!this.#isCorked) {
      this.#isCorked = true;
      this.#socket.cork();
      this.#turn.atEnd(this.#uncork);
      if (this.#socket instanceof DirectSocket) return this.#socket.send(bytes);
    }
    return this.#socket.write(bytes);
  }

  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #onClose(): void {
    this.#closed = { error: this.#error };
    this.#handler?.onClose(this.#error);
  }
}
