/** The error that all calls of a client reject with. */
import { GrpcError } from '@kvorum/grpc/internal/grpc/status.js';
import { Http2Error, StreamClosed } from '@kvorum/grpc/internal/http2/error-code.js';
import { TlsError, type TlsErrorCode } from '@kvorum/grpc/internal/node/tls-error.js';
import { type ErrorCode, errorTable, KvorumError } from '@kvorum/protocol';
import type { ClientDeps } from './deps.js';

/** The server's error codes, and CANCELLED: the signal was aborted, or the client closed. */
export type ClientErrorCode = ErrorCode | 'CANCELLED';

/** Additional details of an error. */
export interface ClientErrorDetails {
  /** For writes: whether the write may have been applied, or may still be. Always false for reads. */
  readonly mayHaveHappened?: boolean;
  /** CONDITION_FAILED: the key's modRevision, 0 if it does not exist. FUTURE_REVISION: the newest revision. */
  readonly revision?: number | undefined;
  /** COMPACTED: the oldest revision that can still be read. */
  readonly compactRevision?: number | undefined;
  /** In a `json.watch` of several slots: where to go on after a value that is not JSON. */
  readonly cursor?: string | undefined;
  /** The name of the invalid argument or option. */
  readonly field?: string | undefined;
  /** The address of the server that answered last. */
  readonly server?: string | undefined;
}

const brand = Symbol.for('kvorum.ClientError');

/** The error that a failed call rejects with, after all retries. Beyond 100 timeouts a second, these have no stack. */
export class ClientError extends Error {
  override readonly name = 'ClientError';
  /** What went wrong. Codes never change; messages can. */
  readonly code: ClientErrorCode;
  /** Whether the write may have been applied, or may still be. Always false for reads. */
  readonly mayHaveHappened: boolean;
  // These fields use `declare`, because Node.js prints real fields even if they are undefined.
  /** CONDITION_FAILED: the key's modRevision, 0 if it does not exist. FUTURE_REVISION: the newest revision. */
  declare readonly revision: number | undefined;
  /** COMPACTED: the oldest revision that can still be read. */
  declare readonly compactRevision: number | undefined;
  /** In a `json.watch` of several slots: where to go on after a value that is not JSON. */
  declare readonly cursor: string | undefined;
  /** The name of the invalid argument or option. */
  declare readonly field: string | undefined;
  /** The address of the server that answered last. */
  declare readonly server: string | undefined;
  /** Why the TLS connection to the last server failed, if that is the reason. */
  declare readonly tls: TlsErrorCode | undefined;

  constructor(code: ClientErrorCode, message: string, details: ClientErrorDetails = {}, cause?: unknown) {
    const below = belowLayers(cause);
    super(message, below === undefined ? undefined : { cause: below });
    this.code = code;
    this.mayHaveHappened = details.mayHaveHappened ?? false;
    const { revision, compactRevision, cursor, field, server } = details;
    const tls = tlsCodeOf(cause);
    if (revision !== undefined) this.revision = revision;
    if (compactRevision !== undefined) this.compactRevision = compactRevision;
    if (cursor !== undefined) this.cursor = cursor;
    if (field !== undefined) this.field = field;
    if (server !== undefined) this.server = server;
    if (tls !== undefined) this.tls = tls;
  }

  static {
    // One process can load both the ES module and its CommonJS copy, and give the client of one to an adapter of the other.
    Object.defineProperty(this.prototype, brand, { value: true });
    Object.defineProperty(this, Symbol.hasInstance, {
      value(this: { readonly prototype: object }, error: unknown): boolean {
        if (typeof error !== 'object' || error === null) return false;
        return this === ClientError ? brand in error : Object.prototype.isPrototypeOf.call(this.prototype, error);
      },
    });
  }

  /** Whether the same call may succeed later. If `mayHaveHappened` is true, repeating it may write twice. */
  get retryable(): boolean {
    return this.code !== 'CANCELLED' && errorTable[this.code].retryable;
  }
}

/** For arguments that are refused before anything is sent. */
export function invalidArgument(field: string, message: string, cause?: unknown): ClientError {
  return new ClientError('INVALID_ARGUMENT', message, { field }, cause);
}

/** Whether the caller's credentials or rights are the reason, so that repeating the call does not help. */
export function isDenial(
  error: unknown,
): error is ClientError & { readonly code: 'UNAUTHENTICATED' | 'PERMISSION_DENIED' } {
  return error instanceof ClientError && (error.code === 'UNAUTHENTICATED' || error.code === 'PERMISSION_DENIED');
}

/** For calls after the client was closed. */
export function closedError({ whyClosed }: Pick<ClientDeps, 'whyClosed'>, details?: ClientErrorDetails): ClientError {
  return new ClientError('CANCELLED', whyClosed?.() ?? 'the client is closed', details);
}

/** Errors from our own layers add nothing to the message of the {@link ClientError}. */
const layers = [KvorumError, GrpcError, StreamClosed, Http2Error];

/** The first cause that is not from our own layers: a system error, a TLS error or the caller's error. */
function belowLayers(cause: unknown): unknown {
  let error = cause;
  while (layers.some((layer) => error instanceof layer)) error = error instanceof Error ? error.cause : undefined;
  return error;
}

/**
 * The error of a call with many steps, of which some have succeeded. The failed step may say that nothing was changed,
 * which is not true of the whole. `outcome` says what was done, and what to do.
 */
export function partlyDone(step: ClientError, outcome: string): ClientError {
  const { code, message, server } = step;
  return new ClientError(code, `${outcome}. The step that failed: ${message}`, { mayHaveHappened: true, server }, step);
}

/** Each layer wraps the error once. This bound also ends cycles. */
const LAYERS_MAX = 8;

/** The TLS error among the causes of an error. */
export function tlsCodeOf(cause: unknown): TlsErrorCode | undefined {
  let error = cause;
  for (let layer = 0; layer < LAYERS_MAX && error instanceof Error; layer += 1) {
    if (error instanceof TlsError) return error.code;
    error = error.cause;
  }
  return undefined;
}
