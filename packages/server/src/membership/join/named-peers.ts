/**
 * Nodes of the cluster at the addresses in the options. They are asked if all known nodes are silent, because those may
 * have moved. Only the peer port at these addresses comes from gossip.
 */
import type { Names } from '../../env/names.js';
import { parseAddress } from '../../options/address.js';
import type { JoinTarget } from '../../options/join-target.js';
import type { ClusterGossip } from '../gossip/cluster-gossip.js';
import type { GossipMeta } from '../gossip-meta.js';
import { findSeeds } from './find-seeds.js';

export interface NamedPeersDeps {
  readonly names?: Names | undefined;
  readonly gossip: Pick<ClusterGossip, 'peersOf'> | undefined;
}

export interface NamedPeersOptions {
  readonly clusterId: string;
  /** The addresses in the options. */
  readonly targets: readonly JoinTarget[];
}

export async function namedPeers(
  { gossip, names }: NamedPeersDeps,
  { clusterId, targets }: NamedPeersOptions,
): Promise<readonly GossipMeta[]> {
  const { addresses } = await findSeeds(names, targets);
  const hosts = new Set([...targets, ...addresses].map(({ host }) => host));
  const known = gossip?.peersOf(clusterId) ?? [];
  return known.filter(({ peerAddress }) => hosts.has(parseAddress(peerAddress, 1)?.host ?? ''));
}
