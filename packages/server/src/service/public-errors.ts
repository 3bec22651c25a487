/** Turns results of shards into the public errors of `@kvorum/protocol`. The only place that does so. */
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import type { Quota } from '@kvorum/core/kv/meta.js';
import { CompactedError, type CorruptError, FutureRevisionError, KvError } from '@kvorum/core/kv/errors.js';
import { ENTRY_COPY_BYTES_MAX } from '@kvorum/core/kv/execution.js';
import type {
  DeniedOutcome,
  IncrementRefusal,
  Outcome,
  SessionRefusal,
  StepRefusedOutcome,
} from '@kvorum/core/kv/outcome.js';
import type { NumberPart } from '@kvorum/core/kv/transaction.js';
import { NO_OWNER } from '@kvorum/core/kv/owners.js';
import { SESSION_WINDOW, SESSIONS_MAX } from '@kvorum/core/kv/session-codec.js';
import { type ErrorCode, type ErrorDetails, isKeyspaceName, keyspaceNamesAllowed, KvorumError } from '@kvorum/protocol';
import type { Failure, FailureReason } from '../shard/outcome.js';
import { withReason } from './refused.js';

/** Longer keys are cut in messages. */
const KEY_SHOWN_BYTES_MAX = 100;

interface FailureRow {
  readonly code: ErrorCode;
  readonly problem: string;
  /** Follows after a semicolon. Clients remove advice to retry by its first words, so keep them. */
  readonly advice?: string;
  /** Instead of `advice`: where to send the request. */
  readonly elsewhere?: string;
}

const failureTable: Record<FailureReason, FailureRow> = {
  noLeader: {
    code: 'UNAVAILABLE',
    problem: 'no leader was found within the request timeout',
    advice: 'to see the reason: kvorum health',
  },
  overloaded: { code: 'TOO_MANY_REQUESTS', problem: 'too many requests are waiting', advice: 'try again in a moment' },
  noSpace: {
    code: 'NO_SPACE',
    problem:
      'writes are refused, because the disk or memory of a node is almost full. Free some space; deletes and compaction still work. To allow more keys, give the node more memory, or raise memoryBytes',
  },
  paused: {
    code: 'UNAVAILABLE',
    problem: 'this node has paused its copy of the data, because its disk or memory is almost full',
    elsewhere: 'another node',
  },
  stopping: { code: 'STOPPED', problem: 'the node is stopping', elsewhere: 'another node' },
  superseded: {
    code: 'UNAVAILABLE',
    problem: 'the leader changed, so the request was not executed',
    advice: 'try again',
  },
  timeout: {
    code: 'TIMEOUT',
    problem: 'no quorum answered within the request timeout',
    advice: 'to see the reason: kvorum health',
  },
  disconnected: {
    code: 'UNAVAILABLE',
    problem: 'the connection to the leader was lost before the answer came; a write may or may not have happened',
  },
  snapshotInstalled: {
    code: 'UNAVAILABLE',
    problem: 'this node fell behind and does not know the result; a write may or may not have happened',
  },
  catchingUp: {
    code: 'UNAVAILABLE',
    problem: 'this node is still copying its data from another node',
    elsewhere: 'a different node',
  },
  notMember: { code: 'UNAVAILABLE', problem: 'this node has no copy of the data', elsewhere: 'another node' },
  sealed: { code: 'KEYSPACE_NOT_FOUND', problem: 'the keyspace was dropped' },
  split: { code: 'UNAVAILABLE', problem: 'the shard has just been split' },
  failed: {
    code: 'STOPPED',
    problem: 'this node has stopped after an error (see its log)',
    elsewhere: 'another node',
  },
  corrupt: { code: 'CORRUPT', problem: "this node's data is corrupt", elsewhere: 'another node' },
};

/** For each error of {@link failureError}, its message without the advice. */
const problems = new WeakMap<KvorumError, string>();

/** These end thousands of requests at once. They share their errors, because a stack costs more than a request. */
const reasonsOfLoad: ReadonlySet<FailureReason> = new Set(['timeout', 'noLeader', 'overloaded']);
const sharedErrors = new Map<string, KvorumError>();

/** The problem alone, for a message that quotes it and gives its own advice. */
export function withoutAdvice(error: KvorumError): string {
  return problems.get(error) ?? error.message;
}

/**
 * A failed command or read. `mayHaveHappened` is set for writes only. `fullDisks` names the disks behind a `noSpace`,
 * if known.
 */
