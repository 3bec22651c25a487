/**
 * Converts public errors to gRPC statuses and back. The status code comes from the table of errors. Everything else is
 * in `grpc-status-details-bin`: a `google.rpc.Status` with one `kvorum.v1.ErrorDetail`.
 */
import type { Init } from './wire/message.js';
import { type ErrorCode, errorTable, KvorumError } from './errors.js';
import { decodeStatus, encodeStatus } from './google/rpc/status.js';
import { decodeErrorDetail, type ErrorDetail, encodeErrorDetail } from './kvorum/v1/error.js';
import { ProtoError } from './wire/proto-error.js';

/** The gRPC form of an error. */
export interface GrpcStatus {
  /** The gRPC status code; never 0. */
  readonly code: (typeof errorTable)[ErrorCode]['grpc'];
  readonly message: string;
  /** The value of `grpc-status-details-bin`. */
  readonly details: Uint8Array;
}

const DETAIL_TYPE = 'type.googleapis.com/kvorum.v1.ErrorDetail';
const GRPC_UNAVAILABLE = 14;
const GRPC_DEADLINE_EXCEEDED = 4;
/** How to interpret a status without our details. Nothing rules out that a write happened, so assume it may have. */
const foreignCodes: Readonly<Record<number, ErrorCode>> = {
  3: 'INVALID_ARGUMENT',
  4: 'TIMEOUT',
  5: 'KEY_NOT_FOUND',
  8: 'TOO_MANY_REQUESTS',
  9: 'CONDITION_FAILED',
  12: 'ROUTE_NOT_FOUND',
  14: 'UNAVAILABLE',
  15: 'CORRUPT',
};

/** Converts an error. If it matters whether a write happened, the message ends with `(not_sent)` or `(unknown)`. */
export function grpcStatus(error: KvorumError, code: GrpcStatus['code'] = errorTable[error.code].grpc): GrpcStatus {
  const message = `${error.message}${outcomeSuffix(code, error)}`;
  const value = encodeErrorDetail(errorDetail(error));
  return { code, message, details: encodeStatus({ code, message, details: [{ typeUrl: DETAIL_TYPE, value }] }) };
}

/** The details of an error, also for results in a batch. */
export function errorDetail(error: KvorumError): Init<ErrorDetail> {
  const { field, allowed, mayHaveHappened, currentRevision, compactRevision, leader } = error.details;
  return {
    code: error.code,
    retryable: error.retryable,
    mayHaveHappened,
    field,
    allowed,
    revision: currentRevision,
    compactRevision,
    leader,
  };
}

/** Converts a status from any server. Only kvorum servers include error details. */
export function errorFromGrpc(code: number, message: string, details?: Uint8Array): KvorumError {
  const detail = details === undefined ? undefined : detailIn(details);
  if (detail !== undefined) return errorFromDetail(detail, message);
  return new KvorumError(foreignCodes[code] ?? 'INTERNAL', message, { mayHaveHappened: true });
}

/**
 * Converts the details of an error.
 * @param message the message of the status
 */
export function errorFromDetail(detail: ErrorDetail, message: string): KvorumError {
  const { code, field, allowed, mayHaveHappened, revision, compactRevision, leader } = detail;
  const known = isErrorCode(code) ? code : 'INTERNAL';
  const hasRevision = revision > 0 || known === 'CONDITION_FAILED';
  return new KvorumError(known, message.replace(/ \((?:not_sent|unknown)\)$/, ''), {
    mayHaveHappened,
    ...(field === '' ? {} : { field }),
    ...(allowed === '' ? {} : { allowed }),
    ...(hasRevision ? { currentRevision: revision } : {}),
    ...(compactRevision === 0 ? {} : { compactRevision }),
    ...(leader === '' ? {} : { leader }),
  });
}

function outcomeSuffix(code: number, { details }: KvorumError): string {
  if (code !== GRPC_UNAVAILABLE && code !== GRPC_DEADLINE_EXCEEDED) return '';
  return details.mayHaveHappened === true ? ' (unknown)' : ' (not_sent)';
}

function detailIn(details: Uint8Array): ErrorDetail | undefined {
  try {
    const any = decodeStatus(details).details.find(({ typeUrl }) => typeUrl === DETAIL_TYPE);
    return any === undefined ? undefined : decodeErrorDetail(any.value);
  } catch (error) {
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}

function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(errorTable, code);
}
