/** The nodes of a demo with their ports, directories and command lines. */
import { dirname, join } from 'node:path';
import { oddUpTo } from '@kvorum/server/options/voters.js';

/** The default HTTP port of node 1. */
export const DEMO_PORT_DEFAULT = 30_080;
/** The port of the dashboard of a demo on the default ports. Others take any free port, and keep it. */
export const DASHBOARD_PORT_DEFAULT = 30_079;
/** Default distance from HTTP ports to peer ports, and from peer ports to gossip ports. */
const PORT_DISTANCE = 1000;
/** The maximum number of nodes. */
export const DEMO_NODES_MAX = 9;
/** Shorter than in production, so that users see a dead node being replaced. */
const DEAD_NODE_GRACE = '30s';

export interface DemoOptions {
  readonly dir: string;
  /** The ports of node 1. Other nodes use the next ones. */
  readonly port: number;
  readonly peerPort: number;
  /** Undefined for a demo of an earlier version, whose nodes are fixed. */
  readonly gossipPort: number | undefined;
}

/** Where a node runs. */
export interface NodePlace {
  /** From 1. Directory and log are named after it. */
  readonly place: number;
  /**
   * The id of the node that last ran there; 0: it has not joined yet. Equal to `place` until the node gets a new id,
   * because it was removed or lost its data.
   */
  readonly nodeId: number;
  readonly port: number;
  readonly peerPort: number;
  readonly gossipPort: number | undefined;
  readonly url: string;
  readonly dataDir: string;
  readonly logPath: string;
}

/** A node with its command line. */
export interface NodePlan extends NodePlace {
  /** The arguments of `kvorum`. */
  readonly args: readonly string[];
}

/** The other ports of node 1 for an HTTP port. */
export function defaultPorts(port: number): { readonly peerPort: number; readonly gossipPort: number } {
  return { peerPort: port + PORT_DISTANCE, gossipPort: port + 2 * PORT_DISTANCE };
}

/** The ids of the nodes of a new demo. */
export function firstNodeIds(count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => at + 1);
}

export function nodeName(nodeId: number): string {
  return nodeId === 0 ? 'the new node' : `node ${nodeId}`;
}

/** The places of nodes with these ids. */
export function placesOf(
  { dir, port, peerPort, gossipPort }: DemoOptions,
  nodeIds: readonly number[],
): readonly NodePlace[] {
  return nodeIds.map((nodeId, at) => ({
    place: at + 1,
    nodeId,
    port: port + at,
    peerPort: peerPort + at,
    gossipPort: gossipPort === undefined ? undefined : gossipPort + at,
    url: `http://127.0.0.1:${port + at}`,
    dataDir: join(dir, `node-${at + 1}`),
    logPath: join(dir, `node-${at + 1}.log`),
  }));
}

/**
 * The command line for a node. Node 1 creates the cluster, and the others join it. Once it exists (`isFounded`), all
 * nodes join.
 */
export function planNode(place: NodePlace, all: readonly NodePlace[], isFounded: boolean): NodePlan {
  const { port, peerPort, gossipPort, dataDir } = place;
  const addresses = ['--peer-address', `127.0.0.1:${peerPort}`, '--client-address', `127.0.0.1:${port}`];
  const way = gossipPort === undefined ? fixedPeers(place, all) : wayIn(place, gossipPort, all, isFounded);
  // Small segments, to save disk space.
  const rest = [
    '--demo-routes',
    '--wal-segment-bytes',
    '8MiB',
    '--log-format',
    'json',
    '--supervised',
    dirname(dataDir),
  ];
  return { ...place, args: ['serve', '--cluster-name', 'demo', '--data-dir', dataDir, ...addresses, ...way, ...rest] };
}

function fixedPeers({ place }: NodePlace, all: readonly NodePlace[]): readonly string[] {
  const peers = all.map((each) => `${each.place}=127.0.0.1:${each.peerPort}`).join(',');
  return ['--node-id', String(place), '--peers', peers];
}

function wayIn(
  { place }: NodePlace,
  gossipPort: number,
  all: readonly NodePlace[],
  isFounded: boolean,
): readonly string[] {
  const others = all.filter((each) => each.place !== place).map((each) => `127.0.0.1:${each.gossipPort}`);
  const isFounder = others.length === 0 || (place === 1 && !isFounded);
  const gossip = ['--gossip-address', `127.0.0.1:${gossipPort}`, '--gossip-preset', 'local'];
  const founding = ['--bootstrap', '--voters', String(votersOf(all.length))];
  // At first all nodes request the id of their place. Later it is in the data directory.
  const joining = ['--join', others.join(','), ...(isFounded ? [] : ['--node-id', String(place)])];
  return [...gossip, '--dead-node-grace-ms', DEAD_NODE_GRACE, ...(isFounder ? founding : joining)];
}

/** The number of voters: odd, at most seven. */
export function votersOf(nodeCount: number): number {
  return Math.min(7, oddUpTo(nodeCount));
}
