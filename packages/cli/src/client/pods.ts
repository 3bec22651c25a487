/** Which members to remove when a StatefulSet gets fewer pods. A node that is merely down stays a member. */
import { ordinalOf } from '@kvorum/server/internal/membership/pods.js';
import { oddUpTo } from '@kvorum/server/options/voters.js';
import type { SeenCluster, SeenMember } from './cluster.js';

export interface WantedPods {
  /** The name of the StatefulSet. Its pods are NAME-0 and up. */
  readonly name: string;
  /** The new number of pods. 0 stops the cluster and changes no members. */
  readonly pods: number;
  /** The number of voters, if there are enough pods. */
  readonly voters: number;
}

/** The highest odd number of voters for this many pods, up to the wanted number. Needs at least one pod. */
export function votersOf({ pods, voters }: WantedPods): number {
  return Math.min(voters, oddUpTo(pods));
}

/**
 * Members whose pods are or will be deleted. Learners come first, so that they can't replace the voters that follow.
 */
export function surplusMembers(
  { members }: SeenCluster,
  { name, pods }: Omit<WantedPods, 'voters'>,
): readonly SeenMember[] {
  const surplus = members.filter((member) => (ordinalOf(member, name) ?? -1) >= pods);
  const isVoter = ({ membership }: SeenMember): boolean => membership === 'voter';
  return [...surplus.filter((member) => !isVoter(member)), ...surplus.filter(isVoter)];
}
