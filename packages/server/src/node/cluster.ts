/**
 * The cluster service of a running node, built from the node's parts, and the calls between the services of several
 * nodes.
 */
import { grpcKeyMethodNames } from '../api/grpc/method-table.js';
import { grpcMethodMetrics } from '../env/node-metrics.js';
import { resolve } from 'node:path';
import { EMPTY_CONF_STATE } from '@kvorum/core/raft/snapshot.js';
import type { NodeRow } from '../membership/registry/registry.js';
import type { PeersPart, RegistryPart, ShardsPart } from '../cluster/cluster-parts.js';
import { NodeClusterService } from '../cluster/node-cluster-service.js';
import type { HistorySource } from '../cluster/charts/recent-history.js';
import type { NodeFigures } from '../membership/calls/call-table.js';
import { RecentSyncs } from '../cluster/health/recent-syncs.js';
import { VoterSpace } from '../cluster/health/voter-space.js';
import type { NodeGossipKeys } from './gossip-keys.js';
import { firstSettings, firstWantedVoters } from './registration.js';
import type { RunningNode } from './running-node.js';
import { corruptionWarnings, DEFAULT_SHARD, noSpaceWarning, SYSTEM_SHARD } from './status.js';
import { askPeer } from '../membership/calls/peer-calls.js';
import { parseAddress } from '../options/address.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import { PeerCallError } from '../transport/calls/peer-call-error.js';

/** What membership knows. */
export interface NodeClusterDeps {
  readonly registry: RegistryPart;
  readonly gossipOf: PeersPart['gossipOf'];
  readonly gossipKeys: Pick<NodeGossipKeys, 'service' | 'ring' | 'warnings'>;
  readonly hasRegistry: () => boolean;
  /** Undefined before the node has connected. */
  readonly incarnationOf: (nodeId: number) => string | undefined;
}

export class NodeCluster {
  readonly service: NodeClusterService;
  readonly peers: PeersPart;
  readonly voterSpace: VoterSpace;
  readonly #node: RunningNode;
  readonly #deps: NodeClusterDeps;
  readonly #syncs: RecentSyncs;

  constructor(node: RunningNode, deps: NodeClusterDeps) {
    this.#node = node;
    this.#deps = deps;
    const { data, env, host, lifecycle, metrics, options } = node;
    const { clock, log } = env;
    const { nodeId, incarnation, clusterId, epoch } = data;
    const { registry, gossipKeys } = deps;
    const { wal } = metrics;
    this.#syncs = new RecentSyncs(clock, wal.syncMs);
    this.peers = this.#peersPart();
    const { peers } = this;
    const self = {
      ...{ nodeId, incarnation, clusterId, epoch, clusterName: options.clusterName },
      wantedVoters: firstWantedVoters(data, options),
      firstSettings: firstSettings(data),
      hasRegistry: deps.hasRegistry,
      figures: () => this.#figures(),
      history: (sinceMs: number) => node.history.since(sinceMs),
      metNodes: () => this.#metNodes(),
    };
    const parts = { clock, self, registry, shards: shardsOf(host), peers, gossipKeys: gossipKeys.service };
    this.service = new NodeClusterService(parts);
    const members = async () => (await this.service.members()).members;
    const loggedBytes = () => wal.appendedBytes;
    const space = { ...parts, log, members, loggedBytes, fail: lifecycle.fail };
    this.voterSpace = new VoterSpace(space, options.diskReserveBytes);
  }

  start(): void {
    this.#syncs.start();
    this.#node.history.start(() => historySource(this.#node));
  }

  /** Idempotent. */
  close(): void {
    this.#syncs.close();
    this.#node.history.close();
    this.voterSpace.close();
  }

  /** What is wrong with the disks, as far as this node knows. */
  spaceWarnings(): readonly string[] {
    const { host, storage } = this.#node;
    const ofVoters = this.voterSpace.warning();
    if (ofVoters !== undefined) return [ofVoters];
    return storage.nodeLog.isNoSpace ? [noSpaceWarning(host.shard(DEFAULT_SHARD)?.isLeader === true)] : [];
  }

