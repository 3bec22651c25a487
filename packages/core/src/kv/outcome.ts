/**
 * The result of a command: plain data, one per command, in the order of the batch. Equal on all replicas.
 */
import type { Quota } from './meta.js';

/** The key was written. `createRevision` and `version` are the new ones. */
export interface PutOutcome {
  readonly kind: 'put';
  readonly revision: number;
  readonly createRevision: number;
  readonly version: number;
}

/** `deleted` keys were deleted. If that is 0, nothing changed and `revision` is the current one. */
export interface DeleteOutcome {
  readonly kind: 'delete';
  readonly revision: number;
  readonly deleted: number;
}

/** The counter has the new value `value`. */
export interface IncrementOutcome {
  readonly kind: 'increment';
  readonly revision: number;
  readonly value: number;
}

/**
 * The key's value is not an integer, or the result would be out of bounds. In the second case `value` is the counter's
 * value, else 0.
 */
export interface IncrementRefusal {
  readonly reason: 'notANumber' | 'outOfBounds';
  readonly value: number;
}

/** Nothing changed. */
export interface IncrementRefusedOutcome extends IncrementRefusal {
  readonly kind: 'incrementRefused';
  readonly revision: number;
}

/** Nothing changed, because an increment of the chosen branch was refused, or a compared value is no number. */
export interface TransactionRefusedOutcome extends IncrementRefusal {
  readonly kind: 'transactionRefused';
  readonly revision: number;
  /** The position of the first such part in `numberPartsIn` of the transaction. */
  readonly part: number;
}

export const STEP_REFUSALS = ['keyMissing', 'compacted', 'futureRevision', 'tooMuchCopied'] as const;

/**
 * Nothing changed, because an operation of the chosen branch can't run: a put needs a key that is missing, the revision
 * of a read is not readable, or puts would keep more values than an entry may copy.
 */
export interface StepRefusedOutcome {
  readonly kind: 'stepRefused';
  readonly revision: number;
  readonly reason: (typeof STEP_REFUSALS)[number];
  /** With `compacted`: the next revision that can be read. Else 0. */
  readonly compactRevision: number;
}

/**
 * `changed`: the key has its new time to live, or none, as of `revision`. `missing`: it does not exist, or had expired.
 * `hasLease`: nothing changed, because a lease ends the key.
 */
export interface ExpireOutcome {
  readonly kind: 'expire';
  readonly result: 'changed' | 'missing' | 'hasLease';
  readonly revision: number;
}

/** This command was not executed, because its entry has copied too many values. It can be sent again. */
export interface EntryFullOutcome {
  readonly kind: 'entryFull';
  readonly revision: number;
}

/**
 * The transaction was executed; `revision` is that of all its writes. `results` has numbers for each operation of the
 * chosen branch; those of a nested transaction follow its own number:
 * - get: which records of `revision` the read sees: the `subEnd` (`RangeOptions`) for a read at `revision`, which works
 * until that revision is compacted
 * - put: the key's version, then its createRevision
 * - delete: number of deleted keys
 * - increment: the new value
 * - claim: number of keys, the `sub` of the first mark, then 1 if the keys are neighbours, else 0
 * - transaction: 1 if its comparisons held, else 0
 */
export interface TransactionOutcome {
  readonly kind: 'transaction';
  readonly revision: number;
  /** Whether all comparisons held. */
  readonly succeeded: boolean;
  readonly results: readonly number[];
}

/** The lease doesn't exist or has expired. Nothing changed. */
export interface LeaseNotFoundOutcome {
  readonly kind: 'leaseNotFound';
  readonly revision: number;
}

/** The lease was granted or renewed, and lives for `ttlMs` from this command on. */
export interface LeaseOutcome {
  readonly kind: 'lease';
  readonly revision: number;
  readonly lease: bigint;
  readonly ttlMs: number;
}

/** The lease has ended, and `deleted` keys were deleted with it. */
export interface LeaseRevokedOutcome {
  readonly kind: 'leaseRevoked';
  readonly revision: number;
  readonly deleted: number;
}

/** No lease was granted: the id is in use, or there are too many leases. */
export interface LeaseRefusedOutcome {
  readonly kind: 'leaseRefused';
  readonly reason: 'leaseExists' | 'tooManyLeases';
  readonly revision: number;
}

/**
 * Nothing changed. The `lease` or `session` belongs to another user; or the lease has `keys` outside of the ranges of
 * its revocation.
 */
