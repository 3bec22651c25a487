/**
 * A gRPC server that does not listen itself. `node/listener.ts` passes it sockets, a simulation its own connections.
 */
import type { ByteConnection } from '../base/byte-connection.js';
import type { Runtime } from '../base/runtime.js';
import { acceptedEncodings } from '../grpc/encoding.js';
import type { Admit, CallDeps, TakeMemory } from './call-deps.js';
import { completeServerOptions, type GrpcServerOptions } from './options.js';
import { SocketPacer } from './socket-pacer.js';
import type { ServerCall } from './server-call.js';
import { type OnRequest, ServerConnection, type ServerConnectionDeps } from './server-connection.js';
import type { ServiceTable } from './service.js';

export interface GrpcServerDeps {
  readonly runtime: Runtime;
  readonly services: ServiceTable;
  /** Default: only the limits of each connection apply. */
  readonly takeMemory?: TakeMemory | undefined;
  readonly admit?: Admit | undefined;
  /** Handles requests that are not gRPC calls. Without it they are refused. */
  readonly onRequest?: OnRequest | undefined;
  /**
   * A handler or codec threw something other than a GrpcError. The client only got UNKNOWN (handler) or INTERNAL
   * (codec). For the log.
   */
  onError?(error: unknown, call: ServerCall): void;
  /** A connection ended because of an error, a limit or a lost connection. For the log. */
  onConnectionError?(error: Error): void;
}

/**
 * Step between the maximum ages of connections. The golden ratio distributes them evenly, even if many connect at once.
 */
const AGE_STEP = 0.618_033_988_75;
/** How far ages differ from the option, as a fraction of it. */
const AGE_SPREAD = 0.1;

/**
 * Answers calls on the connections that it is given.
 * @example
 * const server = new GrpcServer({ runtime, services: serviceTable({ 'echo.Echo': { Say: unary(bytesCodec, bytesCodec, (m) => m) } }) });
 * server.accept(connection);
 */
export class GrpcServer {
  readonly #deps: ServerConnectionDeps;
  readonly #connections = new Set<ServerConnection>();
  #accepted = 0;
  #closing: Promise<void> | undefined;
  #onLastClosed: (() => void) | undefined;

  /** Throws a RangeError with the option's name if one is out of range. */
  constructor(deps: GrpcServerDeps, options: GrpcServerOptions = {}) {
    const complete = completeServerOptions(options);
    const { compressions } = complete;
    const calls: CallDeps = {
      runtime: deps.runtime,
      options: complete,
      takeMemory: deps.takeMemory,
      admit: deps.admit,
      accepted: compressions.length === 0 ? undefined : acceptedEncodings(compressions),
      onError: (error, call) => deps.onError?.(error, call),
    };
    this.#deps = {
      ...calls,
      services: deps.services,
      reads: new SocketPacer(deps.runtime.clock),
      onRequest: deps.onRequest,
      onClosed: (connection, error) => {
        this.#connections.delete(connection);
        if (error !== undefined) deps.onConnectionError?.(error);
        if (this.#connections.size === 0) this.#onLastClosed?.();
      },
    };
  }

  /** Whether requests that are not gRPC calls are handled, too. */
  get takesRequests(): boolean {
    return this.#deps.onRequest !== undefined;
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#connections.size;
  }

  /** Number of current calls on all connections. */
  get calls(): number {
    let calls = 0;
    for (const connection of this.#connections) calls += connection.calls;
    return calls;
  }

  /** The `address:port` of each client that has a current call. */
  busyPeers(): string[] {
    return [...this.#connections].filter(({ calls }) => calls > 0).map(({ peer }) => peer);
  }

  /** Serves a new connection, whose first bytes must be the client's HTTP/2 preface. A closing server destroys it. */
  accept(connection: ByteConnection): void {
    if (this.#closing !== undefined) {
      connection.destroy();
      return;
    }
    this.#connections.add(new ServerConnection(this.#deps, connection, { ageMsMax: this.#nextAge() }));
  }

  /**
   * Tells clients to start no more calls, and waits for current ones, up to `http2.drainTimeoutMs`. Then closes the
   * connections. Resolves when all are closed. Can be called more than once.
   */
  close(): Promise<void> {
    this.#closing ??= this.#drain();
    return this.#closing;
  }

  /** Closes all connections at once; their calls fail. */
  async destroy(): Promise<void> {
    const closed = this.close();
    for (const connection of this.#connections) connection.destroy();
    await closed;
  }

  #drain(): Promise<void> {
    if (this.#connections.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onLastClosed = resolve;
      for (const connection of this.#connections) connection.drain();
    });
  }

  #nextAge(): number {
    const { connectionAgeMsMax } = this.#deps.options;
    this.#accepted += 1;
    const share = (this.#accepted * AGE_STEP) % 1;
    return connectionAgeMsMax * (1 - AGE_SPREAD + 2 * AGE_SPREAD * share);
  }
}
