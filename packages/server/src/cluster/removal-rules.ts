/** Decides which nodes a cluster cannot do without, before the shards' leaders are asked. Pure. */
import { oddUpTo } from '../options/voters.js';
import type { ClusterMember, ClusterView, NodeHealth } from '../membership/cluster-service.js';
import { isFreeLearner, isSpare, joinFlag } from './health/spares.js';

interface Other extends ClusterMember {
  readonly health: NodeHealth;
}

/** A member that should be removed, or become a learner, for good. */
export interface Removal {
  readonly member: ClusterMember;
  readonly after: 'gone' | 'learner';
  /** The present health of all members. */
  readonly health: readonly NodeHealth[];
  /** A new cluster accepts no writes before it had this many voters; 0 after that. */
  readonly minimumVoters: number;
}

/**
 * Why `member` must stay a voter, or a possible one, with what would help; undefined if it can be removed or become a
 * learner.
 *
 * A voter needs a learner that has caught up to replace it, unless there are more voters than wanted. And a removal
 * must not lower the possible number of voters, because a new cluster accepts no writes before its first voters are in.
 */
export function whyNeeded(
  { members, wantedVoters }: ClusterView,
  { member: { nodeId, membership, pin, state }, after, health, minimumVoters }: Removal,
): string | undefined {
  const voters = members.filter((member) => member.membership === 'voter').length;
  const own = health.find((each) => each.nodeId === nodeId);
  const others = members.flatMap((member): readonly Other[] => {
    const of = health.find((each) => each.nodeId === member.nodeId);
    return member.nodeId === nodeId || of === undefined ? [] : [{ ...member, health: of }];
  });
  if (membership === 'voter' && voters <= wantedVoters && !others.some(isSpare)) {
    return `node ${nodeId} must stay a voter, because no learner is ready to take its place. ${helpOf(members, others, voters)}`;
  }
  const couldVote = membership === 'voter' || isFreeLearner({ membership, pin, state });
  // Removing an unreachable node is allowed, because the operator thereby declares that it will not return. A demoted
  // node stays a member, and other unreachable nodes may return.
  if (!couldVote || (after === 'gone' && own?.error !== undefined)) return undefined;
  const able = others.filter((other) => other.state === 'active' && other.pin !== 'learner').length;
  // Nodes that a new cluster waits for may still arrive.
  const expected = Math.max(able + 1, minimumVoters);
  const now = oddUpTo(Math.min(wantedVoters, expected));
  const then = oddUpTo(Math.min(wantedVoters, expected - 1));
  if (then >= now) return undefined;
  return `the cluster needs node ${nodeId}: the number of voters must be odd, so without this node it could have only ${then} instead of ${now}. ${helpOf(members, others, now)}`;
}

function helpOf(members: readonly ClusterMember[], others: readonly Other[], voters: number): string {
  const pinned = others.find((member) => member.pin === 'learner' && isSpare({ ...member, pin: undefined }));
  const help =
    pinned === undefined
      ? `First start another node with ${joinFlag(members)}, and wait until it has caught up`
      : `Node ${pinned.nodeId} is pinned as a learner: first make it a voter (kvorum promote ${pinned.nodeId}), or start another node with ${joinFlag(members)}`;
  const fewer = `. Or accept a cluster that survives ${voters > 3 ? 'fewer failures' : 'no failure'}: kvorum members --voters ${Math.max(1, oddUpTo(voters - 1))}`;
  return voters > 1 ? `${help}${fewer}` : help;
}
