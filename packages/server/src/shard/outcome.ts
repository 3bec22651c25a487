/** How a request to a shard can end. Data only; the service turns failures into public errors. */
import type { Outcome } from '@kvorum/core/kv/outcome.js';

/** Why a command or read was not executed, or why its outcome is unknown. */
export type FailureReason =
  /** No leader was found in time; the command was never sent. */
  | 'noLeader'
  /** The queue of the node or the leader is full. */
  | 'overloaded'
  /** The disk (`diskReserveBytes`) or the memory (`memoryBytes`) is full. */
  | 'noSpace'
  /** This replica takes no entries, because its disk or memory is full. Other replicas may work. */
  | 'paused'
  /** The node is stopping. */
  | 'stopping'
  /** Another leader's entry replaced the command's. */
  | 'superseded'
  /** Sent, but not answered in time. */
  | 'timeout'
  /** The connection to the leader was lost after sending. */
  | 'disconnected'
  /** A snapshot replaced the entries, so the outcome is unknown. */
  | 'snapshotInstalled'
  /** A snapshot is replacing the replica's state. */
  | 'catchingUp'
  /** The node has no replica that is a member of the shard. */
  | 'notMember'
  /** The shard has ended for good, because its keyspace was dropped. */
  | 'sealed'
  /** The shard has ended, and its two children have its keys. */
  | 'split'
  /** The node has failed. */
  | 'failed'
  /** This replica's data is, or may be, corrupt, so it has stopped serving. Other replicas may work. */
  | 'corrupt';

/** Why a replica has stopped. */
export type EndReason = Extract<FailureReason, 'stopping' | 'failed' | 'corrupt' | 'notMember'>;

/** A request without an outcome, and whether it may have happened. */
export interface Failure {
  readonly kind: 'failure';
  readonly reason: FailureReason;
  /** False: the command was definitely not executed. True: it may have been, or still be. */
  readonly mayHaveHappened: boolean;
}

/** How a command ended. */
export type CommandResult = { readonly kind: 'outcome'; readonly outcome: Outcome } | Failure;

/** A failure of something that was certainly not executed. */
export function definite(reason: FailureReason): Failure {
  return { kind: 'failure', reason, mayHaveHappened: false };
}

/** A failure of something that may have been executed, or still be. */
export function unknown(reason: FailureReason): Failure {
  return { kind: 'failure', reason, mayHaveHappened: true };
}
