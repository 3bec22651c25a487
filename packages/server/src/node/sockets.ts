/** The sockets by which nodes find each other before the transport runs: the peer port and gossip. */
import { keysProblem } from '../membership/gossip-keys/configured-keys.js';
import { GossipKeys, type RingStore } from '../membership/gossip-keys/gossip-keys.js';
import { ClusterGossip } from '../membership/gossip/cluster-gossip.js';
import type { GossipMeta } from '../membership/gossip-meta.js';
import { STARTING_RUN } from '../membership/calls/find-run.js';
import { type AnswerCall, answerCall, routeCalls } from '../membership/calls/peer-calls.js';
import { ipOf } from '../membership/join/find-seeds.js';
import { type JoinRequest, runCall } from '../membership/calls/call-table.js';
import { answerWhileStarting } from '../cluster/health/fetch-stats.js';
import type { Env } from '../env/env.js';
import { formatAddress } from '../options/address.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { OptionError } from '../options/option-error.js';
import { CallListener } from '../transport/calls/call-listener.js';
import { GossipKeyError } from '../transport/gossip/key-ring.js';
import { PeerPort } from '../transport/peer-port.js';
import { version } from './version.js';

/** What a node tells the others about itself. */
export type SelfDescription = Pick<JoinRequest, 'incarnation' | 'peerAddress' | 'clientAddress' | 'zone' | 'version'>;

export interface NodeSockets {
  /** The transport takes it over. */
  readonly port: PeerPort;
  /** Answers on the port until the transport does; close it then. */
  readonly listener: CallListener;
  /** Calls that the listener answers, by name. */
  readonly calls: Map<string, AnswerCall>;
  /** Undefined if gossip is off. */
  readonly gossip: ClusterGossip | undefined;
  readonly self: SelfDescription;
}

/** The node that opens the sockets. */
export interface SocketsOwner
  extends Pick<GossipMeta, 'incarnation' | 'nodeId' | 'clusterId' | 'expectedNodes' | 'isRestored'> {
  /** Default: from the options and the port. */
  readonly peerAddress?: string | undefined;
  /** Whether it is or was a member, and so has the gossip keys of its cluster. */
  readonly hasCluster: boolean;
  readonly ringStore: RingStore;
}

/**
 * Fails with a NetworkError if an address is in use, and with an OptionError if the file with gossip keys is invalid.
 */
export async function openSockets(env: Env, options: ResolvedNodeOptions, owner: SocketsOwner): Promise<NodeSockets> {
  const { incarnation, nodeId, clusterId, expectedNodes, isRestored, hasCluster, ringStore } = owner;
  const port = await PeerPort.open(env.network, options.peerAddress);
  const calls = new Map([
    answerWhileStarting(incarnation),
    answerCall(runCall, () => ({ incarnation, runId: STARTING_RUN })),
  ]);
  const listener = new CallListener({ env, port, onCall: routeCalls(calls) });
  try {
    const { advertisePeerAddress, advertiseClientAddress, clientAddress, zone = '' } = options;
    const client = advertiseClientAddress ?? clientAddress;
    const self = {
      incarnation,
      peerAddress: owner.peerAddress ?? formatAddress(advertisePeerAddress ?? port.address),
      // Port 0 becomes a real port only when the client port opens; the node's row in the registry has it then.
      clientAddress: client === undefined || client.port === 0 ? '' : formatAddress(client),
      zone,
      version,
    };
    const keys = await openKeys(env, options, ringStore);
    if (hasCluster) await keys?.join();
    const gossip = await startGossip(env, options, { ...self, nodeId, clusterId, expectedNodes, isRestored }, keys);
    return { port, listener, calls, gossip, self };
  } catch (error) {
    await listener.close();
    await port.close();
    throw error;
  }
}

/** Idempotent. */
export async function closeSockets({ gossip, listener, port }: NodeSockets): Promise<void> {
  await Promise.all([gossip?.close(), listener.close()]);
  await port.close();
}

async function openKeys(env: Env, options: ResolvedNodeOptions, store: RingStore): Promise<GossipKeys | undefined> {
  if (options.gossipAddress === undefined) return undefined;
  try {
    return await GossipKeys.open({ env, store }, options);
  } catch (error) {
    if (!(error instanceof GossipKeyError)) throw error;
    throw new OptionError(keysProblem(options, error));
  }
}

async function startGossip(
  env: Env,
  options: ResolvedNodeOptions,
  self: Omit<GossipMeta, 'clusterName'>,
  keys: GossipKeys | undefined,
): Promise<ClusterGossip | undefined> {
  const { gossipAddress, advertiseGossipAddress, clusterName, role } = options;
  if (gossipAddress === undefined) return undefined;
  const gossip = new ClusterGossip(
    { ...env, network: env.plainNetwork ?? env.network },
    {
      address: await ipOf(env.names, gossipAddress),
      advertisedAddress: advertiseGossipAddress && (await ipOf(env.names, advertiseGossipAddress)),
      preset: options.gossipPreset,
      protocol: options.gossipProtocol,
      label: options.gossipLabel,
      keys,
    },
    { ...self, clusterName, role: role === 'learner' ? role : undefined },
  );
  await gossip.start();
  return gossip;
}