export interface DeniedOutcome {
  readonly kind: 'denied';
  readonly what: 'lease' | 'session' | 'keys';
  /** The id in the command. */
  readonly caller: number;
  readonly revision: number;
}

/** Nothing changed, because the write does not fit. */
export interface OverQuotaOutcome {
  readonly kind: 'overQuota';
  readonly revision: number;
  readonly quota: Quota;
}

/** Revisions below `compactRevision` can no longer be read. */
export interface CompactOutcome {
  readonly kind: 'compact';
  readonly revision: number;
  readonly compactRevision: number;
}

/** Replicas compare their state as of this entry. Nothing changed. */
export interface CompareOutcome {
  readonly kind: 'compare';
  readonly revision: number;
}

/** The shard has this `featureLevel`, which may be the one it had before. */
export interface FeatureLevelOutcome {
  readonly kind: 'featureLevel';
  readonly revision: number;
  readonly featureLevel: number;
}

/** The shard's history has this id, which may be the one it had before. */
export interface HistoryIdOutcome {
  readonly kind: 'historyId';
  readonly revision: number;
  readonly historyId: number;
}

/** Key time was advanced. */
export interface KeyTimeOutcome {
  readonly kind: 'keyTime';
  readonly revision: number;
}

/** The shard is sealed, by this command or an earlier one. Nothing else changed. */
export interface SealedOutcome {
  readonly kind: 'sealed';
  /** Its children have its keys. */
  readonly isSplit?: true;
  readonly revision: number;
}

/** A session was opened. Its id is never used again. */
export interface SessionOpenedOutcome {
  readonly kind: 'sessionOpened';
  readonly revision: number;
  readonly session: number;
}

/** The session exists, and counts as used. */
export interface SessionKeptOutcome {
  readonly kind: 'sessionKept';
  readonly revision: number;
}

/** `sessions` sessions have ended: by a close (0 when it had already ended) or because they were idle. */
export interface SessionsEndedOutcome {
  readonly kind: 'sessionsEnded';
  readonly revision: number;
  readonly sessions: number;
}

/** Why a session or a write in a session was refused. */
export type SessionRefusal =
  /** The session has expired, was closed, or never existed. */
  | 'sessionExpired'
  /** The client has acknowledged this write's outcome before, so it is no longer stored. */
  | 'sequenceAcknowledged'
  /** The write's sequence is too far ahead of the oldest unacknowledged one. */
  | 'sequenceBeyondWindow'
  /** A write that this one follows has not ended. */
  | 'earlierWriteMissing'
  /** The limit of open sessions is reached. */
  | 'tooManySessions';

/** Nothing changed, and this command was not executed. An earlier copy of it may have been. */
export interface SessionRefusedOutcome {
  readonly kind: 'sessionRefused';
  readonly reason: SessionRefusal;
  readonly revision: number;
}

/** A condition did not hold; nothing changed. `modRevision` is the key's current one, 0 when it doesn't exist. */
export interface ConditionFailedOutcome {
  readonly kind: 'conditionFailed';
  readonly revision: number;
  readonly modRevision: number;
}

/** The command was refused for another reason; nothing changed. */
export interface FailedOutcome {
  readonly kind: 'failed';
  readonly reason: 'compacted' | 'futureRevision';
  readonly revision: number;
  readonly compactRevision: number;
}

/** The outcomes that a session stores, to answer repeated writes. */
export type WriteOutcome =
  | PutOutcome
  | DeleteOutcome
  | ConditionFailedOutcome
  | IncrementOutcome
  | IncrementRefusedOutcome
  | ExpireOutcome
  | TransactionOutcome
  | TransactionRefusedOutcome
  | StepRefusedOutcome
  | LeaseNotFoundOutcome
  | DeniedOutcome
  | OverQuotaOutcome;

/** `revision` is the shard's revision right after the command, or for a repeated write, after its first execution. */
export type Outcome =
  | WriteOutcome
  | EntryFullOutcome
  | CompactOutcome
  | CompareOutcome
  | FeatureLevelOutcome
  | HistoryIdOutcome
  | KeyTimeOutcome
  | SealedOutcome
  | LeaseOutcome
  | LeaseRevokedOutcome
  | LeaseRefusedOutcome
  | SessionOpenedOutcome
  | SessionKeptOutcome
  | SessionsEndedOutcome
  | SessionRefusedOutcome
  | FailedOutcome;

/** `more`: call `applyMore` until the entry is done. Until then nothing of the current command is visible. */
export type ApplyResult =
  { readonly status: 'done'; readonly outcomes: readonly Outcome[] } | { readonly status: 'more' };
