/**
 * Byte streams and datagrams between nodes. A stream can be delayed, stall, be reset or lose its end, but never
 * reorders or repeats bytes. A datagram arrives complete or not at all, and may be late, out of order, or duplicated.
 *
 * Types and the error only.
 */

export interface Address {
  readonly host: string;
  /** 0 makes `listen` use a free port. */
  readonly port: number;
}

/** Gets the running DNS lookup of `address`, and resolves with the IP addresses to connect to. */
export type ChooseHosts = (address: Address, lookup: Promise<readonly string[]>) => Promise<readonly string[]>;

export interface Network {
  /** Fails with a {@link NetworkError} (`EADDRINUSE`, `EACCES`, …). */
  listen(address: Address, onConnection: (connection: Connection) => void): Promise<Listener>;
  /**
   * Fails with a {@link NetworkError} if there is no connection within `timeoutMs`. That includes the TLS handshake,
   * unless `handshakeMs` sets a separate limit for it. The time starts after the DNS lookup of a name.
   * @param totalMs for a caller with a deadline: a limit for all steps together, including the lookup
   */
  connect(address: Address, timeoutMs: number, handshakeMs?: number, totalMs?: number): Promise<Connection>;
  /** From now on, `connect` asks `choose` for each name. A network without DNS lacks this. */
  onLookup?(choose: ChooseHosts): void;
  /**
   * Opens a UDP socket; a TCP port and a UDP port can have the same number. `onDatagram` gets a view that is only valid
   * during the call. Fails with a {@link NetworkError}.
   */
  bindDatagrams(address: Address, onDatagram: (bytes: Uint8Array, from: Address) => void): Promise<DatagramSocket>;
}

export interface DatagramSocket {
  /** With the port that was bound. */
  readonly address: Address;
  /** Datagrams that this machine refused: no route, too large, or full buffers. Other losses are not visible. */
  readonly unsent: number;
  /** Sends a datagram to an IP address, without any guarantee. Do not change `bytes` afterwards. */
  send(bytes: Uint8Array, to: Address): void;
  /** Frees the port. Idempotent; nothing is received or sent any more. */
  close(): Promise<void>;
}

export interface Listener {
  /** With the port that was bound. */
  readonly address: Address;
  /** Stops accepting. Open connections stay; their owner closes them. */
  close(): Promise<void>;
}

/** Events of a connection. Set it once, right after the connection was received, before any data is delivered. */
export interface ConnectionHandler {
  /** A view of a network chunk, only valid during the call: copy what is needed later. */
  onData(chunk: Uint8Array): void;
  /** `write` can continue after it has returned false. */
  onDrain(): void;
  /** Called exactly once, also after `destroy`. `error` is undefined for a normal end. */
  onClose(error: NetworkError | undefined): void;
}

export interface Connection {
  readonly remote: Address;
  setHandler(handler: ConnectionHandler): void;
  /**
   * Queues bytes; do not change them until they are sent. Writes may wait for the end of the loop turn. Returns false
   * if the queue is above its limit: stop until `onDrain`.
   */
  write(bytes: Uint8Array): boolean;
  /** Bytes accepted by `write` that the system has not taken yet. */
  readonly queuedBytes: number;
  /** Pauses or resumes `onData`, for back-pressure. */
  pause(): void;
  resume(): void;
  /** Sends what is queued, then closes. */
  end(): void;
  /** Closes at once. Idempotent. */
  destroy(): void;
}

export class NetworkError extends Error {
  override readonly name = 'NetworkError';
  readonly code: string;

  constructor(message: string, code: string, cause?: unknown) {
    super(message, { cause });
    this.code = code;
  }
}

/** A peer has answered, but TLS with it has failed. The message is the reason. */
export class HandshakeError extends NetworkError {}