export function failureError(failure: Failure, isWrite: boolean, fullDisks?: string): KvorumError {
  if (!reasonsOfLoad.has(failure.reason)) return newFailureError(failure, isWrite, fullDisks);
  const name = `${failure.reason} ${isWrite ? failure.mayHaveHappened : 'read'}`;
  const error = sharedErrors.get(name) ?? newFailureError(failure, isWrite, undefined);
  sharedErrors.set(name, error);
  return error;
}

function newFailureError(failure: Failure, isWrite: boolean, fullDisks: string | undefined): KvorumError {
  const { code, problem, advice, elsewhere } = failureTable[failure.reason];
  const details = isWrite ? { mayHaveHappened: failure.mayHaveHappened } : {};
  if (fullDisks !== undefined) {
    const message = `writes are refused, because ${fullDisks}. Free some space; deletes and compaction still work`;
    return new KvorumError(code, message, details);
  }
  const send =
    details.mayHaveHappened === true ? 'the write may have happened, so check before you send it' : 'send the request';
  const next = elsewhere === undefined ? advice : `${send} to ${elsewhere}`;
  const error = new KvorumError(code, next === undefined ? problem : `${problem}; ${next}`, details);
  problems.set(error, problem);
  return withReason(error, failure.reason);
}

/**
 * The node's data may be older than a read allows; `stalenessMs` is its known age. The error has a field, so that
 * clients can tell it from an unhealthy node: another node may have newer data.
 */
export function staleError(stalenessMs: number | undefined, maxStalenessMs: number): KvorumError {
  const message =
    stalenessMs === undefined
      ? `${AGE_UNKNOWN} ${maxStalenessMs} ms old: ask another node, or use a serializable read, which accepts any age`
      : `the data on this node is up to ${Math.ceil(stalenessMs)} ms old, but the maximum staleness of the request is ${maxStalenessMs} ms: ask another node, or raise the maximum`;
  return new KvorumError('UNAVAILABLE', message, { field: 'maxStalenessMs' });
}

const AGE_UNKNOWN = 'this node cannot confirm that its data is at most';

/** Also for the error of another node. */
export function isAgeUnknown(error: unknown): boolean {
  return error instanceof KvorumError && error.message.startsWith(AGE_UNKNOWN);
}

/** A write that has certainly not happened. */
export function notWritten(code: ErrorCode, message: string, details: ErrorDetails = {}): KvorumError {
  return new KvorumError(code, message, { ...details, mayHaveHappened: false });
}

/** A failed condition on a key with this modRevision, 0 if it does not exist. */
export function conditionFailed(modRevision: number): KvorumError {
  const state = modRevision === 0 ? 'the key does not exist' : `the key was last changed at revision ${modRevision}`;
  return notWritten('CONDITION_FAILED', `${state}, so the condition failed; nothing was written`, {
    currentRevision: modRevision,
  });
}

/**
 * Any outcome other than success.
 * @param write the kind of write, if it can have a session: a reused sequence gets the outcome of the earlier write
 */
export function outcomeError(outcome: Outcome, write?: string): KvorumError {
  switch (outcome.kind) {
    case 'conditionFailed':
      return conditionFailed(outcome.modRevision);
    case 'failed':
      return outcome.reason === 'compacted'
        ? notWritten(
            'COMPACTED',
            `this revision was deleted by compaction; the oldest revision that can be read is ${outcome.compactRevision}`,
            { field: 'revision', compactRevision: outcome.compactRevision },
          )
        : notWritten(
            'FUTURE_REVISION',
            `this revision does not exist yet; the newest revision is ${outcome.revision}`,
            { field: 'revision', currentRevision: outcome.revision },
          );
    case 'stepRefused':
      return stepError(outcome);
    case 'sessionRefused':
      return sessionError(outcome.reason);
    case 'denied':
      return deniedError(outcome.what, outcome.caller);
    case 'leaseNotFound':
      return leaseNotFound();
    case 'leaseRefused':
      return outcome.reason === 'leaseExists'
        ? notWritten('LEASE_EXISTS', 'a lease with this id exists already')
        : notWritten(
            'TOO_MANY_LEASES',
            'the cluster has reached its limit of leases: revoke unused ones (kvorum lease list)',
          );
    case 'incrementRefused':
      return outcome.reason === 'notANumber'
        ? notWritten('NOT_A_NUMBER', 'the value of the key is not a decimal integer')
        : notWritten(
            'OUT_OF_BOUNDS',
            `the result would be outside the given min and max, so the value stays ${outcome.value}`,
          );
    default:
      if (write !== undefined)
        return sequenceReused(outcome.kind === 'transactionRefused' ? 'transaction' : outcome.kind, write);
      return new KvorumError('INTERNAL', `bug in kvorum, please report it: unexpected outcome ${outcome.kind}`);
  }
}

