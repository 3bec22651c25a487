/** The gossip keys of a node: it takes over changes by other nodes, makes its own, and reports problems. */
import { KvorumError } from '@kvorum/protocol';
import { askPeer } from '../membership/calls/peer-calls.js';
import type { ClusterMember } from '../membership/cluster-service.js';
import { GossipKeyChanges, RING_ANSWER_MS } from '../membership/gossip-keys/gossip-key-changes.js';
import type { GossipKeyService } from '../membership/gossip-keys/gossip-key-service.js';
import { RING_ASK_MS, RingExchange } from '../membership/gossip-keys/ring-exchange.js';
import type { NodeDirectory } from '../membership/node-directory.js';
import type { NodeParts } from './node-parts.js';

export interface NodeGossipKeysDeps extends Pick<NodeParts, 'data' | 'env' | 'lifecycle' | 'options' | 'sockets'> {
  readonly directory: NodeDirectory;
  readonly members: () => Promise<readonly ClusterMember[]>;
}

export interface NodeGossipKeys {
  readonly service: GossipKeyService;
  /** Missing if gossip is off or not encrypted. */
  readonly exchange?: RingExchange;
  /** Problems, each as a sentence with what to do. */
  warnings(): readonly string[];
}

export function createGossipKeys(deps: NodeGossipKeysDeps): NodeGossipKeys {
  const { data, directory, env, lifecycle, members, options, sockets } = deps;
  const keys = sockets?.gossip?.keys;
  if (keys === undefined) return { service: noKeys, warnings: () => [] };
  const shared = { ...env, keys, members, peers: () => directory.peers(), fail: lifecycle.fail };
  const isPeerTls = options.peerTlsCert !== undefined;
  const exchange = new RingExchange({ ...shared, ask: askPeer(env, RING_ASK_MS) }, { isPeerTls });
  const service = new GossipKeyChanges({ ...shared, exchange, ask: askPeer(env, RING_ANSWER_MS) }, data.nodeId);
  const warnings = () => {
    const { lacking } = exchange;
    if (lacking === undefined) return keys.warnings();
    return [
      `other nodes use a gossip key that this node does not have: add the key with the fingerprint ${lacking} to ${keys.source}${keys.isReadAgain ? '' : ', and restart the node'}`,
    ];
  };
  return { service, exchange, warnings };
}

const refuse = (): Promise<never> => {
  const message =
    'this node has no gossip keys, because it uses no gossip, or gossip without encryption. To encrypt gossip, restart all nodes with gossipKeysFile or KVORUM_GOSSIP_KEYS';
  return Promise.reject(new KvorumError('MEMBERSHIP_REFUSED', message, { mayHaveHappened: false }));
};

const noKeys: GossipKeyService = { list: refuse, install: refuse, use: refuse, remove: refuse, rotate: refuse };
