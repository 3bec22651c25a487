/** What a leader knows about each member, from Raft's Progress, for every kind of shard. Pure. */
import type { MemberProgress } from '../shard/configuration/membership.js';

/** Entries by which an up-to-date member may be behind the leader: those in flight under load. */
export const CAUGHT_UP_ENTRIES_MAX = 16;

/**
 * `heard`: within an election timeout. `silent`: not heard, but it may return. `dead`: silent for longer than the grace
 * time, and gossip does not say that it is alive. A member whose disk hangs counts as not heard, and not alive.
 */
export type MemberState = 'heard' | 'silent' | 'dead';

export interface MemberView {
  readonly state: MemberState;
  /** It helps to commit. A member that waits for a snapshot is heard, so it keeps its vote, but it is not live. */
  readonly isLive: boolean;
  /**
   * It is live, its log ends within a few entries of the leader's or reaches `recentIndex`, and it has the entry that
   * added it. Without that entry, a node that was a member earlier may still get proof of that removal, delete its
   * replica, and forget what it has acknowledged.
   */
  readonly isCaughtUp: boolean;
}

/** All members, including the leader. */
export type MemberViews = ReadonlyMap<number, MemberView>;

type Progress = Pick<MemberProgress, 'nodeId' | 'state' | 'match' | 'isRecentlyActive'>;

export interface LeaderStatus {
  readonly leader: number;
  readonly lastIndex: number;
  /** The last index a short time ago, if that is known. */
  readonly recentIndex?: number | undefined;
  /** Index of the last configuration entry. */
  readonly sinceIndex: number;
  readonly progress: readonly Progress[];
}

/** @param stateOf by default, members are heard or silent, as Raft has last seen them */
export function memberViews(status: LeaderStatus, stateOf?: (nodeId: number) => MemberState): MemberViews {
  const { sinceIndex, lastIndex, recentIndex = lastIndex } = status;
  const nearIndex = Math.max(sinceIndex, lastIndex - CAUGHT_UP_ENTRIES_MAX);
  // Only a whole round in this configuration shows that a new member keeps up.
  const matchMin = recentIndex < sinceIndex ? nearIndex : Math.min(nearIndex, recentIndex);
  const viewOf = (member: Progress): MemberView => {
    if (member.nodeId === status.leader) return { state: 'heard', isLive: true, isCaughtUp: true };
    const state = stateOf?.(member.nodeId) ?? (member.isRecentlyActive ? 'heard' : 'silent');
    const isLive = state === 'heard' && member.state === 'replicate';
    return { state, isLive, isCaughtUp: isLive && member.match >= matchMin };
  };
  return new Map(status.progress.map((member) => [member.nodeId, viewOf(member)]));
}

/** @param silentMs undefined while it is heard */
export function memberState(silentMs: number | undefined, graceMs: number, isAliveInGossip: boolean): MemberState {
  if (silentMs === undefined) return 'heard';
  return silentMs >= graceMs && !isAliveInGossip ? 'dead' : 'silent';
}
