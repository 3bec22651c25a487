/**
 * A node's part in the membership of its cluster: what it knows about the others, the registry, gossip, the autopilot
 * that changes members, and the calls of other nodes.
 */
import { KvorumError } from '@kvorum/protocol';
import { minimumVotersOf } from '../membership/bootstrap/first-registry.js';
import { GossipRejoin } from '../membership/gossip/gossip-rejoin.js';
import { CompactionCalls } from '../compaction/compaction-calls.js';
import { HistoryKeeper } from '../compaction/history-keeper.js';
import { joinCalls } from '../membership/join/join-calls.js';
import { Autopilot } from '../membership/autopilot/autopilot.js';
import { NodeDirectory } from '../membership/node-directory.js';
import { namedPeers } from '../membership/join/named-peers.js';
import { INQUIRY_MS, NodeInquiry } from '../membership/join/node-inquiry.js';
import { RestoredRivals } from '../membership/join/restored-rivals.js';
import { EMPTY_REGISTRY, type NodeRow, type Registry } from '../membership/registry/registry.js';
import { RegistryError } from '../membership/registry/registry-error.js';
import { RegistryStore } from '../membership/registry/registry-store.js';
import type { RegistryPart } from '../cluster/cluster-parts.js';
import { historyLimits, type SettingFields } from '../membership/settings.js';
import { gossipCall } from '../membership/calls/call-table.js';
import { type AnswerCall, answerCall, askPeer, routeCalls } from '../membership/calls/peer-calls.js';
import { membersUnwritten } from '../cluster/member-errors.js';
import { NodeCluster } from './cluster.js';
import { NodeGossipKeys } from './gossip-keys.js';
import { expectedNodesOf, firstSettings, ownChange, registryToMake } from './registration.js';
import { RemovalWatch } from './removal-watch.js';
import type { RunningNode } from './running-node.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from './status.js';
import { formatAddress } from '../options/address.js';
import type { CallHandler } from '../transport/calls/call-host.js';
import { PROTOCOL_MAX } from '../transport/handshake-codec.js';
import type { GossipMetrics } from '../env/node-metrics.js';

/** A node of the cluster, as people and clients see it. */
export interface NodeAddresses {
  readonly nodeId: number;
  readonly peerAddress: string;
  /** From the registry. A connected node reports these itself. */
  readonly registered: { readonly clientAddress: string | undefined; readonly zone: string; readonly version: string };
}

export class NodeMembership {
  readonly directory: NodeDirectory;
  readonly registry: RegistryStore;
  readonly cluster: NodeCluster;
  /** Answers the key-value service's questions about the cluster. */
  readonly decisions = {
    writeRefusal: (): KvorumError | undefined => this.writeRefusal(),
    readRefusal: (): KvorumError | undefined => this.#restoredRivals?.refusal(),
    /** How far a requested compaction can go at the moment. */
    compactable: (revision: number): Promise<number> => this.#compactions.compactable(revision, false),
    /** Which voters have a full disk. */
    fullDisks: (): Promise<string | undefined> => this.cluster.voterSpace.explain(),
    /** The settings for a backup. */
    settings: (isLinearizable: boolean): Promise<SettingFields> => this.#settings(isLinearizable),
  };
  /** Answers calls of members and of nodes that want to join. */
  readonly onCall: CallHandler;
  /** Asks other nodes about unknown ones. */
  readonly inquiry: NodeInquiry;
  readonly #node: RunningNode;
  readonly #autopilot: Autopilot;
  readonly #gossipRejoin: GossipRejoin | undefined;
  readonly #restoredRivals: RestoredRivals | undefined;
  readonly #removalWatch: RemovalWatch;
  readonly #gossipKeys: NodeGossipKeys;
  readonly #compactions: CompactionCalls;
  readonly #history: HistoryKeeper;
  readonly #subscriptions: (() => void)[] = [];
  #hasStarted = false;
  /** The name of the cluster in gossip. */
  #name: string;
  #isLeaving = false;