  #figures(): NodeFigures {
    const { data, host, info, membership, options, security, sockets, storage } = this.#node;
    const { gossipKeys } = this.#deps;
    const { nodeId, incarnation, clusterId } = data;
    const { isReady, shards, state, members } = info.status();
    const refusal = membership.decisions.readRefusal();
    const away = members.filter(({ isConnected }) => !isConnected);
    const shard = shards.find((each) => each.shard === DEFAULT_SHARD);
    return {
      ...{ nodeId, incarnation, clusterId, isReady },
      role: shard?.role ?? 'none',
      leader: shard?.leader,
      appliedIndex: shard?.appliedIndex ?? 0,
      lastIndex: shard?.lastIndex ?? 0,
      syncs: this.#syncs.figures(),
      gossipHealthScore: sockets?.gossip?.healthScore,
      gossipKeys: gossipKeys.ring,
      awaited:
        state === 'forming' ? away.map(({ nodeId: id, obstacle = '' }) => ({ nodeId: id, obstacle })) : undefined,
      isNoSpace: storage.nodeLog.isNoSpace,
      dataDir: options.storage === 'disk' ? resolve(options.dataDir) : undefined,
      warnings: [
        ...(refusal === undefined ? [] : [refusal.message]),
        ...corruptionWarnings(host.all),
        ...this.spaceWarnings(),
        ...gossipKeys.warnings(),
        ...security.warnings(),
        ...info.nearlyFullWarnings(),
      ],
    };
  }

  /** The nodes as they described themselves, for a cluster without a registry. */
  #metNodes(): readonly NodeRow[] {
    return this.#node.info.status().members.map(({ nodeId, peerAddress, clientAddress = '', zone, version }) => {
      const incarnation = this.#deps.incarnationOf(nodeId) ?? '';
      return { nodeId, incarnation, peerAddress, clientAddress, zone, version, state: 'active' };
    });
  }

  #peersPart(): PeersPart {
    const { env } = this.#node;
    const memberOf = (nodeId: number) => this.#node.info.status().members.find((member) => member.nodeId === nodeId);
    return {
      gossipOf: this.#deps.gossipOf,
      isConnected: (nodeId) => memberOf(nodeId)?.isConnected ?? false,
      call: async (nodeId, call, request, timeoutMs) => {
        const address = memberOf(nodeId)?.peerAddress ?? '';
        if (parseAddress(address, 1) === undefined) throw new PeerCallError('UNREACHABLE', 'unknown address', true);
        return askPeer(env, timeoutMs)(address, call, request);
      },
    };
  }
}

function historySource({ host, info, metrics, probe, storage }: RunningNode): HistorySource {
  const { grpc, http, shard, wal } = metrics;
  // Excludes long-lived streams, such as watches.
  const served = [
    ...grpcKeyMethodNames.map((name) => grpcMethodMetrics(grpc, name)),
    ...(['get', 'put', 'delete', 'increment', 'txn'] as const).map((name) => http.routes[name]),
  ];
  const data = info.status().shards.find(({ shard: id }) => id === DEFAULT_SHARD);
  const isLeader = data?.role === 'leader';
  return {
    requests: sumOf(served.flatMap(({ answers }) => answers)),
    writes: shard.appliedCommands,
    requestCounts: wal.syncMs.counts.map((_, at) => sumOf(served.map(({ latencyMs }) => latencyMs.counts[at] ?? 0))),
    syncCounts: [...wal.syncMs.counts],
    boundsMs: wal.syncMs.bounds,
    behindEntries: data === undefined ? 0 : data.commitIndex - data.appliedIndex,
    missingEntries: isLeader ? missingEntriesOf(host, data.lastIndex) : undefined,
    isLeader,
    compactRevision: data?.compactRevision ?? 0,
    memoryBytes: probe.memoryBytes(),
    dataBytes: data === undefined ? 0 : data.liveBytes + data.historyBytes,
    diskBytes: storage.diskBytes(),
  };
}

/** Only the leader knows how far each node lags: a node that is cut off cannot tell what it is missing. */
function missingEntriesOf(host: ShardLoop, lastIndex: number): HistorySource['missingEntries'] {
  const progress = host.shard(DEFAULT_SHARD)?.membershipStatus().progress ?? [];
  // Skips members that have not yet reported their log position to this leader.
  const known = progress.filter(({ match }) => match > 0);
  return Object.fromEntries(known.map(({ nodeId, match }) => [nodeId, lastIndex - match]));
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

function shardsOf(host: ShardLoop): ShardsPart {
  return {
    systemShard: SYSTEM_SHARD,
    defaultShard: DEFAULT_SHARD,
    membership: (shard) => {
      const { raw, leader } = host.shard(shard) ?? {};
      return { confState: raw?.confState() ?? EMPTY_CONF_STATE, leader };
    },
    transferLeader: (shard, to, timeoutMs) => host.requests(shard).transferLeader(to, timeoutMs),
  };
}
