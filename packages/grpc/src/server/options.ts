/** Options of a server, with defaults and checks. */
import type { Compression } from '../grpc/encoding.js';
import type { Http2Limits } from '../http2/http2-options.js';

/** All times are in milliseconds. */
export interface GrpcServerOptions {
  /**
   * The maximum number of bytes in a request message, after decompression. A larger one ends its call with
   * RESOURCE_EXHAUSTED. Default 4 MiB.
   */
  readonly messageBytesMax?: number;
  /** The `grpc-status-details-bin` of that error. Default: none. */
  readonly tooLargeDetails?: Uint8Array;
  /** Compressions for requests and responses. Default none. */
  readonly compressions?: readonly Compression[];
  /**
   * Responses of at least this size are compressed, with the first of `compressions` that the client accepts. Default:
   * never, since on a fast network compression costs more than it saves.
   */
  readonly compressBytesMin?: number;
  /**
   * Interval of PINGs. A connection that does not answer within `http2.pingTimeoutMs` is closed. 0: no PINGs. Default
   * 120,000.
   */
  readonly keepaliveMs?: number;
  /**
   * Older connections are drained, so that clients distribute themselves again. The actual age differs by up to a
   * tenth. Default 0: no limit.
   */
  readonly connectionAgeMsMax?: number;
  /** Limits of each HTTP/2 connection. */
  readonly http2?: Partial<Http2Limits>;
}

export type CompleteServerOptions = Required<Omit<GrpcServerOptions, 'http2'>> & {
  readonly http2: Partial<Http2Limits>;
};

const MESSAGE_BYTES_CEILING = 2 ** 32 - 1;

/** Fills in defaults. Throws a RangeError with the option's name. */
export function completeServerOptions(options: GrpcServerOptions): CompleteServerOptions {
  const complete = {
    messageBytesMax: 4 * 1024 * 1024,
    tooLargeDetails: new Uint8Array(0),
    compressions: [],
    compressBytesMin: Number.POSITIVE_INFINITY,
    keepaliveMs: 120_000,
    connectionAgeMsMax: 0,
    http2: {},
    ...options,
  };
  checkRange('messageBytesMax', complete.messageBytesMax, MESSAGE_BYTES_CEILING);
  checkRange('compressBytesMin', complete.compressBytesMin, Number.POSITIVE_INFINITY);
  checkRange('keepaliveMs', complete.keepaliveMs, Number.MAX_SAFE_INTEGER);
  checkRange('connectionAgeMsMax', complete.connectionAgeMsMax, Number.MAX_SAFE_INTEGER);
  return complete;
}

function checkRange(name: string, value: number, most: number): void {
  if (!(value >= 0 && value <= most)) throw new RangeError(`${name} must be from 0 to ${most}, not ${value}`);
}
