/**
 * How a node joins its cluster. First, its data directory says who it is: a member returns as itself. A node without a
 * cluster creates one (`bootstrap`, or restored data), or looks for one until it is admitted (`join`,
 * `bootstrapExpect`). See docs/membership.md.
 */
import { KvorumError } from '@kvorum/protocol';
import { Coordination } from '../membership/bootstrap/coordination.js';
import { EMPTY_BOOK } from '../membership/bootstrap/promise-book.js';
import { decodeBook } from '../membership/bootstrap/promise-file.js';
import { type AskPeer, askPeer } from '../membership/calls/peer-calls.js';
import { ringOf } from '../membership/gossip-keys/ring-store.js';
import { ClusterSearch, type Found, JoinRefusedError } from '../membership/join/cluster-search.js';
import { findSeeds } from '../membership/join/find-seeds.js';
import type { JoinRequest } from '../membership/calls/call-table.js';
import { encodeNodes, nodesOfRows } from '../membership/known-nodes.js';
import { saveAddresses } from '../recovery/last-addresses.js';
import type { NodeRow } from '../registry/registry.js';
import type { Env } from '../env/env.js';
import type { Address } from '../env/network.js';
import { waitUntil } from '../env/wait-until.js';
import { type NodeData, readNodeData } from './node-data.js';
import { clusterOfOldData, openOwnData, peersBut, peersOfOldData } from './rejoin.js';
import { closeSockets, type NodeSockets, openSockets } from './sockets.js';
import { formatAddress, isLoopback } from '../options/address.js';
import { gossipBeside } from '../options/membership-rules.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { refuseOpenPeerPort } from '../options/open-ports.js';
import { optionWarnings } from '../options/option-warnings.js';
import { randomHexId } from '../storage/directory/data-directory.js';
import { type MemberData, renewCandidate } from '../storage/directory/member-directory.js';
import { MemoryDirectory } from '../storage/directory/memory-directory.js';
import { PROTOCOL_MAX, PROTOCOL_MIN } from '../transport/handshake-codec.js';
import { TRANSPORT_DEFAULTS } from '../transport/transport-options.js';
import type { WaitingPorts } from './waiting-ports.js';

/** Within this time, each running member has tried to connect to a missing one. */
const LISTEN_MS = TRANSPORT_DEFAULTS.knockMs + 2 * TRANSPORT_DEFAULTS.connectTimeoutMs;

/** What a node needs while it looks for its cluster. */
export interface Search {
  /** Cancels the search. */
  readonly signal: AbortSignal | undefined;
  /** Opens the ports that tell clients and probes what the node waits for. */
  readonly openPorts: () => Promise<WaitingPorts>;
  readonly bootstrapCheckMs?: number | undefined;
}

/** A node that its cluster knows. The caller closes `data` and `sockets`. */
export interface JoinedNode {
  readonly data: NodeData;
  /** It has become a member in this start. */
  readonly isNew: boolean;
  /** Undefined for a single node that no other can join. */
  readonly sockets: NodeSockets | undefined;
  /** The options in effect: the data directory takes precedence over what was given. */
  readonly options: ResolvedNodeOptions;
}

/**
 * Resolves when the node is a member, however long that takes. Fails with a NetworkError (address in use), a
 * JoinRefusedError, the signal's reason, an OptionError, DataDirectoryError or DiskError.
 */
export async function joinCluster(env: Env, given: ResolvedNodeOptions, search: Search): Promise<JoinedNode> {
  const directory = await openOwnData(env, given, peerAddressOf(given));
  const options = { ...given, gossipAddress: given.gossipAddress ?? gossipAddressOf(directory, given) };
  // First, because the problem may be why the node finds no cluster.
  for (const warning of optionWarnings(options)) env.log.warn(warning);
  return openMember({ env, directory, options, search });
}

/** A node started without options for other nodes still uses gossip if its data says that others can join it. */
function gossipAddressOf({ expectsOthers }: MemberData, options: ResolvedNodeOptions): Address | undefined {
  return expectsOthers && options.peers.size === 1 ? gossipBeside(options) : undefined;
}

/** A node that is joining its cluster. */
interface Joining {
  readonly env: Env;
  /** Closed when joining fails. */
  readonly directory: MemberData;
  readonly options: ResolvedNodeOptions;
  readonly search: Search;
}

