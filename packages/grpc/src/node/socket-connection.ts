/** A {@link ByteConnection} over a socket of `node:net` or `node:tls`. */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { ByteConnection, ByteConnectionHandler } from '../base/byte-connection.js';
import { DirectSocket } from './direct-socket.js';
import { setImmediate } from './real-time.js';

/** A connected socket. It has an error handler from the start: without one, a lost connection would end the process. */
export class SocketConnection implements ByteConnection {
  readonly remote: string;
  readonly #socket: Socket;
  #handler: ByteConnectionHandler | undefined;
  #error: Error | undefined;
  #isClosed = false;

  /**
   * The socket must be connected (with TLS: after the handshake) and must not be flowing yet. Bytes that were read
   * ahead can be put back with `unshift`.
   * @param explain returns the error that the handler gets; undefined if the connection was closed normally
   */
  constructor(socket: Socket, explain: (error: Error | undefined) => Error | undefined = (error) => error) {
    this.#socket = socket;
    this.remote = `${socket.remoteAddress ?? ''}:${socket.remotePort ?? 0}`;
    socket.setNoDelay(true);
    socket.on('error', (error) => {
      this.#error = error;
      // Node closes TCP sockets by itself, but leaves a TLS socket open whose bytes can't be read any more.
      socket.destroy();
    });
    socket.once('close', () => {
      this.#isClosed = true;
      this.#error = explain(this.#error);
      this.#handler?.onClose(this.#error);
    });
  }

  get handler(): ByteConnectionHandler | undefined {
    return this.#handler;
  }

  /** Data flows from here on. */
  set handler(handler: ByteConnectionHandler | undefined) {
    const isFirst = this.#handler === undefined;
    this.#handler = handler;
    if (!isFirst || handler === undefined) return;
    const socket = this.#socket;
    if (this.#isClosed || socket.destroyed) {
      if (this.#isClosed) setImmediate(() => this.#handler?.onClose(this.#error));
      return;
    }
    socket.on('drain', () => this.#handler?.onDrain());
    socket.on('end', () => this.#handler?.onEnd());
    // Codecs get Buffers, whose `slice` does not copy. So the memory of a direct socket must not reach them.
    const isShared = socket instanceof DirectSocket;
    socket.on('data', (chunk: Uint8Array) => this.#handler?.onData(isShared ? Buffer.from(chunk) : chunk));
  }

  get certificate(): Uint8Array | undefined {
    const socket = this.#socket;
    return socket instanceof TLSSocket && socket.authorized ? socket.getPeerCertificate()?.raw : undefined;
  }

  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  write(bytes: Uint8Array): boolean {
    const socket = this.#socket;
    if (socket.destroyed || socket.writableEnded) return true;
    // `write` compares with the high-water mark, even if the system has already taken everything.
    return (socket instanceof DirectSocket ? socket.send(bytes) : socket.write(bytes)) || socket.writableLength === 0;
  }

  writeAll(chunks: readonly Uint8Array[]): boolean {
    const socket = this.#socket;
    if (socket.destroyed || socket.writableEnded) return true;
    socket.cork();
    let isBelowMark = true;
    for (const chunk of chunks) isBelowMark = socket.write(chunk);
    socket.uncork();
    return isBelowMark || socket.writableLength === 0;
  }

  end(): void {
    if (!this.#socket.writableEnded) this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }
}
