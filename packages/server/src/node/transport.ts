/** Opens the transport of a node, which connects its shards to those of other nodes. */
import type { NodeMembership } from './membership.js';
import type { NodeParts } from './node-parts.js';
import { featureLevel } from './status.js';
import { version } from './version.js';
import type { ForwardHost } from '../forwarding/forward-host.js';
import { formatAddress } from '../options/address.js';
import { PLACED_SNAPSHOTS_MAX } from '../shard/snapshots/snapshot-slots.js';
import type { CallHandler } from '../transport/calls/call-host.js';
import { protocolFor } from '../transport/feature-protocols.js';
import { PROTOCOL_MAX } from '../transport/handshake-codec.js';
import { PeerTransport } from '../transport/peer-transport.js';
import type { PeerIdentities } from '../transport/transport.js';
import { TRANSPORT_DEFAULTS } from '../transport/transport-options.js';

export interface TransportDeps
  extends Pick<NodeParts, 'data' | 'deps' | 'env' | 'loop' | 'lifecycle' | 'options' | 'ports' | 'sockets'> {
  readonly membership: Pick<NodeMembership, 'directory' | 'finder' | 'inquiry' | 'peers' | 'runId'>;
  readonly onCall: CallHandler;
  readonly forwardHost: Pick<ForwardHost, 'accept'>;
  /** Called when all configured nodes are known. */
  readonly onComplete: () => void;
}

/**
 * A single node needs no transport. With `peers` in the options it has one even if it removed the others, because they
 * look for their cluster here. Fails with a NetworkError if the peer address is in use.
 */
export async function openTransport(parts: TransportDeps): Promise<void> {
  const { data, deps, env, loop, membership, onCall, options, ports, sockets } = parts;
  const { directory, finder, runId } = membership;
  const peers = directory.peers();
  if (peers.size === 0 && sockets === undefined && options.peers.size <= 1) return;
  const { clusterId, epoch, nodeId, incarnation } = data;
  const { protocolMax = PROTOCOL_MAX, windowBytesMin = TRANSPORT_DEFAULTS.windowBytesMin } = deps;
  const { peerAddress, clientAddress, zone } = membership.peers.self;
  const identity = {
    ...{ clusterId, epoch, nodeId, incarnation, runId, peerAddress, clientAddress, zone, version, protocolMax },
    // A peer must be able to read what the shards here contain.
    get protocolMin() {
      return protocolFor(featureLevel(loop.all));
    },
  };
  const transport = new PeerTransport(
    {
      env,
      identity,
      identities: incarnationsOf(parts),
      finder,
      onCall,
      onForwarding: parts.forwardHost.accept,
      onDialFailed: (peer, address) => directory.dialFailed(peer, address),
      port: sockets?.port,
    },
    {
      ...TRANSPORT_DEFAULTS,
      listen: options.peerAddress,
      peers,
      windowBytesMin,
      placedSnapshotsMax: PLACED_SNAPSHOTS_MAX,
      peerQueueBytesMax: options.peerQueueBytes,
      connectTimeoutMs: options.connectTimeoutMs,
      snapshotBytesPerSecond: options.snapshotBytesPerSecond,
    },
  );
  directory.onChange(() => transport.setPeers(directory.peers()));
  ports.peerAddress = formatAddress(await transport.start(loop.inbox));
  await sockets?.listener.close();
  ports.transport = transport;
}

/**
 * Known nodes, for handshakes. Also reacts to new information: the last node has connected, a node is unknown, the disk
 * fails.
 */
function incarnationsOf({ lifecycle, membership, onComplete }: TransportDeps): PeerIdentities {
  const { directory, inquiry } = membership;
  const saved = async (change: Promise<void>): Promise<void> => {
    try {
      await change;
    } catch (error) {
      lifecycle.fail(error);
      throw error;
    }
    if (directory.isComplete()) onComplete();
  };
  return {
    lookup: (nodeId) => {
      const known = directory.lookup(nodeId);
      if (known === 'unknownNode') inquiry.unknownPeerSeen();
      return known;
    },
    register: (nodeId, incarnation) => saved(directory.register(nodeId, incarnation)),
    isConfirmed: (nodeId) => directory.isConfirmed(nodeId),
    confirm: (nodeId) => saved(directory.confirm(nodeId)),
    isComplete: () => directory.isComplete(),
  };
}
