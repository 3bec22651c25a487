/** The cluster's health in a sentence or two, for the dashboard and the command. Pure. */
import type { ClusterHealth } from '../../membership/cluster-service.js';

type Summarized = Pick<ClusterHealth, 'status' | 'toleratedFailures' | 'nodes'>;

/** @param voters how many nodes vote */
export function summaryOf({ status, toleratedFailures, nodes }: Summarized, voters: number): string {
  if (status === 'down') return 'The cluster is down: it serves no reads or writes.';
  const isReady = nodes.every((node) => node.isReady);
  const state = status === 'degraded' ? 'works, but needs attention' : isReady ? 'is healthy' : 'works';
  return `The cluster ${state}. ${toleranceOf(toleratedFailures, voters, status === 'degraded' ? ' more' : '')}`;
}

/** @param more set if a voter may have failed already */
function toleranceOf(toleratedFailures: number, voters: number, more: string): string {
  if (voters === 1) return 'The cluster has only one voter. With three voters, it would survive the failure of one.';
  if (toleratedFailures === 0) return `If one${more} voter fails, the cluster goes down.`;
  return `It keeps working if ${toleratedFailures === 1 ? `one${more} voter fails` : `up to ${toleratedFailures}${more} voters fail`}.`;
}
