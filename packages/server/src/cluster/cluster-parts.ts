/** What the cluster service needs from its node. Types only. */
import type { Clock } from '../env/env.js';
import type { MembershipStatus, TransferResult } from '../shard/configuration/membership.js';
import type { NodeStats } from '../membership/calls/call-table.js';
import type { CallDefinition } from '../membership/calls/peer-calls.js';
import type { ClusterMember, NodeHistory } from '../membership/cluster-service.js';
import type { GossipKeyService } from '../membership/gossip-keys/gossip-key-service.js';
import type { ClusterChange, WantedNodeChange } from '../membership/registry/changes.js';
import type { ClusterRow, NodeRow, Registry } from '../membership/registry/registry.js';
import type { SettingFields } from '../membership/settings.js';

export interface ClusterParts {
  readonly clock: Clock;
  readonly self: SelfPart;
  readonly registry: RegistryPart;
  readonly shards: ShardsPart;
  readonly peers: PeersPart;
  readonly gossipKeys: GossipKeyService;
}

/** This node. */
export interface SelfPart {
  readonly nodeId: number;
  readonly incarnation: string;
  readonly clusterId: string;
  readonly clusterName: string;
  readonly epoch: number;
  /** Used until the registry has a value. */
  readonly wantedVoters: number;
  /** Used until there is a registry. */
  readonly firstSettings: SettingFields;
  /** Whether the cluster has a registry, as far as this node has heard; its own copy may not have arrived yet. */
  hasRegistry(): boolean;
  stats(): NodeStats;
  history(sinceMs: number): NodeHistory;
  /**
   * The known nodes of a cluster without a registry, which it gets when all of them can read it; at most one row each.
   */
  metNodes(): readonly NodeRow[];
}

/** The registry; failures are `RegistryError`s. */
export interface RegistryPart {
  /** As applied on this node; needs no quorum. */
  local(): Registry;
  /** With `isLinearizable`: includes every change acknowledged before the call. */
  read(isLinearizable: boolean): Promise<Registry>;
  update(nodeId: number, change: WantedNodeChange): Promise<NodeRow>;
  setCluster(change: ClusterChange): Promise<ClusterRow>;
}

/** The shards with a replica on this node; every node has the system shard and the default keyspace. */
export interface ShardsPart {
  readonly systemShard: number;
  readonly defaultShard: number;
  membership(shard: number): Pick<MembershipStatus, 'confState' | 'leader'>;
  transferLeader(shard: number, to: number, timeoutMs: number): Promise<TransferResult>;
}

/** The other nodes. */
export interface PeersPart {
  isConnected(nodeId: number): boolean;
  gossipOf(nodeId: number): ClusterMember['gossip'];
  /** One small request; rejects if there is no answer in time. */
  call<Request, Answer>(
    nodeId: number,
    call: CallDefinition<Request, Answer>,
    request: NoInfer<Request>,
    timeoutMs: number,
  ): Promise<Answer>;
}
