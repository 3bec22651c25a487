/** The errors that callers get. */
import type { KvorumError } from '@kvorum/protocol';
import type { ClientDeps } from '../base/deps.js';
import { ClientError, closedError } from '../base/errors.js';
import type { Failure } from '../servers/failure.js';
import { isRead, type Operation } from './operation.js';
import { mayHaveHappened, type RetryCase } from './retry.js';

/** The error of a call that failed and is not tried again. */
export function errorOf(call: RetryCase, failure: Failure, server: string | undefined): ClientError {
  const { code, message, details } = failure.error;
  const { currentRevision: revision, compactRevision, field } = details;
  const errorDetails = { mayHaveHappened: mayHaveHappened(call, failure), revision, compactRevision, field, server };
  return new ClientError(code, message, errorDetails, failure.error.cause ?? failure.error);
}

/** The error of a call that timed out. */
export function timeoutError(operation: Operation, last: KvorumError | undefined, dnsProblem?: string): ClientError {
  const { timeoutMs } = operation;
  const isMaybeDone = isInDoubt(operation);
  const what =
    isRead(operation) || isMaybeDone
      ? `no answer within ${timeoutMs} ms${isMaybeDone ? '; the write may or may not have happened' : ''}`
      : `nothing was changed: no attempt succeeded within ${timeoutMs} ms`;
  const lastText = last === undefined ? '' : describeLast(last, isMaybeDone);
  const reason = dnsProblem === undefined ? lastText : `; ${dnsProblem}`;
  return new ClientError('TIMEOUT', `${what}${reason}`, { mayHaveHappened: isMaybeDone }, last);
}

/**
 * The server's message describes one attempt. If another attempt may have succeeded, the message's advice to retry the
 * write is unsafe.
 */
function describeLast({ code, message, cause }: KvorumError, isMaybeDone: boolean): string {
  // An attempt that timed out without an answer adds nothing.
  if (code === 'TIMEOUT' && cause !== undefined) return '';
  if (!isMaybeDone) return `; last error: ${message}`;
  // Nodes of every version send their advice only as part of the message, after a semicolon.
  return `; one attempt failed with: ${message.replace(/; (send the request|try again).*$/, '')}`;
}

/** The error of a call whose signal was aborted, or whose client was closed. */
export function cancelledError(
  operation: Operation,
  signal: AbortSignal | undefined,
  deps: Pick<ClientDeps, 'whyClosed'>,
): ClientError {
  const details = { mayHaveHappened: isInDoubt(operation) };
  if (signal?.aborted !== true) return closedError(deps, details);
  const cause: unknown = signal.reason;
  return new ClientError('CANCELLED', 'the call was cancelled', details, cause);
}

export function isInDoubt(operation: Operation): boolean {
  return !isRead(operation) && (operation.isInFlight || operation.isMaybeDone);
}
