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

/** The comment of each row is its text in docs/errors.md, so its links begin in `docs`. */
export const errorTable = {
  /**
   * An argument, option or header is wrong.
   * @advice Correct it. The message says what is allowed, and `field` often names it.
   */
  INVALID_ARGUMENT: { http: 400, grpc: 3, retryable: false },
  /**
   * In a sharded keyspace, the request needs keys of one slot, but has several.
   * @advice Give the keys the same [tag](keyspaces.md#shard-a-keyspace), as in `{ann}/cart` and `{ann}/name`. In a list
   * or watch, use a `cursor` instead of a revision.
   */
  CROSS_SLOT: { http: 400, grpc: 3, retryable: false },
  /**
   * Credentials are missing, wrong, expired or revoked.
   * @advice Sign in again, or send a valid [token](security.md#credentials).
   */
  UNAUTHENTICATED: { http: 401, grpc: 16, retryable: false },
  /**
   * The caller lacks a right.
   * @advice Ask root to [grant it](security.md#users-and-roles). `kvorum whoami` shows your rights.
   */
  PERMISSION_DENIED: { http: 403, grpc: 7, retryable: false },
  /**
   * There is no user with this name.
   * @advice See `kvorum user list`.
   */
  USER_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  /**
   * There is no role with this name.
   * @advice See `kvorum role list`.
   */
  ROLE_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  /**
   * There is no token with this name.
   * @advice See `kvorum token list`.
   */
  TOKEN_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  /**
   * A user has this name already.
   * @advice Choose another name, or change that user.
   */
  USER_EXISTS: { http: 409, grpc: 6, retryable: false },
  /**
   * A role has this name already.
   * @advice Choose another name, or change that role.
   */
  ROLE_EXISTS: { http: 409, grpc: 6, retryable: false },
  /**
   * The user has a token with this name already.
   * @advice Choose another name, or revoke that token first.
   */
  TOKEN_EXISTS: { http: 409, grpc: 6, retryable: false },
  /**
   * The change of users or rights is not possible, or a [limit](limits.md#users-and-rights) is reached.
   * @advice Follow the message. At a limit, delete what is unused.
   */
  RIGHTS_REFUSED: { http: 409, grpc: 9, retryable: false },
  /**
   * The key does not exist, or has expired. The client's `get` returns `undefined` instead.
   * @advice If it should exist, check the keyspace and the prefix.
   */
  KEY_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  /**
   * The node has no such route or method.
   * @advice Check the [path](http-api.md), the port and the node's version.
   */
  ROUTE_NOT_FOUND: { http: 404, grpc: 12, retryable: false },
  /**
   * The keyspace does not exist, or was dropped.
   * @advice See `kvorum keyspace list`, or [create it](keyspaces.md#create-one).
   */
  KEYSPACE_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  /**
   * A keyspace with this name exists, or is still being dropped or restored.
   * @advice Choose another name, or wait for the drop. `--if-missing` accepts one that exists.
   */
  KEYSPACE_EXISTS: { http: 409, grpc: 6, retryable: false },
  /**
   * The [limit](limits.md#clusters) for keyspaces is reached.
   * @advice Drop one. To only keep names apart, use [prefixes](client.md#prefixes).
   */
  TOO_MANY_KEYSPACES: { http: 409, grpc: 8, retryable: false },
  /**
   * More replicas would pass a node's [limit](limits.md#clusters) or [room](memory.md#room-for-the-loss-of-a-node).
   * @advice Ask for fewer shards or replicas, drop a keyspace, or add nodes.
   */
  TOO_MANY_REPLICAS: { http: 409, grpc: 8, retryable: false },
  /**
   * The cluster has no node with this id.
   * @advice See `kvorum members`.
   */
  NODE_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  /**
   * The HTTP route does not take this method.
   * @advice Use one from the header `Allow`.
   */
  METHOD_NOT_ALLOWED: { http: 405, grpc: 12, retryable: false },
  /**
   * The condition of a write was not met. In a recipe: a lock or job was lost, or `wait` is over.
   * @advice Read the key again, and decide anew; the client's `update` does that. After a lost lock or job, stop its
   * work.
   */
  CONDITION_FAILED: { http: 412, grpc: 9, retryable: false, isResult: true },
  /**
   * The revision or cursor is older than the [history](consistency.md#history-and-compaction). `compactRevision` is the
   * oldest that can be read.
   * @advice List the keys again, and [watch from there](client.md#watches). If it happens often, keep more history.
   */
  COMPACTED: { http: 410, grpc: 11, retryable: false },
  /**
   * The revision or cursor does not exist yet on this node.
   * @advice Check that it is from this keyspace and slot. After a serializable read, try a linearizable one.
   */
  FUTURE_REVISION: { http: 400, grpc: 11, retryable: false },
  /**
   * A key or prefix is above its [limit](limits.md#requests).
   * @advice Use a shorter key, such as a hash.
   */
  KEY_TOO_LARGE: { http: 414, grpc: 3, retryable: false },
  /**
   * A value, transaction or message is above its [limit](limits.md#requests). If it is the result of a `get` in a
   * transaction, that has committed.
   * @advice Send or read it in parts, or [raise the limit](limits.md#larger-requests). For a mirror, raise `maxBytes`.
   */
  REQUEST_TOO_LARGE: { http: 413, grpc: 3, retryable: false },
  /**
   * The request line and headers of an HTTP request are too long.
   * @advice Shorten the URL, or send fewer cookies.
   */
  HEADERS_TOO_LARGE: { http: 431, grpc: 3, retryable: false },
  /**
   * An HTTP route cannot read its body, which is compressed.
   * @advice Send it without compression.
   */
  UNSUPPORTED_ENCODING: { http: 415, grpc: 3, retryable: false },
  /**
   * The request did not arrive completely in time.
   * @advice Send it again. Check the network, and its `Content-Length`.
   */
  REQUEST_TOO_SLOW: { http: 408, grpc: 4, retryable: true },
  /**
   * The session expired, was closed or never existed. This request did nothing, but an earlier copy of it may have.
   * @advice Read the key before you write again. The client opens a new session by itself.
   */
  SESSION_EXPIRED: { http: 410, grpc: 9, retryable: false },
  /**
   * The cluster or keyspace was restored, recovered or emptied. This request did nothing, but an earlier copy of it may
   * have.
   * @advice [Forget old revisions](consistency.md#after-a-restore), read again, and start new watches.
   */
  HISTORY_CHANGED: { http: 409, grpc: 9, retryable: false },
  /**
   * No call gets this code: at the [limit](limits.md#requests), an idle session ends instead.
   * @advice Nothing.
   */
  TOO_MANY_SESSIONS: { http: 429, grpc: 8, retryable: true },
  /**
   * The sequence of the write was used before, or is too far ahead of the acknowledged ones.
   * @advice In a gRPC client of your own, give each write a new sequence, and acknowledge the answers.
   */
  SEQUENCE_REFUSED: { http: 409, grpc: 9, retryable: false },
  /**
   * The lease does not exist or has ended, and its keys are deleted.
   * @advice Stop the work that it protected. Then create a new lease, and write the keys again.
   */
  LEASE_NOT_FOUND: { http: 404, grpc: 5, retryable: false, isResult: true },
  /**
   * A lease with this id exists already.
   * @advice Leave out the id, so that the node chooses one.
   */
  LEASE_EXISTS: { http: 409, grpc: 9, retryable: false },
  /**
   * The [limit](limits.md#requests) for leases is reached.
   * @advice Revoke unused ones; see `kvorum lease list`. A key with a `ttl` needs no lease.
   */
  TOO_MANY_LEASES: { http: 429, grpc: 8, retryable: true },
  /**
   * The key ends with its lease, so it cannot get or lose a time to live.
   * @advice Write it again without the lease.
   */
  KEY_HAS_LEASE: { http: 409, grpc: 9, retryable: false, isResult: true },
  /**
   * An incremented value is no integer, or a compared one no number.
   * @advice Set the key to a number, or delete it.
   */
  NOT_A_NUMBER: { http: 409, grpc: 9, retryable: false, isResult: true },
  /**
   * The counter would be below its minimum or above its maximum, so it was not changed.
   * @advice Handle it as a result, such as "sold out".
   */
  OUT_OF_BOUNDS: { http: 409, grpc: 11, retryable: false, isResult: true },
  /**
   * A queue has neither a job nor a result with this id.
   * @advice Give all workers the option `keep`, and read the result within that time.
   */
  JOB_NOT_FOUND: { http: 404, grpc: 5, retryable: false },
  /**
   * The job has no result, because it is a dead letter.
   * @advice The message has the job's error. Mend its cause, and retry the job.
   */
  JOB_FAILED: { http: 409, grpc: 9, retryable: false },
  /**
   * The job was cancelled while it ran.
   * @advice Its handler may have done a part of the work. Check that before you add the job again.
   */
  JOB_CANCELLED: { http: 409, grpc: 9, retryable: false },
  /**
   * The job is done, but its result could not be stored.
   * @advice Do not add the job again. The message says why the result is missing.
   */
  RESULT_DROPPED: { http: 409, grpc: 9, retryable: false },
  /**
   * The job was not removed, because a worker holds it.
   * @advice Try again when its attempt has ended, or cancel it with `force`.
   */
  JOB_ACTIVE: { http: 409, grpc: 9, retryable: false },
  /**
   * A worker over HTTP no longer holds the job: it was not extended in time, or its attempt has ended.
   * @advice Stop working on it, because another worker may have it. Extend sooner, or take jobs with a longer `timeout`.
   */
  JOB_LOST: { http: 409, grpc: 9, retryable: false },
  /**
   * `POST /rate-limits` has refused the call, and has not counted it.
   * @advice Wait for the time in the header `Retry-After`.
   */
  RATE_LIMITED: { http: 429, grpc: 8, retryable: false },
  /**
   * The change of members would weaken the cluster, or is not possible.
   * @advice Follow the message; usually, [start another node](membership.md#stop-leave-remove) first.
   */
  MEMBERSHIP_REFUSED: { http: 409, grpc: 9, retryable: false },
  /**
   * The node is [overloaded](operations.md#16-overload), or a [limit](limits.md) such as that for watches is reached.
   * @advice Wait, and send less at once. `kvorum health` names limits that are nearly reached.
   */
  TOO_MANY_REQUESTS: { http: 429, grpc: 8, retryable: true },
  /**
   * No node or no leader answers, the node is catching up, or the request needs a higher [feature
   * level](upgrading.md#feature-levels).
   * @advice Check `mayHaveHappened`, and try another node. If it lasts, see [no quorum](operations.md#4-no-quorum).
   */
  UNAVAILABLE: { http: 503, grpc: 14, retryable: true },
  /**
   * No answer came in time.
   * @advice Check `mayHaveHappened`, and try again. If it lasts, the cluster is [slow](operations.md#6-slow) or has no
   * quorum.
   */
  TIMEOUT: { http: 503, grpc: 4, retryable: true },
  /**
   * The node is stopping or has stopped.
   * @advice Check `mayHaveHappened`, and try another node.
   */
  STOPPED: { http: 503, grpc: 14, retryable: true },
  /**
   * The [disk](operations.md#5-the-disk-is-full), the [memory](memory.md#when-the-memory-is-full) or the keyspace's
   * [quota](keyspaces.md#quotas) is full. Reads and deletes still work.
   * @advice Delete keys, or add room. Then try again.
   */
  NO_SPACE: { http: 507, grpc: 8, retryable: true },
  /**
   * The node's copy of the data is or may be corrupt, so it does not serve it.
   * @advice Check `mayHaveHappened`, and use another node. See [damaged
   * copies](operations.md#9-a-damaged-or-corrupt-copy).
   */
  CORRUPT: { http: 500, grpc: 15, retryable: false },
  /**
   * An unexpected failure, usually a bug in kvorum.
   * @advice Read the key before you write again. Report the error with the node's log, which has the cause.
   */
  INTERNAL: { http: 500, grpc: 13, retryable: false },
} as const satisfies Record<string, ErrorRow>;

/** The `code` of an error from a node. */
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
  /** COMPACTED: the oldest revision that can still be read. */
  readonly compactRevision?: number | undefined;
  /** The client address of the leader, if known. */
  readonly leader?: string | undefined;
}

/** The error class for all errors that users can get. */
export class KvorumError extends Error {
  override readonly name = 'KvorumError';
  /** What went wrong. Codes never change; messages can. */
  readonly code: ErrorCode;
  /** Further facts, such as whether a write may have happened. */
  readonly details: ErrorDetails;

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.details = details;
  }

  /** Whether the same request may succeed later. */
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
