/** Decides whether a failed call is retried, where, and with how much time. */
import { type ErrorRow, errorTable, KvorumError } from '@kvorum/protocol';
import { type AttemptLimit, doubledLimit } from '../base/attempt-times.js';
import { isNumbered, Lane, type LaneIndex } from '../servers/endpoint.js';
import { type Failure, isTooSlow, isValueLost } from '../servers/failure.js';
import { type Operation, STALE_ANSWERS_MAX } from './operation.js';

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
 * Reads are retried unless the request itself is wrong. So are writes that have a session, because the servers
 * recognize repeated writes. A write without a session is only retried if it was certainly not carried out.
 */
export function decideRetry(call: RetryCase, { error, isAnswer, isNotDone }: Failure): RetryDecision {
  if (error.code === 'SESSION_EXPIRED' && call.isOnce) {
    // The result of any earlier attempt was lost with the session. This attempt did nothing.
    return call.isMaybeDone ? 'fail' : 'newSession';
  }
  if (!isPassing(error.code, isAnswer) || isValueLost(error) || error.details.field === 'cursor') return 'fail';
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

/**
 * Handles a server whose data is too stale: tries another follower, then the leader, and finally a linearizable read.
 * Returns false when all of these have been tried.
 */
export function nextForStale(operation: Operation): boolean {
  operation.staleAnswers += 1;
  if (operation.staleAnswers > 1) operation.lane = operation.kind === 'list' ? Lane.leaderList : Lane.leaderRead;
  return operation.staleAnswers <= STALE_ANSWERS_MAX;
}

/**
 * The limit of an attempt. A write that can't be retried has no limit, and gets all the time. A lease keep-alive begins
 * with a third of its time, so that it can leave a silent server. Each attempt of a count gets more time, because a
 * count at an old revision takes long after many changes.
 */
export function limitOfAttempt(
  options: AttemptLimit & { readonly session: boolean },
  lane: LaneIndex,
  first: Operation | undefined,
  shortAttempts: number,
): number | undefined {
  if (isNumbered(lane) && !options.session) return undefined;
  if (first?.kind === 'list' && first.list.count !== undefined && options.extendsAttempts !== true)
    return options.attemptTimeoutMs * first.attempts;
  if (lane !== Lane.lease) return doubledLimit(options, shortAttempts);
  const attemptTimeoutMs = Math.min(options.attemptTimeoutMs, Math.ceil((first?.timeoutMs ?? 0) / 3));
  return doubledLimit({ ...options, attemptTimeoutMs }, shortAttempts);
}

/** The failure of a page or a count. The message of a timeout says that the node was silent. */
export function listFailure(failure: Failure): Failure {
  if (failure.error.code !== 'TIMEOUT' || isTooSlow(failure)) return failure;
  return { ...failure, error: new KvorumError('TIMEOUT', 'this node did not answer in time') };
}