/**
 * An increment, or a comparison of numbers, has stopped its transaction.
 * @param part undefined if the outcome is that of another transaction, which had the same sequence
 */
export function transactionRefused({ reason, value }: IncrementRefusal, part: NumberPart | undefined): KvorumError {
  if (part === undefined) return sequenceReused('different transaction', 'transaction');
  const name = shownKey(part.key);
  const end = 'nothing of the transaction was written';
  if ('target' in part) {
    const key = part.rangeEnd === undefined ? `key ${name}` : `a key in the range from ${name}`;
    const advice = 'To compare bytes, give the operand as bytes (in JSON: valueBase64)';
    return notWritten('NOT_A_NUMBER', `the value of ${key} is not a decimal number; ${end}. ${advice}`);
  }
  return reason === 'notANumber'
    ? notWritten('NOT_A_NUMBER', `the value of key ${name} is not a decimal integer; ${end}`)
    : notWritten(
        'OUT_OF_BOUNDS',
        `the result for key ${name} would be outside the given min and max, so its value stays ${value}; ${end}`,
      );
}

/** The error for a transaction whose reads have failed with `error`. A bug's error is returned as it is. */
export function readsFailed(revision: number, error: unknown): unknown {
  if (!(error instanceof KvorumError)) return error;
  const message = `the transaction was committed at revision ${revision}, but its reads failed: ${withoutAdvice(error)}. Do not send it again; read the keys separately`;
  return new KvorumError(error.code, message, { ...error.details, mayHaveHappened: true }, error);
}

function stepError({ reason, revision, compactRevision }: StepRefusedOutcome): KvorumError {
  if (reason === 'keyMissing')
    return notWritten('KEY_NOT_FOUND', 'a put needs its key to exist, but it does not; nothing was written');
  if (reason !== 'tooMuchCopied') return outcomeError({ kind: 'failed', reason, revision, compactRevision });
  const message = `the values that this and simultaneous puts keep exceed ${ENTRY_COPY_BYTES_MAX} bytes: try again, with fewer keys in one transaction`;
  return notWritten('TOO_MANY_REQUESTS', message);
}

/** A write does not fit into the `quota` of its shard. */
export function overQuota(keyspace: string, { maxBytes, whenFull }: Quota, isOneOfSeveral: boolean): KvorumError {
  const limit = `${isOneOfSeveral ? "this shard's part of its quota" : 'its quota'} is ${showQuantity(maxBytes, 'bytes')}`;
  const kept = whenFull === 'refuse' ? '' : ', and it evicts only keys with a ttl';
  const advice = `Delete keys, or raise the quota: kvorum keyspace alter ${keyspace} --max-bytes SIZE`;
  return notWritten('NO_SPACE', `the keyspace ${keyspace} has no room for this write: ${limit}${kept}. ${advice}`);
}

/** A key in quotes, for a message. */
export function shownKey(key: Uint8Array, before = ''): string {
  const shown = before + new TextDecoder().decode(key.subarray(0, KEY_SHOWN_BYTES_MAX));
  return JSON.stringify(key.length > KEY_SHOWN_BYTES_MAX ? `${shown}…` : shown);
}

/** The cluster's feature level is too low for a write. */
export function tooOldNodes(): KvorumError {
  const message =
    'this request works only after every node has reported a version of kvorum that supports it: upgrade older nodes, and start those that are down';
  return notWritten('UNAVAILABLE', message);
}

/** A read of a batch has no room in the answer. The field tells clients that the node is not overloaded. */
export function answerFull(): KvorumError {
  const message = 'the answer of the batch is full: send this read again, alone or in a smaller batch';
  return new KvorumError('TOO_MANY_REQUESTS', message, { field: 'operations' });
}

/** The same for the reads of a transaction, which has happened. */
export const txnAnswerFull = new KvorumError(
  'TOO_MANY_REQUESTS',
  'the transaction was committed, but the answer of the batch is full: to get its result, send it again alone, with the same session and sequence',
  { field: 'operations', mayHaveHappened: true },
);

export function isAnswerFull(error: unknown): boolean {
  return error instanceof KvorumError && error.code === 'TOO_MANY_REQUESTS' && error.details.field === 'operations';
}

export function keyspaceNotFound(keyspace: string, isWrite: boolean): KvorumError {
  const details = isWrite ? { field: 'keyspace', mayHaveHappened: false } : { field: 'keyspace' };
  let advice = `to create it: kvorum keyspace create ${keyspace}`;
  if (keyspace === 'system') advice = 'that name is reserved. To see the keyspaces: kvorum keyspace list';
  else if (!isKeyspaceName(keyspace)) advice = `allowed as a name: ${keyspaceNamesAllowed}`;
  const message = `unknown keyspace ${JSON.stringify(keyspace.slice(0, 64))}; ${advice}`;
  return new KvorumError('KEYSPACE_NOT_FOUND', message, details);
}

