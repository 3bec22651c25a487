/** Converts the errors of servers and connections. */
import { errorFromDetail, errorFromGrpc, KvorumError } from '@kvorum/protocol';
import type { ErrorDetail } from '@kvorum/protocol/kvorum/v1/error.js';
import type { ChannelError } from '../base/deps.js';
import { tlsCodeOf } from '../base/errors.js';

/** One failed attempt. */
export interface Failure {
  readonly error: KvorumError;
  /**
   * The server itself sent the error, with our details. Otherwise it came from the connection, or from another program.
   */
  readonly isAnswer: boolean;
  /** This attempt certainly did not and will not carry out the write. */
  readonly isNotDone: boolean;
}

/** `getToken` or `getPassword` gave no secret. It stands for a server's refusal of the call, which has done nothing. */
export class SecretError extends KvorumError {
  constructor(code: 'UNAVAILABLE' | 'UNAUTHENTICATED', message: string, cause?: unknown) {
    super(code, message, { mayHaveHappened: false }, cause);
  }
}

const GRPC_RESOURCE_EXHAUSTED = 8;

/** Errors that another server may not have. All others are caused by the request. */
const serverCodes: ReadonlySet<string> = new Set(['UNAVAILABLE', 'STOPPED', 'TIMEOUT', 'CORRUPT', 'TOO_MANY_REQUESTS']);

/** Converts the rejection of a call. Anything but a {@link ChannelError} or a {@link SecretError} is a bug: INTERNAL. */
export function failureOf(cause: unknown): Failure {
  if (cause instanceof SecretError) return answered(cause);
  if (!isChannelError(cause)) {
    const message = cause instanceof Error ? cause.message : String(cause);
    return { error: new KvorumError('INTERNAL', message, {}, cause), isAnswer: false, isNotDone: false };
  }
  const isNotSent = cause.delivery === 'not_sent';
  if (cause.details === undefined || cause.details.length === 0) {
    const { code, details } = errorFromGrpc(cause.code, cause.message);
    const error = new KvorumError(code, cause.message, { ...details, mayHaveHappened: !isNotSent }, cause);
    return { error, isAnswer: false, isNotDone: isNotSent };
  }
  return answered(errorFromGrpc(cause.code, cause.message, cause.details));
}

/** Converts the error of one operation in a batch. */
export function failureOfResult(code: number, message: string, detail: ErrorDetail | undefined): Failure {
  if (detail === undefined) return { error: errorFromGrpc(code, message), isAnswer: false, isNotDone: false };
  return answered(errorFromDetail(detail, message));
}

/** Replaces "this node" in the message with the server's address, since the application can't tell which it was. */
export function withServer(failure: Failure, server: string): Failure {
  const { code, message, details, cause } = failure.error;
  if (!message.includes('this node')) return failure;
  return { ...failure, error: new KvorumError(code, message.replaceAll('this node', server), details, cause) };
}

/**
 * Which of two failures to report: the later one. But an answer from a server beats a connection error, and a TLS error
 * beats a timeout.
 */
export function moreInformative(before: Failure | undefined, later: Failure): Failure {
  return before !== undefined && weightOf(before) > weightOf(later) ? before : later;
}

function weightOf({ error, isAnswer }: Failure): number {
  if (isAnswer) return 2;
  return tlsCodeOf(error) === undefined ? 0 : 1;
}

/**
 * The server is healthy, but its data is older than the read allows. Another server may be newer, the leader most
 * likely.
 */
export function isTooStale({ error, isAnswer }: Failure): boolean {
  return isAnswer && error.code === 'UNAVAILABLE' && error.details.field === 'max_staleness_ms';
}

/** The server works, but has not finished in the time that it was given. */
export function isTooSlow({ error, isAnswer }: Failure): boolean {
  return error.code === 'TIMEOUT' && (isAnswer || (isChannelError(error.cause) && error.cause.delivery === 'answered'));
}

export function isOfServer({ error }: Failure): boolean {
  return serverCodes.has(error.code) && !isValueLost(error);
}

/** The server has asked all replicas for a value, and it is damaged in each. */
export function isValueLost({ code, details }: KvorumError): boolean {
  return code === 'CORRUPT' && details.field === 'value' && details.allowed !== undefined;
}

/** The server says that the keyspace of the request is gone, or has another history. */
export function endsHistory({ error, isAnswer }: Failure): boolean {
  return isAnswer && (error.code === 'KEYSPACE_NOT_FOUND' || error.code === 'HISTORY_CHANGED');
}

/** The server wants credentials, or does not accept those that it got. */
export function isUnauthenticated({ error, isAnswer }: Failure): boolean {
  return isAnswer && error.code === 'UNAUTHENTICATED';
}

/** The server is healthy, but the answer of the batch had no room for this read, or for those of this transaction. */
export function isAnswerFull({ error, isAnswer }: Failure): boolean {
  return isAnswer && error.code === 'TOO_MANY_REQUESTS' && error.details.field === 'operations';
}

/** A write that this one follows had not arrived. */
export function isOutOfOrder({ error, isAnswer }: Failure): boolean {
  return isAnswer && error.code === 'SEQUENCE_REFUSED' && error.details.field === 'after';
}

/** The response or the buffered calls exceed a limit of the connection. Smaller batches may succeed. */
export function isTooLarge(cause: unknown): boolean {
  return isChannelError(cause) && cause.code === GRPC_RESOURCE_EXHAUSTED && cause.delivery === 'unknown';
}

function answered(error: KvorumError): Failure {
  return { error, isAnswer: true, isNotDone: error.details.mayHaveHappened !== true };
}

function isChannelError(cause: unknown): cause is ChannelError {
  return (
    cause instanceof Error &&
    'code' in cause &&
    typeof cause.code === 'number' &&
    'delivery' in cause &&
    typeof cause.delivery === 'string'
  );
}
