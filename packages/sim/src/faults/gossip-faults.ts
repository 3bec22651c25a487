/**
 * Faults of gossip in clusters that manage their own membership: machines whose address changes, and an attacker who
 * sends false gossip. Gossip only finds and suspects nodes, so a lie can cost a connection attempt, but never a vote
 * (docs/architecture.md).
 */
import type { PacketMessage } from '@kvorum/core/swim/message.js';
import { encodePacketMessage } from '@kvorum/core/swim/wire/packet-message.js';
import { SERF_VERSIONS } from '@kvorum/core/swim/versions.js';
import { encodeGossipMeta } from '@kvorum/server/internal/membership/gossip-meta.js';
import { randomHexId } from '@kvorum/server/internal/storage/directory/data-directory.js';
import type { FaultKind } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { hasPeers } from '../membership/draw-founding.js';
import { chance, integerIn, pick } from '../world/chance.js';
import type { FaultyCluster } from './cluster-faults.js';

type GossipFault = 'addressChange' | 'gossipLies';

const LIAR = 'liar';
const GOSSIP_PORT = 7946;
const PEER_PORT = 2380;
const LIES_MAX = 20;
/** Gossip incarnations start with the seconds of the wall clock. */
const INCARNATION_GUESS_MAX = 5;

/** Each function returns whether it injected a fault. */
export const gossipFaults: Record<GossipFault & FaultKind, (cluster: FaultyCluster) => boolean> = {
  addressChange(cluster) {
    const machine = pick(cluster.random, cluster.machines);
    if (hasPeers(cluster.knobs) || !machine.isOn) return false;
    machine.kill();
    cluster.addresses.move(machine.name);
    cluster.log(`${machine.name} is at ${cluster.addresses.ipOf(machine.name)} from now on`);
    cluster.startLater(machine);
    return true;
  },
  gossipLies(cluster) {
    const { random, machines, network, knobs } = cluster;
    if (hasPeers(knobs)) return false;
    const lies = Array.from({ length: integerIn(random, 1, LIES_MAX) }, () => {
      return { to: pick(random, machines).name, bytes: drawLie(cluster) };
    });
    cluster.log(`${lies.length} lies in gossip`);
    void network
      .host(LIAR)
      .bindDatagrams({ host: LIAR, port: 0 }, () => undefined)
      .then((socket) => {
        for (const { to, bytes } of lies) socket.send(bytes, { host: to, port: GOSSIP_PORT });
        return socket.close();
      });
    return true;
  },
};

function drawLie(cluster: FaultyCluster): Uint8Array {
  const { random, machines } = cluster;
  const bytes = encodePacketMessage(drawMessage(cluster, pick(random, machines), pick(random, machines)));
  if (chance(random, 0.1)) bytes[integerIn(random, 0, bytes.length - 1)] = integerIn(random, 0, 255);
  return bytes;
}

/** A forged message about one machine that claims to come from another. */
function drawMessage(cluster: FaultyCluster, about: Machine, other: Machine): PacketMessage {
  const { random, addresses, queue } = cluster;
  const node = chance(random, 0.8) ? about.directoryId() : undefined;
  const name = node ?? randomHexId(random);
  const incarnation =
    Math.floor((about.processor?.wallMs() ?? queue.nowMs) / 1000) + integerIn(random, 0, INCARNATION_GUESS_MAX);
  const from = other.directoryId() ?? randomHexId(random);
  const kind = pick(random, ['suspect', 'dead', 'left', 'alive', 'alive'] as const);
  if (kind === 'suspect') return { type: 'suspect', incarnation, node: name, from };
  if (kind !== 'alive') return { type: 'dead', incarnation, node: name, from: kind === 'left' ? name : from };
  const host = chance(random, 0.5) ? addresses.ipOf(other.name) : `10.9.9.${integerIn(random, 1, 254)}`;
  const meta = encodeGossipMeta({
    nodeId: pick(random, [0, about.nodeId, other.nodeId, integerIn(random, 1, 20)]),
    incarnation: chance(random, 0.7) ? name : randomHexId(random),
    clusterId: chance(random, 0.7) ? other.node?.status().clusterId : randomHexId(random),
    clusterName: chance(random, 0.9) ? 'kvorum' : 'other',
    peerAddress: `${host}:${PEER_PORT}`,
    clientAddress: '',
    zone: '',
    version: '',
    expectedNodes: pick(random, [0, cluster.knobs.expectedNodes]),
  });
  return {
    type: 'alive',
    incarnation,
    node: name,
    address: { host, port: GOSSIP_PORT },
    meta,
    versions: SERF_VERSIONS,
  };
}
