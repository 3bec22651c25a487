/** Notes hosts with so many voters of a shard that it stops with them. Only peer addresses tell hosts apart. Pure. */
import { quorumOf } from '@kvorum/core/raft/quorum/majority.js';
import { isLoopback, parseAddress } from '../../options/address.js';
import type { NodeRow } from '../../registry/registry.js';
import type { ShardVotes } from './survival.js';
import { counted, listed } from './words.js';

/** Nothing for a cluster on one host, or for a shard with one voter: neither is meant to survive its host. */
export function suggestHosts(
  shards: readonly Pick<ShardVotes, 'voters'>[],
  nodes: readonly Pick<NodeRow, 'nodeId' | 'peerAddress'>[],
): readonly string[] {
  const hosts = new Map<string, number[]>();
  for (const { nodeId, peerAddress } of nodes) {
    const name = parseAddress(peerAddress, 0)?.host.toLowerCase() ?? 'localhost';
    const host = isLoopback(name) ? 'localhost' : name;
    hosts.getOrInsert(host, []).push(nodeId);
  }
  if (hosts.size < 2) return [];
  const advice = `${hosts.size === 2 ? 'Add a third host, and give' : 'Give'} all nodes of a host the same zone, with at least three zones in all`;
  return [...hosts].flatMap(([host, ids]) => {
    const { length } = shards.filter(
      ({ voters }) => voters.length > 1 && voters.filter((id) => ids.includes(id)).length >= quorumOf(voters.length),
    );
    if (length === 0) return [];
    return `host ${host} (nodes ${listed(ids.map(String), 'and')}) has the majority of ${counted(length, 'shard')}, which would stop if it fails. ${advice}`;
  });
}
