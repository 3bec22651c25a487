/**
 * A TCP socket that bypasses the streams of Node.js while nothing has to wait. For a small message, they cost more than
 * the system call (docs/adr/direct-sockets.md).
 */
import { writeSync } from 'node:fs';
import { Socket, type SocketConstructorOpts } from 'node:net';

/** Serves all sockets of a thread, because each read is handled before the next one begins. */
let shared: ArrayBuffer | undefined;

const SHARED_BYTES = 64 * 1024;

/** What Node.js keeps in a socket's `_handle`. */
interface Handle {
  /** Negative on Windows. */
  readonly fd: number;
  readonly useUserBuffer?: unknown;
}

/** Its `data` chunks are valid only during the event. */
export class DirectSocket extends Socket {
  readonly #fd: number;

  /**
   * Moves the connection to a direct socket, because a server cannot set `onread` for the sockets that it accepts. Nothing
   * may have been written to it, and it must have no listeners. Bytes that were put back are moved, too. Returns the given
   * socket if it is encrypted, or if this runtime lacks what is needed.
   */
  static takeOver(socket: Socket): Socket {
    const holder = socket as Socket & { _handle?: Handle | null };
    const handle = holder._handle;
    if (typeof handle?.useUserBuffer !== 'function' || socket.destroyed || 'encrypted' in socket) return socket;
    // Without a size, `read` returns only the first chunk.
    const unread: Buffer | null = socket.readableLength > 0 ? socket.read(socket.readableLength) : null;
    holder._handle = null;
    const direct = new DirectSocket(handle, socket);
    if (unread !== null) direct.unshift(unread);
    // A server counts its connections by the sockets that it made.
    direct.once('close', () => socket.destroy());
    socket.once('close', () => direct.destroy());
    return direct;
  }

  private constructor(handle: Handle, { allowHalfOpen, writableHighWaterMark: highWaterMark }: Socket) {
    shared ??= new ArrayBuffer(SHARED_BYTES);
    const memory = shared;
    const callback = (length: number): boolean => this.#onRead(new Uint8Array(memory, 0, length));
    const onread = { buffer: new Uint8Array(memory), callback };
    super({ handle: handle as unknown, allowHalfOpen, highWaterMark, onread } as SocketConstructorOpts);
    this.#fd = handle.fd;
  }

  /** Like `write`, but if nothing is queued, the stream only gets what the system does not take at once. */
  send(bytes: Uint8Array): boolean {
    if (this.#fd < 0 || this.writableLength > 0 || !this.writable) return this.write(bytes);
    let sent = 0;
    try {
      sent = writeSync(this.#fd, bytes);
    } catch {
      // The stream tries again. It waits if the system's buffer is full, and reports any other error.
    }
    return sent === bytes.length || this.write(bytes.subarray(sent));
  }

  /** False stops the reading. */
  #onRead(chunk: Uint8Array): boolean {
    if (this.readableFlowing !== true || this.readableLength > 0) return this.push(chunk.slice());
    this.emit('data', chunk);
    return true;
  }
}
