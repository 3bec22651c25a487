/** Gives the cluster service what it needs from its node. */
import { EMPTY_CONF_STATE } from '@kvorum/core/raft/snapshot.js';
import type { ClusterParts } from '../cluster/cluster-parts.js';
import type { NodeStats } from '../membership/calls/call-table.js';
import { askPeer } from '../membership/calls/peer-calls.js';
import { parseAddress } from '../options/address.js';
import { SYSTEM_SHARD } from '../registry/placement.js';
import { PeerCallError } from '../transport/calls/peer-call-error.js';
import type { NodeMembership } from './membership.js';
import type { NodeParts } from './node-parts.js';
import { firstSettings, firstWantedVoters } from './registration.js';

export interface ClusterPartsDeps extends Pick<NodeParts, 'data' | 'env' | 'telemetry' | 'loop' | 'options'> {
  readonly membership: NodeMembership;
  /** The shard whose voters and leader are shown as those of the cluster. */
  readonly defaultShard: number;
  readonly areRightsOn: () => boolean;
  readonly stats: (withReplicas?: boolean) => NodeStats;
}

export function clusterParts(deps: ClusterPartsDeps): ClusterParts {
  const { data, defaultShard, env, stats, telemetry, loop, membership, options } = deps;
  const { nodeId, incarnation, clusterId, epoch } = data;
  const { directory, peers, registry, removalWatch } = membership;
  const memberOf = (id: number) => peers.members().find((member) => member.nodeId === id);
  return {
    clock: env.clock,
    log: env.log,
    random: env.random,
    gossipKeys: membership.gossipKeys.service,
    self: {
      ...{ nodeId, incarnation, clusterId, epoch, clusterName: options.clusterName, stats },
      wantedVoters: firstWantedVoters(data, options),
      firstSettings: firstSettings(data),
      deadNodeGraceMs: options.deadNodeGraceMs,
      hasRegistry: () => directory.hasRegistry,
      areRightsOn: deps.areRightsOn,
      history: (sinceMs) => telemetry.since(sinceMs),
      metNodes: () => peers.rows(),
    },
    registry: {
      // A removed node gets no more updates of the registry, so its own removal is added here.
      local: () => {
        const local = registry.local();
        const why = removalWatch.removal;
        if (why === undefined) return local;
        return { ...local, removed: new Map(local.removed).set(nodeId, { nodeId, incarnation, why }) };
      },
      read: (isLinearizable) => registry.read(isLinearizable),
      update: (id, change) => registry.update(id, change),
      setCluster: (change) => registry.setCluster(change),
      changePlacement: (change) => registry.changePlacement(change),
    },
    shards: {
      systemShard: SYSTEM_SHARD,
      defaultShard,
      membership: (shard) => {
        const { raw, leader } = loop.shard(shard) ?? {};
        return { confState: raw?.confState() ?? EMPTY_CONF_STATE, leader };
      },
      isMember: (shard) => loop.shard(shard)?.isMember === true,
      featureLevel: (shard) => loop.shard(shard)?.machine?.featureLevel ?? 0,
      haveStopped: () => loop.endReason !== undefined,
      transferLeader: (shard, to, timeoutMs) => loop.requests(shard).transferLeader(to, timeoutMs),
    },
    peers: {
      gossipOf: membership.gossipOf,
      isConnected: (id) => memberOf(id)?.isConnected ?? false,
      call: async (id, call, request, timeoutMs) => {
        const address = memberOf(id)?.peerAddress ?? '';
        if (parseAddress(address, 1) === undefined) throw new PeerCallError('UNREACHABLE', 'unknown address', true);
        return askPeer(env, timeoutMs)(address, call, request);
      },
    },
  };
}