async function openMember(joining: Joining): Promise<JoinedNode> {
  const { env, directory, options } = joining;
  const isNew = directory.identity === undefined;
  try {
    return { ...(await openAdmitted(joining)), isNew };
  } catch (error) {
    if (!(isNew && error instanceof JoinRefusedError && error.wasRemoved)) throw error;
    env.log.warn(
      'this node was removed from the cluster while it was joining; it joins again with a new id, so there is nothing to do',
    );
    const isKept = options.storage !== 'memory';
    const renewed = isKept ? await renewCandidate(env, options.dataDir) : new MemoryDirectory(env.random);
    return openMember({ ...joining, directory: renewed });
  }
}

async function openAdmitted(joining: Joining): Promise<Omit<JoinedNode, 'isNew'>> {
  const { env, directory, options } = joining;
  let sockets: NodeSockets | undefined;
  try {
    if (directory.expectsOthers || options.gossipAddress !== undefined) {
      refuseOpenPeerPort(options);
      await directory.openToOthers();
      sockets = await openSocketsOf(env, directory, options);
      if (directory.identity === undefined) {
        await becomeMember(joining, sockets);
        await sockets.gossip?.keys?.join();
      }
      const { nodeId = 0, clusterId } = directory.identity ?? {};
      sockets.gossip?.announce({ nodeId, clusterId, expectedNodes: 0 });
    }
    const peerAddress = sockets?.self.peerAddress ?? listedAddress(options) ?? formatAddress(options.peerAddress);
    const data = await readNodeData(directory, options, peerAddress);
    if (options.peers.size > 1 || data.known.nodes.some(({ nodeId }) => nodeId !== data.nodeId))
      refuseOpenPeerPort(options);
    await saveAddresses(env.log, directory, options);
    if (directory.restored !== undefined && data.known.nodes.every(({ nodeId }) => nodeId === data.nodeId)) {
      // Before it serves, so that two restored nodes never both accept a write (membership/join/restored-rivals.ts).
      await sockets?.gossip?.meet((await findSeeds(env.names, options.join)).addresses);
    }
    return { data, sockets, options };
  } catch (error) {
    if (sockets !== undefined) await closeSockets(sockets);
    await directory.close();
    throw error;
  }
}

function openSocketsOf(env: Env, directory: MemberData, options: ResolvedNodeOptions): Promise<NodeSockets> {
  const { incarnation, hasOldData, identity, restored } = directory;
  const { nodeId = 0, clusterId } = identity ?? {};
  return openSockets(env, options, {
    ...{ incarnation, nodeId, clusterId },
    peerAddress: listedAddress(options),
    expectedNodes: hasOldData || restored !== undefined ? 0 : (options.bootstrapExpect ?? 0),
    isRestored: restored === undefined ? undefined : true,
    hasCluster: identity !== undefined || hasOldData,
    ringStore: ringOf(env, directory, options.dataDir),
  });
}

/** The address that other nodes are to use, as far as it is known before the port is open. */
function peerAddressOf(options: ResolvedNodeOptions): string {
  return listedAddress(options) ?? formatAddress(options.advertisePeerAddress ?? options.peerAddress);
}

/** This node's address in `peers`, as `host:port`. */
function listedAddress({ nodeId, peers }: ResolvedNodeOptions): string | undefined {
  const address = peers.size > 1 ? peers.get(nodeId) : undefined;
  return address && formatAddress(address);
}

/** Saves the node's identity: that of the first node of a new cluster, or the one that the cluster assigned. */
async function becomeMember(joining: Joining, sockets: NodeSockets): Promise<void> {
  const { env, directory, options } = joining;
  const knownPeers = [
    ...new Set([...peersBut(options, options.nodeId), ...(await peersOfOldData(env, directory, options))]),
  ];
  if (options.peers.size > 0 && knownPeers.length === 0) {
    const message = `the data directory ${options.dataDir} belongs to no cluster yet: set the option join, or the option bootstrap for a new cluster`;
    throw new KvorumError('INVALID_ARGUMENT', message);
  }
  // A node that had a cluster returns to it, and never creates another one.
  const mayMake = (options.bootstrap || directory.restored !== undefined) && !directory.hasOldData;
  if (mayMake && options.role === 'learner') {
    const message = `the data directory ${options.dataDir} was restored from a backup, so this node creates the cluster and must vote: remove the option role, or restore on another node and empty this directory`;
    throw new KvorumError('INVALID_ARGUMENT', message);
  }
  if (mayMake) await refuseWhenPromised(directory, options);
  if (mayMake && directory.restored === undefined) await refuseWhenExpected(joining, sockets);
  const found: Found = mayMake ? { kind: 'make' } : await findCluster(joining, knownPeers, sockets);
  if (found.kind === 'joined') {
    const { nodes, ...identity } = found.answer;
    await directory.becomeMember(identity, encodeNodes(directory.incarnation, nodesOfRows(nodes)));
    env.log.info('joined the cluster', { cluster: identity.clusterId, nodeId: identity.nodeId });
    return;
  }
  const nodeId = options.nodeId === 0 ? 1 : options.nodeId;
  const row: NodeRow = { nodeId, ...sockets.self, state: 'active' };
  const identity = { nodeId, clusterId: randomHexId(env.random), epoch: 1, firstVoters: [nodeId] };
  await directory.becomeMember(identity, encodeNodes(directory.incarnation, nodesOfRows([row])));
  env.log.info('created a new cluster', { cluster: identity.clusterId, name: options.clusterName, nodeId });
}

