/** Translates Raft's Progress of each member into the terms of the plan. Pure. */
import type { MemberProgress } from '../shard/configuration/membership.js';
import type { MemberView } from './plan-view.js';

/** Entries by which an up-to-date member may be behind the leader: those in flight under load. */
export const CAUGHT_UP_ENTRIES_MAX = 16;

export interface Leader {
  readonly nodeId: number;
  readonly lastIndex: number;
  /** How long a member has been silent; undefined while it is heard. */
  readonly silentMs: (nodeId: number) => number | undefined;
  /** Whether gossip says that the node is alive. */
  readonly isAlive: (nodeId: number) => boolean;
  /** How long a member can be silent before it counts as dead. */
  readonly graceMs: number;
}

export function memberViews(progress: readonly MemberProgress[], leader: Leader): ReadonlyMap<number, MemberView> {
  return new Map(progress.map((one) => [one.nodeId, viewOf(one, leader)]));
}

function viewOf({ nodeId, state, match }: MemberProgress, leader: Leader): MemberView {
  if (nodeId === leader.nodeId) return { state: 'heard', isCaughtUp: true };
  const ms = leader.silentMs(nodeId);
  if (ms !== undefined) {
    const isDead = ms >= leader.graceMs && !leader.isAlive(nodeId);
    return { state: isDead ? 'dead' : 'silent', isCaughtUp: false };
  }
  // A member in state `probe` has not yet reported what it has.
  const isCaughtUp = state === 'replicate' && leader.lastIndex - match <= CAUGHT_UP_ENTRIES_MAX;
  return { state: 'heard', isCaughtUp };
}