  constructor(node: RunningNode) {
    this.#node = node;
    const { data, env, host, options } = node;
    const { fail } = node.lifecycle;
    const { gossip } = node.sockets ?? {};
    const { nodeId, incarnation, saveNodes: save, clusterId, epoch } = data;
    const { introductions } = data.directory;
    const { deadNodeGraceMs, electionTimeoutMs, join: targets, requestTimeoutMs: timeoutMs } = options;
    const ask = askPeer(env, timeoutMs);
    this.#name = options.clusterName;
    this.directory = new NodeDirectory({ nodeId, incarnation, introductions, save, fail }, data.known);
    this.directory.configure(new Map([...options.peers].filter(([id]) => id !== options.nodeId)));
    this.registry = new RegistryStore({ ...env, shard: host.requests(SYSTEM_SHARD) }, { timeoutMs });
    const { directory, registry } = this;
    if (gossip !== undefined) gossip.suspicions.isRemoved = (id) => directory.lookup(id) === 'removed';
    const gossipOf = (id: number) => gossip?.stateOf(directory.lookup(id) ?? '');
    this.#gossipKeys = new NodeGossipKeys(
      {
        ...{ env, fail, keys: gossip?.keys },
        peers: () => directory.peers(),
        members: async () => (await this.cluster.service.members()).members,
      },
      { nodeId, isPeerTls: options.peerTlsCert !== undefined },
    );
    this.cluster = new NodeCluster(node, {
      registry: this.#registryPart(),
      gossipOf,
      gossipKeys: this.#gossipKeys,
      hasRegistry: () => directory.hasRegistry,
      incarnationOf: (id) => this.#incarnationOf(id),
    });
    const own = (row: NodeRow) => ownChange(node, row, this.#isLeaving);
    const missingRegistry = () => registryToMake(node, (id) => this.#incarnationOf(id));
    this.#autopilot = new Autopilot(
      { ...env, host, registry, gossipStateOf: gossipOf, own, missingRegistry, fail },
      { nodeId, electionTimeoutMs, deadNodeGraceMs, timeoutMs, systemShard: SYSTEM_SHARD },
    );
    this.#compactions = this.#newCompactions();
    this.#history = this.#newHistoryKeeper();
    const named = () => namedPeers({ ...env, gossip }, { clusterId, targets });
    this.inquiry = new NodeInquiry(
      { ...env, named, directory, ask: askPeer(env, INQUIRY_MS), fail },
      { clusterId, epoch },
    );
    const onStranger = () => this.inquiry.strangerSeen();
    this.#gossipRejoin =
      gossip && new GossipRejoin({ ...env, gossip, directory, ask, onStranger, fail }, { clusterId, targets });
    this.#removalWatch = new RemovalWatch(
      { env, data, host, directory, registry, ask, named, fail, protocolOf: (id) => this.#protocolOf(id) },
      { deadNodeGraceMs },
    );
    this.#restoredRivals = this.#newRestoredRivals();
    this.onCall = routeCalls(this.#calls());
  }

  #newRestoredRivals(): RestoredRivals | undefined {
    const { data, env, options, sockets } = this.#node;
    const { clusterId, directory, firstVoters } = data;
    if (sockets?.gossip === undefined || directory.restored === undefined || firstVoters.length > 1) return undefined;
    const isAlone = () => this.directory.peers().size === 0 && this.#local().removed.size === 0;
    return new RestoredRivals(
      { log: env.log, gossip: sockets.gossip, isAlone },
      { clusterId, seeksOthers: options.join.length > 0 },
    );
  }

