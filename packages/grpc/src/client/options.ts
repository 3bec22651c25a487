/** Options of a client and its calls. */
import type { ByteConnection } from '../base/byte-connection.js';
import type { Runtime } from '../base/runtime.js';
import type { Codec } from '../grpc/codec.js';
import type { Compression } from '../grpc/encoding.js';
import type { Metadata } from '../grpc/metadata.js';
import type { Http2Limits } from '../http2/http2-options.js';

/** A method of a remote service. */
export interface RemoteMethod<Request, Response> {
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
}

/** Opens connections to one endpoint. */
export interface Connector {
  /** `host:port`, sent as `:authority`. */
  readonly authority: string;
  readonly scheme: 'http' | 'https';
  /**
   * Rejects if no connection is possible. An aborted attempt must leave nothing open.
   * @param onReached call this when TCP is connected and only the TLS handshake is left; never without TLS
   * @param onLookup call this when the DNS lookup of the host's name starts, and when it ends
   */
  connect(signal: AbortSignal, onReached: () => void, onLookup?: (isRunning: boolean) => void): Promise<ByteConnection>;
}

/**
 * `idle`: there is no connection, the next call opens one. `closed`: by its owner, for good. A change from `ready` or
 * `connecting` to `idle` has a cause after a lost or silent connection or a failed attempt, and none after the server's GOAWAY.
 */
export type ClientState = 'idle' | 'connecting' | 'ready' | 'closed';

export interface GrpcClientDeps {
  readonly runtime: Runtime;
  readonly connector: Connector;
  /** Called for each state change. Of the client's methods, only `close` and `destroy` call it synchronously. */
  onState?(state: ClientState, cause: Error | undefined): void;
  /** A call got no answer, and its connection is being checked. Other connections may have the same problem. */
  onSilent?(): void;
  /** @internal The id of each connection's first stream. Tests begin near the last id. */
  readonly firstStreamId?: number;
}

/** All times are in milliseconds. */
export interface GrpcClientOptions {
  /**
   * Time limit from the start of an attempt to the server's HTTP/2 SETTINGS, or with TLS until TCP is connected.
   * It starts after the DNS lookup of the host's name. Default 1,000.
   */
  readonly connectTimeoutMs?: number;
  /**
   * After this time of a DNS lookup, waiting calls fail with UNAVAILABLE, so that they can go to another endpoint. The
   * attempt to connect goes on. Default 0: they wait for the lookup.
   */
  readonly lookupWaitMs?: number;
  /**
   * With TLS: the time limit from the TCP connection to the server's SETTINGS. It is longer, because otherwise a busy
   * server would keep redoing aborted handshakes. Default 5,000.
   */
  readonly handshakeTimeoutMs?: number;
  /** The maximum number of bytes in a response message, after decompression. Default 4 MiB. */
  readonly messageBytesMax?: number;
  /**
   * The maximum number of calls that wait for a connection or a free stream. Further ones fail with RESOURCE_EXHAUSTED
   * and are not sent. Default 10,000.
   */
  readonly waitingCallsMax?: number;
  /** Compressions that responses may use. Default none. */
  readonly compressions?: readonly Compression[];
  /**
   * Interval of PINGs while there are calls. If nothing arrives for `http2.pingTimeoutMs` after one, the connection is
   * closed. A silent connection is also checked after a call without an answer, and before it is used after two
   * intervals. Default 0: no PINGs.
   */
  readonly keepaliveMs?: number;
  /** Sent as `user-agent`. Default `kvorum-grpc`. */
  readonly userAgent?: string;
  /** Limits of the HTTP/2 connection. */
  readonly http2?: Partial<Http2Limits>;
}

export type CompleteClientOptions = Required<Omit<GrpcClientOptions, 'http2'>> & {
  readonly http2: Partial<Http2Limits>;
};

export interface CallOptions {
  readonly metadata?: Metadata | undefined;
  /** Time limit of the whole call, including the time to connect. The server is told. */
  readonly timeoutMs?: number | undefined;
  /**
   * The server is told a time limit that is shorter by this, so that its answer at the deadline still arrives. Default
   * 0.
   */
  readonly answerMarginMs?: number | undefined;
  /**
   * For slow lines: the call may take this much longer than `timeoutMs`, while its request or answer is on the way and
   * the connection is not silent. Default 0.
   */
  readonly extraMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Compresses requests. */
  readonly compression?: Compression | undefined;
  /** Receives the response's metadata, before any message. */
  readonly onMetadata?: ((metadata: Metadata) => void) | undefined;
  /** Receives the metadata that came with the status. */
  readonly onTrailer?: ((metadata: Metadata) => void) | undefined;
}

/** Fills in defaults. Throws a RangeError with the option's name. */
export function completeClientOptions(options: GrpcClientOptions): CompleteClientOptions {
  const complete = {
    connectTimeoutMs: 1_000,
    lookupWaitMs: 0,
    handshakeTimeoutMs: 5_000,
    messageBytesMax: 4 * 1024 * 1024,
    waitingCallsMax: 10_000,
    compressions: [],
    keepaliveMs: 0,
    userAgent: 'kvorum-grpc',
    http2: {},
    ...options,
  };
  const numbers = [
    'connectTimeoutMs',
    'lookupWaitMs',
    'handshakeTimeoutMs',
    'messageBytesMax',
    'waitingCallsMax',
    'keepaliveMs',
  ] as const;
  for (const name of numbers) {
    if (!(complete[name] >= 0)) throw new RangeError(`${name} must not be negative: ${complete[name]}`);
  }
  return complete;
}
