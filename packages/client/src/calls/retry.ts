/** Decides whether a failed call is retried. */
import { type ErrorRow, errorTable } from '@kvorum/protocol';
import { type Failure, isValueLost } from '../servers/failure.js';

/** What the decision depends on. */
export interface RetryCase {
  readonly isWrite: boolean;
  /** Retrying the call is safe, because it has a sequence number or is idempotent. */
  readonly isOnce: boolean;
  /** An earlier attempt may have been carried out. */
  readonly isMaybeDone: boolean;
}

/**
 * `again`: retry after a delay, on the best server then; `elsewhere`: the same, but the first time without a delay;
 * `newSession`: retry with a new session; `fail`: reject the call.
 */
export type RetryDecision = 'again' | 'elsewhere' | 'newSession' | 'fail';

/**
 * Errors from servers after which a retry may succeed, perhaps on another server. If the whole cluster has another
 * history, the call is ended when the resolver finds that out.
 */
const passing: ReadonlySet<string> = new Set([
  'UNAVAILABLE',
  'STOPPED',
  'TIMEOUT',
  'TOO_MANY_REQUESTS',
  'CORRUPT',
  'HISTORY_CHANGED',
]);
/** Statuses that mean the request is invalid when they come without our error detail, as from a proxy. */
const foreignAndFinal: ReadonlySet<string> = new Set([
  'INVALID_ARGUMENT',
  'ROUTE_NOT_FOUND',
  'KEY_NOT_FOUND',
  'CONDITION_FAILED',
]);

/**
 * Reads are retried unless the request itself is wrong. Writes are, too, if they have a session, because the servers
 * recognize repeated ones. Without one, only those that were certainly not carried out.
 */
export function decideRetry(call: RetryCase, { error, isAnswer, isNotDone }: Failure): RetryDecision {
  if (error.code === 'SESSION_EXPIRED' && call.isOnce) {
    // The result of any earlier attempt was lost with the session. This attempt did nothing.
    return call.isMaybeDone ? 'fail' : 'newSession';
  }
  if (!isPassing(error.code, isAnswer) || isValueLost(error)) return 'fail';
  if (call.isWrite && !call.isOnce && !isNotDone) return 'fail';
  return isNotDone && error.code !== 'TOO_MANY_REQUESTS' ? 'elsewhere' : 'again';
}

/** Whether a failed write may have been carried out. */
export function mayHaveHappened(call: RetryCase, { error, isNotDone }: Failure): boolean {
  const row: ErrorRow = errorTable[error.code];
  if (!call.isWrite || row.isResult === true) return false;
  return call.isMaybeDone || !isNotDone;
}

function isPassing(code: string, isAnswer: boolean): boolean {
  return isAnswer ? passing.has(code) : !foreignAndFinal.has(code);
}
