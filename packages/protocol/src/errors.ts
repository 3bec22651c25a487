/** All errors that users can get, with their HTTP and gRPC statuses. No other file maps codes to statuses. */

/** The statuses of a code, and whether the request may succeed if it is repeated. */
export interface ErrorRow {
  readonly http: number;
  /** The gRPC status code. */
  readonly grpc: number;
  /** Whether the same request may succeed later. */
  readonly retryable: boolean;
  /**
   * The error is the result of a write that was run and changed nothing. With a session, it is the result of the first
   * attempt that arrived.
   */
  readonly isResult?: true;
}

export const errorTable = {
  /** An argument is wrong; `field` and `allowed` have details. */
  INVALID_ARGUMENT: { http: 400, grpc: 3, retryable: false },
  /** In a sharded keyspace, the request needs keys of one slot, but has several. Nothing was done. */
  CROSS_SLOT: { http: 400, grpc: 3, retryable: false },
  /** Credentials are missing, wrong or no longer valid. Nothing was done. */
  UNAUTHENTICATED: { http: 401, grpc: 16, retryable: false },
  /** The caller is known, but lacks a right. Nothing was done. */
  PERMISSION_DENIED: { http: 403, grpc: 7, retryable: false },
  USER_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  ROLE_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  TOKEN_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  USER_EXISTS: { http: 409, grpc: 6, retryable: false },
  ROLE_EXISTS: { http: 409, grpc: 6, retryable: false },
  TOKEN_EXISTS: { http: 409, grpc: 6, retryable: false },
  /** The change of users or rights is not possible, or a limit is reached. Nothing was changed. */
  RIGHTS_REFUSED: { http: 409, grpc: 9, retryable: false },
  KEY_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  ROUTE_NOT_FOUND: { http: 404, grpc: 12, retryable: false },
  KEYSPACE_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  /** A keyspace with this name exists, or is still being dropped or restored. Nothing was changed. */
  KEYSPACE_EXISTS: { http: 409, grpc: 6, retryable: false },
  /** The limit for keyspaces is reached. Nothing was changed. */
  TOO_MANY_KEYSPACES: { http: 409, grpc: 8, retryable: false },
  /** Too few nodes have room for another replica. Nothing was changed. */
  TOO_MANY_REPLICAS: { http: 409, grpc: 8, retryable: false },
  /** The cluster has no node with this id. */
  NODE_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  METHOD_NOT_ALLOWED: { http: 405, grpc: 12, retryable: false },
  /** The condition of a write was not met. Nothing was written. */
  CONDITION_FAILED: { http: 412, grpc: 9, retryable: false, isResult: true },
  /** The requested revision was compacted. `compactRevision` is the oldest that can be read. */
  COMPACTED: { http: 410, grpc: 11, retryable: false },
  FUTURE_REVISION: { http: 400, grpc: 11, retryable: false },
  KEY_TOO_LARGE: { http: 414, grpc: 3, retryable: false },
  REQUEST_TOO_LARGE: { http: 413, grpc: 3, retryable: false },
  /** The request line and headers of an HTTP request are too long. */
  HEADERS_TOO_LARGE: { http: 431, grpc: 3, retryable: false },
  /** An HTTP route cannot read its body, which is compressed. Nothing was done. */
  UNSUPPORTED_ENCODING: { http: 415, grpc: 3, retryable: false },
  /** The request did not arrive completely in time. Nothing was done. */
  REQUEST_TOO_SLOW: { http: 408, grpc: 4, retryable: true },
  /** The session expired, was closed or never existed. This request did nothing, but an earlier copy of it may have. */
  SESSION_EXPIRED: { http: 410, grpc: 9, retryable: false },
  /**
   * The request names another history than the node has: the cluster was restored, recovered or emptied. This request
   * did nothing.
   */
  HISTORY_CHANGED: { http: 409, grpc: 9, retryable: false },
  /** The limit for open sessions is reached, below feature level 4. Nothing was done. */
  TOO_MANY_SESSIONS: { http: 429, grpc: 8, retryable: true },
  /**
   * The sequence of the write was already acknowledged, or was used for another type of write. This request did
   * nothing.
   */
  SEQUENCE_REFUSED: { http: 409, grpc: 9, retryable: false },
  /** The lease does not exist or has expired. Nothing was done. */
  LEASE_NOT_FOUND: { http: 404, grpc: 5, retryable: false, isResult: true },
  /** A lease with this id already exists. */
  LEASE_EXISTS: { http: 409, grpc: 9, retryable: false },
  /** The limit for leases is reached. Nothing was done. */
  TOO_MANY_LEASES: { http: 429, grpc: 8, retryable: true },
  /** The key ends with its lease, so it can't get or lose a time to live. Nothing was written. */
  KEY_HAS_LEASE: { http: 409, grpc: 9, retryable: false, isResult: true },
  /** The key's value is not an integer in decimal digits. */
  NOT_A_NUMBER: { http: 409, grpc: 9, retryable: false, isResult: true },
  /** The result would be below the minimum or above the maximum. Nothing was written. */
  OUT_OF_BOUNDS: { http: 409, grpc: 11, retryable: false, isResult: true },
  /**
   * The change of members would weaken the cluster or is not possible. The message says what would help. Nothing was
   * changed.
   */
  MEMBERSHIP_REFUSED: { http: 409, grpc: 9, retryable: false },
  /** The node's queues are full. Nothing was done. */
  TOO_MANY_REQUESTS: { http: 429, grpc: 8, retryable: true },
  /**
   * There is no leader, or it did not answer in time. `mayHaveHappened` says whether a write may have been carried out.
   */
  UNAVAILABLE: { http: 503, grpc: 14, retryable: true },
  /** The request timed out. `mayHaveHappened` says whether a write may have been carried out. */
  TIMEOUT: { http: 503, grpc: 4, retryable: true },
  /** The node is stopping or has stopped. */
  STOPPED: { http: 503, grpc: 14, retryable: true },
  /**
   * The disk of the leader, or of too many voters, is almost full. Deletes and compaction still work. Nothing was
   * written.
   */
  NO_SPACE: { http: 507, grpc: 8, retryable: true },
  /** The node's copy of the data is or may be corrupt, so it does not serve it. Another node may. */
  CORRUPT: { http: 500, grpc: 15, retryable: false },
  INTERNAL: { http: 500, grpc: 13, retryable: false },
} as const satisfies Record<string, ErrorRow>;

