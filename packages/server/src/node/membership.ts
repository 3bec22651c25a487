/**
 * A node's part in the membership of its cluster: what it knows about the others, the registry, gossip, the autopilot
 * that changes members, and the calls of other nodes.
 */
import { KvorumError } from '@kvorum/protocol';
import { membersUnwritten } from '../cluster/member-errors.js';
import { Autopilot, type AutopilotDeps } from '../autopilot/autopilot.js';
import { HungDisks, type HungDisksDeps } from '../autopilot/hung-disks.js';
import { isFit } from '../autopilot/unfit-leader.js';
import { Links, type LinksDeps } from '../autopilot/links.js';
import { nearest, roundTripsToReport } from '../placement/distances.js';
import { restoredKeyspaceRows } from '../placement/keyspace-changes.js';
import { minimumVotersOf } from '../registry/first-registry.js';
import { diskCall, gossipCall, runCall } from '../membership/calls/call-table.js';
import { findRun } from '../membership/calls/find-run.js';
import { type AnswerCall, answerCall, askPeer } from '../membership/calls/peer-calls.js';
import type { ClusterMember } from '../membership/cluster-service.js';
import { GossipRejoin } from '../membership/gossip/gossip-rejoin.js';
import { joinCalls } from '../membership/join/join-calls.js';
import { namedPeers } from '../membership/join/named-peers.js';
import { INQUIRY_MS, NodeInquiry } from '../membership/join/node-inquiry.js';
import { RestoredRivals } from '../membership/join/restored-rivals.js';
import { NodeDirectory } from '../membership/node-directory.js';
import { shardsHeldBy, SYSTEM_SHARD } from '../registry/placement.js';
import type { NodeRow, Registry } from '../registry/registry.js';
import { RegistryError } from '../registry/registry-error.js';
import { RegistryStore } from '../registry/registry-store.js';
import type { SettingFields } from '../registry/settings.js';
import { rightsUnknown } from '../rights/rights-error.js';
import type { RunFinder } from '../transport/admitted-runs.js';
import { createGossipKeys, type NodeGossipKeys } from './gossip-keys.js';
import type { NodeParts } from './node-parts.js';
import { NodePeers } from './peers.js';
import { expectedNodesOf, firstSettings, ownChange, ownLimits, registryToMake } from './registration.js';
import { RemovalWatch, type RemovalWatchDeps } from './removal-watch.js';
import { firstCountOf } from '../options/voters.js';
import type { NodeChange } from '../registry/changes.js';

export interface NodeMembershipDeps
  extends Pick<
    NodeParts,
    'data' | 'deps' | 'env' | 'loop' | 'lifecycle' | 'options' | 'ports' | 'sockets' | 'storage'
  > {
  readonly members: () => Promise<readonly ClusterMember[]>;
  readonly askLinks: LinksDeps['askLinks'];
  readonly ownDisk: HungDisksDeps['ownDisk'];
  readonly rowsAtPeers: AutopilotDeps['rowsAtPeers'];
  readonly mayRejoin: RemovalWatchDeps['mayRejoin'];
  /** Whether this node can tell if rights are on. */
  readonly knowsRights: () => boolean;
  /** What this node's row should say about its disk and memory and its readiness. */
  readonly ownState: (row: NodeRow) => NodeChange;
}

export class NodeMembership {
  /** Tells this process from others with the same data: its start by both clocks, one of which has microseconds. */
  readonly runId: string;
  readonly finder: RunFinder;
  readonly directory: NodeDirectory;
  readonly registry: RegistryStore;
  readonly peers: NodePeers;
  readonly links: Links;
  /** Asks other nodes about unknown ones. */
  readonly inquiry: NodeInquiry;
  readonly gossipKeys: NodeGossipKeys;
  readonly removalWatch: RemovalWatch;
  readonly disks: HungDisks;
  readonly #deps: NodeMembershipDeps;
  readonly #autopilot: Autopilot;
  readonly #gossipRejoin: GossipRejoin | undefined;
  readonly #restoredRivals: RestoredRivals | undefined;
  #unsubscribe: (() => void) | undefined;
  /** The name of the cluster in gossip. */
  #name: string;
  #isLeaving = false;