export function leaseNotFound(): KvorumError {
  return notWritten('LEASE_NOT_FOUND', 'no such lease; it may have expired');
}

/**
 * A lease or session that the caller may not use. It names neither the owner nor a key. A client without credentials
 * signs in after this, and one with a foreign session opens its own.
 * @param needed the right that the caller lacks on the `keys` of the lease
 */
export function deniedError(what: DeniedOutcome['what'], caller: number, needed = 'write'): KvorumError {
  const problem =
    what === 'keys' ? `the lease has keys that you may not ${needed}` : `the ${what} belongs to another user`;
  if (caller === NO_OWNER) return notWritten('UNAUTHENTICATED', `${problem}; sign in, or send a token`);
  if (what === 'session') return notWritten('SESSION_EXPIRED', `${problem}; open a new one`);
  const advice =
    what === 'keys' ? 'root can list them with: kvorum lease show ID' : 'only its owner and root may use it';
  return notWritten('PERMISSION_DENIED', `${problem}; ${advice}`);
}

/** The session used this sequence before, for another kind of write, so the saved result does not fit. */
function sequenceReused(first: string, kind: string): KvorumError {
  const message = `the ${kind} was not executed: its sequence number was already used in this session, for a ${first}. Give each write a new number`;
  return notWritten('SEQUENCE_REFUSED', message, { field: 'sequence', allowed: 'a new sequence for each write' });
}

/** Made once, because one lost write refuses all that follow it. */
const earlierWriteMissing = notWritten(
  'SEQUENCE_REFUSED',
  'the write was not executed: an earlier write that it follows has no result yet. Send that one, and then this one again',
  { field: 'after' },
);

/** A refused session, or a refused write in one. This request was not executed; an earlier copy of it may have been. */
function sessionError(reason: SessionRefusal): KvorumError {
  switch (reason) {
    case 'sessionExpired':
      return notWritten(
        'SESSION_EXPIRED',
        'the session, which makes retries of writes safe, has expired or was closed. Open a new one; if this write is a retry, first read the key to see whether it happened',
      );
    case 'tooManySessions':
      return notWritten(
        'TOO_MANY_SESSIONS',
        `the cluster has ${SESSIONS_MAX} client sessions, which is the limit: use one client for many requests, and close clients that are not needed`,
      );
    case 'sequenceAcknowledged':
      return notWritten(
        'SEQUENCE_REFUSED',
        'the write was not executed: its sequence number belongs to an earlier, finished write of this session. Give each write a higher number',
        { field: 'sequence', allowed: 'a new sequence for each write' },
      );
    case 'earlierWriteMissing':
      return earlierWriteMissing;
    case 'sequenceBeyondWindow':
      return notWritten(
        'SEQUENCE_REFUSED',
        `too many writes in flight in this session (limit: ${SESSION_WINDOW}): wait for their answers, then set firstUnacknowledged to the oldest write that has no answer`,
        { field: 'sequence', allowed: `less than ${SESSION_WINDOW} above firstUnacknowledged` },
      );
  }
}

/** An error from a read of the state machine; unknown errors are returned unchanged. */
export function readError(error: unknown): unknown {
  if (error instanceof CompactedError) {
    return new KvorumError(
      'COMPACTED',
      error.message,
      { field: 'revision', compactRevision: error.compactRevision },
      error,
    );
  }
  if (error instanceof FutureRevisionError) {
    return new KvorumError(
      'FUTURE_REVISION',
      error.message,
      { field: 'revision', currentRevision: error.currentRevision },
      error,
    );
  }
  if (error instanceof KvError) return new KvorumError('CORRUPT', error.message, {}, error);
  return error;
}

/** @param isKept the replica goes on with the damage. The field then keeps the router from asking it again. */
export function damageError(error: CorruptError, isKept: boolean): KvorumError {
  if (!isKept) return new KvorumError('CORRUPT', error.message, {}, error);
  const message = `${error.message}; write its key again or delete it, and see kvorum health`;
  return new KvorumError('CORRUPT', message, { field: 'value', mayHaveHappened: false }, error);
}

/** For a value that is damaged in every replica. `allowed` tells clients that a retry does not help. */
export function lostValueError({ message, details, cause }: KvorumError): KvorumError {
  const allowed = 'a new value, or a delete';
  return new KvorumError('CORRUPT', `no node has an intact copy: ${message}`, { ...details, allowed }, cause);
}
