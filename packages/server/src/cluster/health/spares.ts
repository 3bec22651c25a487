/** Which learners can take the place of a voter. Pure. The dashboard uses this file, too. */
import { hasWarning } from '../../env/warnings.js';
import type { ClusterMember, NodeHealth } from '../../membership/cluster-service.js';

/**
 * A learner can replace a voter if it is at most this far behind. The stats of different nodes are from slightly
 * different moments.
 */
const CAUGHT_UP_ENTRIES = 1_000;

/** Whether it is a learner that can replace a voter. */
export function isSpare(member: ClusterMember & { readonly health: NodeHealth }): boolean {
  if (hasWarning(member.health, 'DISK_HUNG')) return false;
  const { error, lagEntries = Number.POSITIVE_INFINITY } = member.health;
  return isFreeLearner(member) && error === undefined && lagEntries <= CAUGHT_UP_ENTRIES;
}

/** Whether it can become a voter once it has caught up. */
export function isFreeLearner({
  membership,
  state,
  pin,
}: Pick<ClusterMember, 'membership' | 'state' | 'pin'>): boolean {
  return membership === 'learner' && state === 'active' && pin !== 'learner';
}

/** The option that adds a node. Without gossip, no node can join a cluster of fixed peers. */
export function joinFlag(members: readonly ClusterMember[]): string {
  const isClosed = members.length > 1 && members.every(({ gossip }) => gossip === undefined);
  return isClosed ? '--join (for that, first restart each member with --gossip-address)' : '--join';
}