  constructor(deps: NodeMembershipDeps) {
    this.#deps = deps;
    const { data, env, loop, options, ports } = deps;
    const { fail } = deps.lifecycle;
    const { gossip } = deps.sockets ?? {};
    const { nodeId, incarnation, saveNodes: save, clusterId, epoch } = data;
    const { introductions, restored } = data.directory;
    const { deadNodeGraceMs, electionTimeoutMs, join: targets, requestTimeoutMs: timeoutMs } = options;
    const ask = askPeer(env, timeoutMs);
    this.#name = options.clusterName;
    this.directory = new NodeDirectory({ nodeId, incarnation, introductions, save, fail }, data.known);
    this.directory.configure(new Map([...options.peers].filter(([id]) => id !== options.nodeId)));
    const restoredKeyspaces = restoredKeyspaceRows(restored, env.random);
    this.registry = new RegistryStore({ ...env, restoredKeyspaces, shard: loop.requests(SYSTEM_SHARD) }, { timeoutMs });
    const { directory, registry } = this;
    this.runId = `${env.clock.wallMs()}/${env.clock.nowMs()}`;
    this.finder = {
      registeredAddress: (id) => directory.registeredAddress(id),
      runAt: (address, wanted, isRoutine) => findRun(env, address, wanted, isRoutine),
    };
    this.peers = new NodePeers({ data, options, directory, registry, ports });
    if (gossip !== undefined) gossip.suspicions.isRemoved = (id) => directory.lookup(id) === 'removed';
    this.gossipKeys = createGossipKeys({ ...deps, directory });
    const own = (row: NodeRow) => ({
      ...this.peers.self,
      ...ownLimits(deps),
      ...deps.ownState(row),
      roundTripsMs: roundTripsToReport(row.roundTripsMs, this.peers.roundTripsMs()),
      ...ownChange(options, row, this.#isLeaving),
    });
    // Nodes can join only when there is a registry, so none of them sees a cluster that is not closed yet.
    const missingRegistry = () => (deps.knowsRights() ? registryToMake(deps, this.peers.rows()) : undefined);
    const isConnected = (id: number) => ports.transport?.isConnected(id) === true;
    const connected = () => [...directory.peers().keys()].filter(isConnected);
    this.links = new Links({ ...env, loop, connected, askLinks: deps.askLinks, fail }, { nodeId, electionTimeoutMs });
    this.disks = this.#createDisks(isConnected);
    const known = { links: this.links, disks: this.disks, gossipStateOf: this.gossipOf };
    this.#autopilot = new Autopilot(
      { ...env, ...known, loop, registry, rowsAtPeers: deps.rowsAtPeers, own, missingRegistry, fail },
      { nodeId, electionTimeoutMs, deadNodeGraceMs, timeoutMs },
    );
    const named = () => namedPeers({ ...env, gossip }, { clusterId, targets });
    this.inquiry = new NodeInquiry(
      { ...env, named, directory, ask: askPeer(env, INQUIRY_MS), fail },
      { clusterId, epoch },
    );
    const { inquiry } = this;
    const hasLeader = () => loop.shard(SYSTEM_SHARD)?.leader !== undefined;
    this.#gossipRejoin =
      gossip &&
      new GossipRejoin(
        { ...env, gossip, directory, ask, inquiry, hasLeader, isConnected, fail },
        { clusterId, targets },
      );
    const { mayRejoin } = deps;
    this.removalWatch = new RemovalWatch(
      { env, data, loop, directory, registry, ask, named, fail, mayRejoin },
      { deadNodeGraceMs },
    );
    if (gossip !== undefined && restored !== undefined && data.firstVoters.length <= 1) {
      const isAlone = () => directory.peers().size === 0 && registry.local().removed.size === 0;
      const seeksOthers = targets.length > 0;
      this.#restoredRivals = new RestoredRivals({ log: env.log, gossip, isAlone }, { clusterId, seeksOthers });
    }
  }