  #newCompactions(): CompactionCalls {
    const { data, env } = this.#node;
    const { service, peers } = this.cluster;
    return new CompactionCalls({
      clock: env.clock,
      nodeId: data.nodeId,
      members: async () => (await service.members()).members,
      call: (...call) => peers.call(...call),
      neededFrom: (revision) => this.#node.kv.neededFrom(revision),
    });
  }

  #newHistoryKeeper(): HistoryKeeper {
    const { env, host } = this.#node;
    return new HistoryKeeper({
      ...env,
      shard: host.requests(DEFAULT_SHARD),
      isLeader: () => host.shard(DEFAULT_SHARD)?.isLeader === true,
      limits: () => historyLimits(this.registry.local().cluster),
      isNoSpace: () => this.cluster.spaceWarnings().length > 0,
      compactable: (revision) => this.#compactions.compactable(revision, true),
    });
  }

  /** Call it when the shards are open, before the transport starts. */
  start(): void {
    const { directory, registry } = this;
    const removalWatch = this.#removalWatch;
    this.#hasStarted = true;
    directory.learn(registry.local());
    this.#followName(registry.local());
    this.#subscriptions.push(
      registry.onChange((news) => {
        directory.learn(news);
        this.#followName(news);
        removalWatch.learn(news);
      }),
    );
    this.cluster.start();
    this.#autopilot.start();
    this.#history.start();
    this.#restoredRivals?.start();
    this.#gossipRejoin?.start();
    this.#gossipKeys.start();
    removalWatch.start();
  }

  /** A cluster keeps the name that it was created with, because new nodes look for it by that name. */
  #followName({ cluster }: Registry): void {
    const { env, sockets } = this.#node;
    if (cluster === undefined || cluster.name === this.#name) return;
    env.log.info('the option clusterName has no effect: the cluster keeps the name that it was created with', {
      name: cluster.name,
      clusterName: this.#name,
    });
    this.#name = cluster.name;
    sockets?.gossip?.tell({ clusterName: cluster.name });
  }

  /** Why clients cannot write: a restored node has met another cluster, or a new one does not tolerate a failure yet. */
  writeRefusal(): KvorumError | undefined {
    const refusal = this.#restoredRivals?.refusal();
    if (refusal !== undefined) return refusal;
    const { cluster } = this.#local();
    const minimum = cluster?.minimumVoters ?? minimumVotersOf(expectedNodesOf(this.#node), this.#node.options.voters);
    if (minimum === 0) return undefined;
    const message = `this new cluster accepts no writes until it has ${minimum} running nodes in total. Start the missing nodes, then try again`;
    return new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
  }

  /**
   * Why this node is not ready yet: as {@link NodeMembership.writeRefusal}, or because the cluster has no registry yet.
   */
  readyRefusal(): KvorumError | undefined {
    const refusal = this.writeRefusal();
    if (refusal !== undefined || !this.directory.hasRegistry) return refusal;
    return this.#local().cluster === undefined ? membersUnwritten() : undefined;
  }

  /**
   * Leaves the cluster for good before a stop, if another node can replace this one in time. Otherwise logs why not,
   * and resolves all the same.
   */
  async leave(): Promise<void> {
    const { data, env, sockets } = this.#node;
    this.#removalWatch.expectRemoval();
    this.#isLeaving = true;
    try {
      await this.cluster.service.leaveOnStop();
      await sockets?.gossip?.leave();
      env.log.info('left the cluster', { nodeId: data.nodeId });
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      env.log.warn(
        'this node could not leave the cluster before it stopped, so it is still a member. To keep it, start it again; to drop it, run kvorum remove',
        { reason: error.message },
      );
    }
  }

  /** Call it when a peer says that this node was removed. */
  suspectRemoval(): void {
    this.#removalWatch.suspectRemoval();
  }

  /** All nodes of the cluster by ascending id. */
  nodes(): readonly NodeAddresses[] {
    const { nodeId, peerAddress: own } = this.#node.data;
    const peers = new Map(
      [...this.directory.peers()].map(([id, at]) => [id, at === undefined ? '' : formatAddress(at)]),
    );
    const { nodes: rows } = this.#local();
    const all = [...peers.set(nodeId, own)].sort(([a], [b]) => a - b);
    return all.map(([id, peerAddress]) => {
      const { clientAddress = '', zone = '', version: runs = '' } = rows.get(id) ?? {};
      return {
        nodeId: id,
        peerAddress,
        registered: { clientAddress: clientAddress || undefined, zone, version: runs },
      };
    });
  }

  /** Undefined without gossip. */
  get gossipMetrics(): GossipMetrics | undefined {
    return this.#node.sockets?.gossip?.metrics;
  }

  /** Idempotent. Running work ends with the node's shards at the latest. */
  async close(): Promise<void> {
    for (const unsubscribe of this.#subscriptions.splice(0)) unsubscribe();
    this.cluster.close();
    this.#history.close();
    this.#restoredRivals?.close();
    this.#gossipRejoin?.close();
    this.#gossipKeys.close();
    this.inquiry.close();
    this.#removalWatch.close();
    void this.#autopilot.close();
    await this.#node.sockets?.gossip?.close();
  }

  /** A backup of the keys must be possible while the system shard has no quorum: then the local copy counts. */
  async #settings(isLinearizable: boolean): Promise<SettingFields> {
    const { cluster } = await this.registry.read(isLinearizable).catch((error: unknown) => {
      if (!(error instanceof RegistryError)) throw error;
      return this.registry.local();
    });
    const { data } = this.#node;
    // Without a registry, only the nodes that will write it know the settings.
    return cluster ?? (data.firstVoters.includes(data.nodeId) ? firstSettings(data) : {});
  }

  /** Before the shards are open there is nothing to read. */
  #local(): Registry {
    return this.#hasStarted ? this.registry.local() : EMPTY_REGISTRY;
  }

  #calls(): ReadonlyMap<string, AnswerCall> {
    const { data, sockets } = this.#node;
    const { gossip } = sockets ?? {};
    return new Map([
      ...joinCalls({ identity: data, registry: this.registry, directory: this.directory }),
      ...this.cluster.service.calls,
      ...this.#gossipKeys.calls,
      ...this.#compactions.calls(),
      ...(gossip === undefined ? [] : [answerCall(gossipCall, () => ({ address: gossip.address }))]),
    ]);
  }

  /** A removed node gets no more updates of the registry, so its own removal is added here. */
  #registryPart(): RegistryPart {
    const { registry } = this;
    const { nodeId, incarnation } = this.#node.data;
    return {
      local: () => {
        const local = registry.local();
        const why = this.#removalWatch.removal;
        return why === undefined
          ? local
          : { ...local, removed: new Map(local.removed).set(nodeId, { nodeId, incarnation, why }) };
      },
      read: (isLinearizable) => registry.read(isLinearizable),
      update: (id, change) => registry.update(id, change),
      setCluster: (change) => registry.setCluster(change),
    };
  }

  #protocolOf(nodeId: number): number | undefined {
    const { data, deps, transport } = this.#node;
    if (nodeId === data.nodeId) return deps.protocolMax ?? PROTOCOL_MAX;
    return transport?.isConnected(nodeId) === true ? transport.introductionOf(nodeId)?.protocolMax : undefined;
  }

  #incarnationOf(nodeId: number): string | undefined {
    const known = this.directory.lookup(nodeId);
    return known === 'unknownNode' || known === 'removed' ? undefined : known;
  }
}
