/** gRPC status codes, their error class, and conversions from HTTP and HTTP/2 errors. */
import type { Metadata } from './metadata.js';

/** The status codes with their numbers in the gRPC documentation. */
export const Status = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

export type StatusCode = (typeof Status)[keyof typeof Status];

const nameOf = new Map<number, string>(Object.entries(Status).map(([name, code]) => [code, name]));
const codeOfText = new Map<string, StatusCode>(Object.values(Status).map((code) => [String(code), code]));

/** Optional parts of a {@link GrpcError}. */
export interface GrpcErrorOptions {
  /** The bytes of a `google.rpc.Status`, sent as `grpc-status-details-bin`. */
  readonly details?: Uint8Array | undefined;
  /** Additional trailers. */
  readonly metadata?: Metadata | undefined;
  readonly cause?: unknown;
}

/** A call that ended with a status other than OK. Handlers throw this error, and client calls reject with it. */
export class GrpcError extends Error {
  readonly code: StatusCode;
  readonly details: Uint8Array | undefined;
  readonly metadata: Metadata | undefined;

  constructor(code: StatusCode, message: string, options: GrpcErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'GrpcError';
    this.code = code;
    this.details = options.details;
    this.metadata = options.metadata;
  }

  /** The name of the code, such as `NOT_FOUND`. */
  get status(): string {
    return statusName(this.code);
  }
}

/** The name of a code, such as `NOT_FOUND`. */
export function statusName(code: StatusCode): string {
  return nameOf.get(code) ?? `STATUS_${code}`;
}

/** Parses a `grpc-status` header. Unknown and malformed codes become UNKNOWN, as the gRPC documentation requires. */
export function parseStatusCode(text: string): StatusCode {
  return codeOfText.get(text) ?? Status.UNKNOWN;
}

/** The status for a response without a gRPC status, by its HTTP status (gRPC's "HTTP to gRPC Status Code Mapping"). */
export function statusOfHttp(httpStatus: number): StatusCode {
  switch (httpStatus) {
    case 400:
      return Status.INTERNAL;
    case 401:
      return Status.UNAUTHENTICATED;
    case 403:
      return Status.PERMISSION_DENIED;
    case 404:
      return Status.UNIMPLEMENTED;
    case 429:
    case 502:
    case 503:
    case 504:
      return Status.UNAVAILABLE;
    default:
      return Status.UNKNOWN;
  }
}

/** The status for a reset stream, by its HTTP/2 error code (gRPC over HTTP/2, "Errors"). */
export function statusOfHttp2Error(code: number): StatusCode {
  switch (code) {
    case 0x5: // STREAM_CLOSED
      return Status.UNKNOWN;
    case 0x7: // REFUSED_STREAM: the request was not processed
      return Status.UNAVAILABLE;
    case 0x8: // CANCEL
      return Status.CANCELLED;
    case 0xb: // ENHANCE_YOUR_CALM
      return Status.RESOURCE_EXHAUSTED;
    case 0xc: // INADEQUATE_SECURITY
      return Status.PERMISSION_DENIED;
    case 0xd: // HTTP_1_1_REQUIRED
      return Status.UNKNOWN;
    default:
      return code <= 0xd ? Status.INTERNAL : Status.UNKNOWN;
  }
}
