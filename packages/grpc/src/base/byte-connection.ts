/**
 * The transport below HTTP/2: a reliable, ordered stream of bytes in each direction. `node/` implements it for sockets;
 * tests and simulations have their own. Only types.
 */

/** An open connection. Calls on a closed one do nothing. Callbacks never run during a call of its methods. */
export interface ByteConnection {
  /**
   * Sends `bytes`. Don't change them until {@link ByteConnection.queuedBytes} is 0 again. False if more than the
   * high-water mark is queued; then `onDrain` follows.
   */
  write(bytes: Uint8Array): boolean;
  /** Sends several chunks, with one system call if possible. The caller may reuse the array at once. */
  writeAll(chunks: readonly Uint8Array[]): boolean;
  /** Bytes that `write` has accepted and that are still in this process's memory. */
  readonly queuedBytes: number;
  /** Sends what is queued, then closes this direction. */
  end(): void;
  /** Closes both directions at once. */
  destroy(): void;
  /** Stops `onData` until `resume`. */
  pause(): void;
  resume(): void;
  /** The peer's address, for logs. */
  readonly remote: string;
  /** The peer's certificate as DER, if TLS has verified one. */
  readonly certificate?: Uint8Array | undefined;
  /** Set once by the owner, in the same turn in which it gets the connection. */
  handler: ByteConnectionHandler | undefined;
}

/** Receives the events of a connection. */
export interface ByteConnectionHandler {
  /** The view is valid only during the call. */
  onData(bytes: Uint8Array): void;
  /** Follows a `write` that returned false, when everything queued was sent. */
  onDrain(): void;
  /** The peer will send no more. */
  onEnd(): void;
  /** Called once, as the last event. Undefined if the connection was closed normally. */
  onClose(error: Error | undefined): void;
}
