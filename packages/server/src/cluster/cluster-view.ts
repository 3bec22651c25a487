/**
 * The members of a cluster as one node sees them, from the registry, the shards' membership, connections and gossip.
 * Reads only.
 */
import { memberKind } from '../shard/configuration/membership.js';
import type { ClusterMember, ClusterView } from '../membership/cluster-service.js';
import type { NodeRow, Registry } from '../registry/registry.js';
import type { ClusterParts } from './cluster-parts.js';

/** @param registry the one to show, ordered by node id */
export function viewOf({ self, shards, peers }: ClusterParts, registry: Registry): ClusterView {
  const { confState, leader } = shards.membership(shards.defaultShard);
  const { clusterId, epoch, clusterName, wantedVoters } = self;
  const { cluster, revision, nodes, removed } = registry;
  const rows = cluster === undefined ? self.metNodes() : [...nodes.values()];
  const members = rows.map(({ room: _room, ...row }: NodeRow): ClusterMember => {
    const { nodeId } = row;
    const isSelf = nodeId === self.nodeId;
    return {
      ...row,
      membership: memberKind(confState, nodeId),
      isLeader: nodeId === leader,
      isConnected: isSelf || peers.isConnected(nodeId),
      gossip: peers.gossipOf(nodeId),
    };
  });
  return {
    clusterId,
    name: cluster?.name ?? clusterName,
    epoch,
    wantedVoters: cluster?.wantedVoters ?? wantedVoters,
    ...(cluster?.hasAutoVoters && { hasAutoVoters: true }),
    revision,
    members: members.sort((a, b) => a.nodeId - b.nodeId),
    removed: [...removed.values()].sort((a, b) => a.nodeId - b.nodeId),
  };
}
