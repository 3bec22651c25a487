/** The first content of a new cluster's registry. Pure. */
import { oddUpTo } from '../options/voters.js';
import type { ClusterRow, NodeRow } from './registry.js';

export interface NewCluster {
  readonly name: string;
  readonly wantedVoters: number;
  /** `bootstrapExpect`; 1 for a cluster that accepts writes at once. */
  readonly expectedNodes: number;
  /** The nodes that create it. */
  readonly nodes: readonly Omit<NodeRow, 'state'>[];
}

export interface FirstRegistry {
  readonly cluster: ClusterRow;
  readonly nodes: readonly NodeRow[];
}

export function firstRegistry({ name, wantedVoters, expectedNodes, nodes }: NewCluster): FirstRegistry {
  const firstVoters = nodes.map(({ nodeId }) => nodeId);
  const minimumVoters = minimumVotersOf(expectedNodes, wantedVoters);
  return {
    cluster: { format: 1, name, wantedVoters, firstVoters, minimumVoters },
    nodes: nodes.map((node) => ({ ...node, state: 'active' })),
  };
}

/**
 * Voters that are needed before clients can write; 0 for no minimum. Voters are added in pairs, so with an even number
 * of nodes one never votes.
 */
export function minimumVotersOf(expectedNodes: number, wantedVoters: number): number {
  const odd = oddUpTo(Math.min(expectedNodes, wantedVoters));
  return odd > 1 ? odd : 0;
}
