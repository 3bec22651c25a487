/**
 * Who creates a new cluster without being admitted: nodes that all list each other in their options, or a single node.
 * Pure.
 */
import { createHash } from 'node:crypto';
import type { ResolvedNodeOptions } from '../../options/node-options.js';
import type { Founder } from '../../storage/directory/founding-directory.js';

/** Undefined if the cluster is created or found in another way. */
export function founderOf({
  nodeId,
  clusterName,
  peers,
}: Pick<ResolvedNodeOptions, 'nodeId' | 'clusterName' | 'peers'>): Founder | undefined {
  const voters = [...peers.keys()];
  return voters.length === 0 ? undefined : { nodeId, clusterId: clusterIdOf(clusterName, voters), voters };
}

/**
 * The cluster id that nodes compare in the handshake: 8 bytes as 16 hex digits, equal on all nodes with the same
 * cluster name and the same set of voters. Addresses may change; a node that is configured with other voters belongs to
 * another cluster.
 */
export function clusterIdOf(clusterName: string, voters: readonly number[]): string {
  const members = [...voters].sort((a, b) => a - b).join(',');
  return createHash('sha256')
    .update(`kvorum static cluster 1\n${clusterName}\n${members}\n`)
    .digest('hex')
    .slice(0, 16);
}
