/** Failures of one replica or of the way to it, after which another replica may help. Clients never see them. */
import { withoutStack } from '@kvorum/client/internal/base/without-stack.js';
import { type ErrorCode, KvorumError } from '@kvorum/protocol';
import { callerHasLeft } from '../service/answer-room.js';
import type { Operation } from '../service/operation.js';
import { withoutAdvice } from '../service/public-errors.js';
import { reasonOf } from '../service/refused.js';

export type AnyOperation = Operation<unknown, unknown>;

/**
 * - `wrongShard`: the node has no replica that can serve the request now.
 * - `sealed`: the shard has ended.
 * - `busy`: the node has no room for the answer at the moment.
 * - `split`: its two children have its keys. Since peer protocol 6.
 *
 * The order is part of the peer protocol.
 */
export const failureKinds = ['wrongShard', 'unavailable', 'timeout', 'sealed', 'busy', 'split'] as const;

export class ReplicaFailure extends Error {
  override readonly name = 'ReplicaFailure';
  readonly kind: (typeof failureKinds)[number];
  /** False only with proof that the request was not executed, and never will be. */
  readonly mayHaveHappened: boolean;
  /** A hint where to go instead. */
  readonly leader: number | undefined;

  /** Without a stack, because thousands of requests can fail at once. */
  static of(kind: ReplicaFailure['kind'], problem: string, mayHaveHappened: boolean, leader?: number): ReplicaFailure {
    return withoutStack(() => new ReplicaFailure(kind, problem, mayHaveHappened, leader));
  }

  private constructor(kind: ReplicaFailure['kind'], problem: string, mayHaveHappened: boolean, leader?: number) {
    super(problem);
    this.kind = kind;
    this.mayHaveHappened = mayHaveHappened;
    this.leader = leader;
  }
}

/** Streams only read, also the backup. */
export function isWrite({ access, streaming }: AnyOperation): boolean {
  return access !== 'read' && streaming === undefined;
}

/** A write that is sent twice could happen twice. */
export function mayRepeat(operation: AnyOperation, failure: ReplicaFailure): boolean {
  return !isWrite(operation) || !failure.mayHaveHappened;
}

const kindsOfCodes: Partial<Record<ErrorCode, ReplicaFailure['kind']>> = {
  UNAVAILABLE: 'unavailable',
  STOPPED: 'unavailable',
  CORRUPT: 'unavailable',
  TIMEOUT: 'timeout',
  KEYSPACE_NOT_FOUND: 'sealed',
};

/** The error of an operation as a failure of its replica, or unchanged if it is the answer to the request. */
export function failureOf(error: unknown): unknown {
  if (!(error instanceof KvorumError) || error === callerHasLeft) return error;
  const kind = reasonOf(error) === 'split' ? 'split' : kindsOfCodes[error.code];
  // With a field, the error is about the request, such as its maximum staleness.
  if (kind === undefined || (error.details.field !== undefined && kind !== 'sealed')) return error;
  return ReplicaFailure.of(kind, withoutAdvice(error), error.details.mayHaveHappened === true);
}
