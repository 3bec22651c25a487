/** Types and helpers for a shard's membership. Data only. */
import type { ConfChange } from '@kvorum/core/raft/confchange/conf-change.js';
import { asV2 } from '@kvorum/core/raft/confchange/conf-change.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import type { Progress, ProgressState } from '@kvorum/core/raft/tracker/progress.js';
import type { EndReason } from '../outcome.js';

/** The role of a node in a shard; in a joint configuration, the voters of both halves count. */
export type MemberKind = 'voter' | 'learner' | 'none';

/** The role of `nodeId` in `confState`. */
export function memberKind(confState: ConfState, nodeId: number): MemberKind {
  if (confState.voters.includes(nodeId) || confState.votersOutgoing.includes(nodeId)) return 'voter';
  return confState.learners.includes(nodeId) ? 'learner' : 'none';
}

/** All members, ascending. */
export function membersOf({ voters, votersOutgoing, learners }: ConfState): readonly number[] {
  return [...new Set([...voters, ...votersOutgoing, ...learners])].sort((a, b) => a - b);
}

/** Whether two halves have to agree. */
export function isJoint(confState: ConfState): boolean {
  return confState.votersOutgoing.length > 0;
}

/** Whether `counts` holds for more than half of `voters`. False if there are none. */
export function isMajority(voters: readonly number[], counts: (nodeId: number) => boolean): boolean {
  return voters.filter(counts).length * 2 > voters.length;
}

/** Whether the other voters for which `counts` holds are a majority; in a joint configuration, of both halves. */
export function hasMajorityWithout(
  { voters, votersOutgoing }: Pick<ConfState, 'voters' | 'votersOutgoing'>,
  nodeId: number,
  counts: (nodeId: number) => boolean,
): boolean {
  const stays = (id: number): boolean => id !== nodeId && counts(id);
  return isMajority(voters, stays) && (votersOutgoing.length === 0 || isMajority(votersOutgoing, stays));
}

/** Every node in `change`. */
export function nodesOf(change: ConfChange): readonly number[] {
  return asV2(change).changes.map(({ nodeId }) => nodeId);
}

/** Why a change of membership or leader was definitely not made. */
export type MembershipRefusal =
  /** Another node leads, or none is known to; see `leader`. */
  | 'notLeader'
  /** Leadership is being transferred, to `leader` if known: ask there. */
  | 'handingOver'
  /** The change removes this leader, and no remaining voter could take over. */
  | 'noSuccessor'
  /** A change is, or may be, in progress: one at a time. */
  | 'pending'
  /** The joint configuration must be left first. */
  | 'joint'
  /** There is no joint configuration to leave. */
  | 'notJoint'
  /** The result would have no voter. */
  | 'invalid'
  /** The change has an unknown node. */
  | 'unknownNode'
  /** Leadership can only go to a voter. */
  | 'notVoter'
  /** Too many entries are not applied yet. */
  | 'overloaded'
  /** Another leader's entry replaced it. */
  | 'superseded'
  | EndReason;

/** Definitely nothing happened. */
export interface MembershipRefused {
  readonly kind: 'refused';
  readonly reason: MembershipRefusal;
  readonly leader?: number | undefined;
  readonly text: string;
}

/** The change may have happened, or still happen. */
export interface MembershipUnknown {
  readonly kind: 'unknown';
  readonly reason: 'timeout' | 'snapshotInstalled' | EndReason;
}

/**
 * `applied`: the change took effect on this node. A joint configuration that is left automatically has been entered,
 * but not yet left.
 */
export type ConfChangeResult =
  | { readonly kind: 'applied'; readonly index: number; readonly confState: ConfState }
  | MembershipRefused
  | MembershipUnknown;

/** `elsewhere`: another node leads than requested, or none took over in time. */
export type TransferResult =
  | { readonly kind: 'transferred'; readonly leader: number }
  | { readonly kind: 'elsewhere'; readonly leader: number | undefined }
  | MembershipRefused
  | MembershipUnknown;

/** The leader's view of one member. */
export interface MemberProgress {
  readonly nodeId: number;
  readonly isLearner: boolean;
  readonly state: ProgressState;
  readonly match: number;
  readonly next: number;
  /** Index of the snapshot that is being sent; 0 for none. */
  readonly pendingSnapshot: number;
  readonly isRecentlyActive: boolean;
}

/** A shard's membership as applied on one replica. */
export interface MembershipStatus {
  readonly confState: ConfState;
  /** Index of its configuration entry, or the start of the log. */
  readonly sinceIndex: number;
  readonly kind: MemberKind;
  readonly isJoint: boolean;
  readonly leader: number | undefined;
  /** On a leader: the node that should take over. */
  readonly transferringTo: number | undefined;
  /** On a leader: a change is, or may be, in progress. */
  readonly isChangePending: boolean;
  /** On a leader only, ascending by node. */
  readonly progress: readonly MemberProgress[];
}

/** Lists the members with their progress. */
export function memberProgress(progress: ReadonlyMap<number, Progress>): readonly MemberProgress[] {
  return [...progress].map(([nodeId, one]) => ({
    nodeId,
    isLearner: one.isLearner,
    state: one.state,
    match: one.match,
    next: one.next,
    pendingSnapshot: one.pendingSnapshot,
    isRecentlyActive: one.isRecentlyActive,
  }));
}

/** Makes a refusal. */
export function refused(reason: MembershipRefusal, text: string, leader?: number): MembershipRefused {
  return { kind: 'refused', reason, text, leader };
}