  /** Call it when the shards are open, before the transport starts. */
  start(): void {
    const { directory, registry, removalWatch } = this;
    directory.learn(registry.local());
    this.#followName(registry.local());
    this.#unsubscribe = registry.onChange((news) => {
      directory.learn(news);
      this.#followName(news);
      removalWatch.learn(news);
    });
    this.#autopilot.start();
    this.#restoredRivals?.start();
    this.#gossipRejoin?.start();
    this.gossipKeys.exchange?.start();
    removalWatch.start();
  }

  /** Undefined without gossip. */
  readonly gossipOf = (nodeId: number): ClusterMember['gossip'] =>
    this.#deps.sockets?.gossip?.stateOf(this.directory.lookup(nodeId) ?? '');

  /** The other voters that are fit to lead, and nearer than one that is. Empty if distance makes no difference. */
  nearSuccessors(voters: readonly number[]): readonly number[] {
    const { nodes } = this.registry.local();
    const { hears } = this.links.own;
    const fit = voters.filter((id) => id !== this.#deps.data.nodeId && hears(id) && isFit(id, nodes, this.disks));
    const near = nearest(nodes, voters, fit);
    return near.length < fit.length ? near : [];
  }

  /** Why clients cannot read: a restored node has met another cluster. */
  readonly readRefusal = (): KvorumError | undefined => this.#restoredRivals?.refusal();

  /** Why clients cannot write: they cannot read, or a new cluster does not tolerate a failure yet. */
  readonly writeRefusal = (): KvorumError | undefined => {
    const refusal = this.#restoredRivals?.refusal();
    if (refusal !== undefined) return refusal;
    const { cluster } = this.registry.local();
    const minimum =
      cluster?.minimumVoters ?? minimumVotersOf(expectedNodesOf(this.#deps), firstCountOf(this.#deps.options.voters));
    if (minimum === 0) return undefined;
    const message = `this new cluster accepts no writes until it has ${minimum} running nodes in total. Start the missing nodes, then try again`;
    return new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
  };

  /** Why this node is not ready yet: clients cannot write, or it lacks the registry or the rights. */
  readyRefusal(): KvorumError | undefined {
    const refusal = this.writeRefusal();
    if (refusal !== undefined) return refusal;
    if (this.directory.hasRegistry && this.registry.local().cluster === undefined) return membersUnwritten();
    return this.#deps.knowsRights() ? undefined : rightsUnknown();
  }

  /** For a backup, which must be possible while the system shard has no quorum: then the local copy counts. */
  readonly settings = async (isLinearizable: boolean): Promise<SettingFields> => {
    const { cluster } = await this.registry.read(isLinearizable).catch((error: unknown) => {
      if (!(error instanceof RegistryError)) throw error;
      return this.registry.local();
    });
    const { data } = this.#deps;
    // Without a registry, only the nodes that will write it know the settings.
    return cluster ?? (data.firstVoters.includes(data.nodeId) ? firstSettings(data) : {});
  };

  /** Calls of members and of nodes that want to join. */
  calls(): ReadonlyMap<string, AnswerCall> {
    const { data, sockets } = this.#deps;
    const { gossip } = sockets ?? {};
    return new Map([
      ...joinCalls({ identity: data, registry: this.registry, directory: this.directory, runAt: this.finder.runAt }),
      answerCall(runCall, () => ({ incarnation: data.incarnation, runId: this.runId })),
      answerCall(diskCall, (report) => this.disks.answer(report)),
      ...(this.gossipKeys.exchange?.calls ?? []),
      ...(gossip === undefined ? [] : [answerCall(gossipCall, () => ({ address: gossip.address }))]),
    ]);
  }

  /**
   * Leaves the cluster for good before a stop, if another node can replace this one in time. Otherwise logs why not,
   * and resolves all the same.
   */
  async leave(cluster: { leaveOnStop(): Promise<void> }): Promise<void> {
    const { data, env, sockets } = this.#deps;
    this.removalWatch.expectRemoval();
    this.#isLeaving = true;
    const replicas = shardsHeldBy(this.registry.local().placement, data.nodeId).length;
    if (replicas > 0)
      env.log.info('this node stops when its replicas have moved to other nodes; to see the moves: kvorum rebalance', {
        replicas,
      });
    try {
      await cluster.leaveOnStop();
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

  /** Idempotent. Running work ends with the node's shards at the latest. */
  async close(): Promise<void> {
    this.#unsubscribe?.();
    this.#restoredRivals?.close();
    this.#gossipRejoin?.close();
    this.gossipKeys.exchange?.close();
    this.inquiry.close();
    this.removalWatch.close();
    void this.#autopilot.close();
    await this.#deps.sockets?.gossip?.close();
  }

  #createDisks(isConnected: (nodeId: number) => boolean): HungDisks {
    const { data, env, lifecycle, options, ownDisk } = this.#deps;
    const { clusterId, incarnation, nodeId } = data;
    const { periodMs } = this.links;
    const connected = () => this.peers.members().filter((node) => node.nodeId !== nodeId && isConnected(node.nodeId));
    const incarnationOf = (id: number) => this.directory.lookup(id);
    const tell: HungDisksDeps['tell'] = (to, report) => askPeer(env, 2 * periodMs)(to, diskCall, report);
    return new HungDisks(
      { ...env, ownDisk, connected, incarnationOf, tell, fail: lifecycle.fail },
      { self: { clusterId, incarnation, nodeId }, pollMs: options.electionTimeoutMs / 2, periodMs },
    );
  }

  /** A cluster keeps the name that it was created with, because new nodes look for it by that name. */
  #followName({ cluster }: Registry): void {
    const { env, sockets } = this.#deps;
    if (cluster === undefined || cluster.name === this.#name) return;
    env.log.info('the option clusterName has no effect: the cluster keeps the name that it was created with', {
      name: cluster.name,
      clusterName: this.#name,
    });
    this.#name = cluster.name;
    sockets?.gossip?.announce({ clusterName: cluster.name });
  }
}