export type ErrorCode = keyof typeof errorTable;

/** Details of an error. All of them may be shown to clients. */
export interface ErrorDetails {
  /** The invalid argument, option, header or field. */
  readonly field?: string | undefined;
  /** The values that `field` allows. */
  readonly allowed?: string | undefined;
  /** For writes: whether it may have been carried out, or still may be. */
  readonly mayHaveHappened?: boolean | undefined;
  /**
   * The key's current modRevision, 0 if it does not exist (CONDITION_FAILED), or the newest revision (FUTURE_REVISION,
   * KEY_NOT_FOUND).
   */
  readonly currentRevision?: number | undefined;
  readonly compactRevision?: number | undefined;
  /** The client address of the leader, if known. */
  readonly leader?: string | undefined;
}

/** The error class for all errors that users can get. */
export class KvorumError extends Error {
  override readonly name = 'KvorumError';
  readonly code: ErrorCode;
  readonly details: ErrorDetails;

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.details = details;
  }

  get retryable(): boolean {
    return errorTable[this.code].retryable;
  }
}

/** The JSON of an error over HTTP: `{error: {code, message, field?, allowed?, mayHaveHappened?, …}}`. */
export interface ErrorBody {
  readonly error: { readonly code: ErrorCode; readonly message: string } & ErrorDetails;
}

export function errorBody(error: KvorumError): ErrorBody {
  return { error: { code: error.code, message: error.message, ...error.details } };
}