/** With `bootstrapExpect`, another node may have relied on this one and created the cluster, or may still do so. */
async function refuseWhenPromised(directory: MemberData, { dataDir }: ResolvedNodeOptions): Promise<void> {
  const saved = await directory.read('PROMISES');
  const { holder } = saved === undefined ? EMPTY_BOOK : decodeBook(directory.incarnation, saved);
  if (holder === undefined || holder === directory.incarnation) return;
  const message = `in an earlier run, this node began to create a cluster with other nodes, and that cluster may exist. To join it, replace the option bootstrap with the option join. To create a separate cluster, first delete the contents of the data directory "${dataDir}"`;
  throw new KvorumError('INVALID_ARGUMENT', message);
}

/** The disk may be new or not mounted. The other members then still connect to the peer address of this node. */
async function refuseWhenExpected({ env, options, search }: Joining, { listener, self }: NodeSockets): Promise<void> {
  if (isLoopback((options.advertisePeerAddress ?? options.peerAddress).host)) return;
  const { bootstrapCheckMs = LISTEN_MS } = search;
  const text = `checking for ${bootstrapCheckMs / 1000} seconds that no running cluster has a member at this address`;
  env.log.info(text);
  (await search.openPorts()).reportWait(text);
  const isOver = () => listener.lastHello !== undefined || search.signal?.aborted === true;
  await waitUntil(env.clock, env.clock.nowMs() + bootstrapCheckMs, isOver);
  search.signal?.throwIfAborted();
  if (listener.lastHello === undefined) return;
  const { nodeId, clusterId } = listener.lastHello;
  const message = `node ${nodeId} of the running cluster ${clusterId} expects a member at ${self.peerAddress}, but the data directory "${options.dataDir}" has no data, so this node would create a second cluster. Check that its disk is mounted. If the data is lost, replace the option bootstrap with the option join. To create a new cluster, first stop all nodes of the old one`;
  throw new KvorumError('INVALID_ARGUMENT', message);
}

async function findCluster(
  { env, directory, options, search }: Joining,
  knownPeers: readonly string[],
  { calls, gossip, self }: NodeSockets,
): Promise<Found> {
  const { clusterName, bootstrapExpect = 0, peers, role } = options;
  const expected = directory.hasOldData ? 0 : bootstrapExpect;
  const ask: AskPeer = askPeer(env, options.requestTimeoutMs);
  const coordination =
    expected === 0
      ? undefined
      : new Coordination(
          { log: env.log, ask, save: (content) => directory.write('PROMISES', content) },
          { own: directory.incarnation, clusterName, expected },
          await directory.read('PROMISES'),
        );
  for (const [name, answer] of coordination?.calls() ?? []) calls.set(name, answer);
  const request: JoinRequest = {
    ...self,
    clusterName,
    clusterId: await clusterOfOldData(env, directory),
    protocolMin: PROTOCOL_MIN,
    protocolMax: PROTOCOL_MAX,
    // With `peers`, no id is requested, because the configured id belongs to the node that this one replaces.
    nodeId: options.nodeId === 0 || peers.size > 0 ? undefined : options.nodeId,
    pin: role === 'learner' ? role : undefined,
    isInMemory: options.storage === 'memory' || undefined,
    isNew: true,
    replaces: directory.replaces,
  };
  const ports = await search.openPorts();
  const deps = { ...env, gossip, ask, coordination, onWait: ports.reportWait };
  const { signal } = search;
  return new ClusterSearch(deps, { request, targets: options.join, knownPeers, expected, signal }).run();
}
