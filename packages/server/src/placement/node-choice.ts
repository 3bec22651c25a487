/**
 * Which nodes suit a shard, for the votes of shards 0 and 1 and for placed replicas alike: first by their storage,
 * then those in the zone that has the fewest of the shard's voters. Pure.
 */
import type { Placement } from '../registry/placement.js';
import type { NodeRow } from '../registry/registry.js';

/** Lower is better. */
export type Cost<T> = (item: T) => number;

/**
 * The best first. A node holds a vote or a replica only while better nodes are too few. A full disk still has its data
 * after a power failure, so it comes before memory.
 */
export const storageRanks = ['usable', 'full', 'memory'] as const;
export type StorageRank = (typeof storageRanks)[number];

export function storageRankOf(node: NodeRow | undefined): StorageRank {
  if (node?.isInMemory === true) return 'memory';
  return isFull(node) ? 'full' : 'usable';
}

/** Whether a new replica of the keyspace would not fit on the node, by its own word. */
export function lacksRoom(node: NodeRow | undefined, keyspace: string): boolean {
  return isFull(node) || node?.noRoomFor?.includes(keyspace) === true;
}

/** A full node gets no new replica, and leads only if no other voter can. */
export function isFull(node: Pick<NodeRow, 'isShortOfSpace'> | undefined): boolean {
  return node?.isShortOfSpace === true;
}

/** Whether a node should hold no replicas: it is leaving, lost, pinned as a learner, or dead. */
export function isDraining(row: NodeRow | undefined, { deadNodes }: Placement): boolean {
  return row?.state !== 'active' || row.pin === 'learner' || deadNodes.includes(row.nodeId);
}

/** Whether the node's replicas count as missing. */
export function isGone({ nodeId, state }: NodeRow, { deadNodes }: Placement): boolean {
  return state === 'lost' || deadNodes.includes(nodeId);
}

/** Whether the failure of one zone leaves no majority of these voters. */
export function needsOneZone(voters: readonly Pick<NodeRow, 'zone'>[]): boolean {
  return voters.some(({ zone }) => 2 * countInZone(voters, zone) >= voters.length);
}

/** Whether `count` of these nodes can be chosen so that a majority survives the loss of any zone. */
export function canSpread(nodes: readonly Pick<NodeRow, 'zone'>[], count: number): boolean {
  const zones = [...new Set(nodes.map(({ zone }) => zone))];
  return zones.reduce((sum, zone) => sum + Math.min(countInZone(nodes, zone), Math.ceil(count / 2) - 1), 0) >= count;
}

/** How many of `voters` fail together with a zone. Nodes without a zone count as one zone. */
export function countInZone(voters: readonly Pick<NodeRow, 'zone'>[], zone: string): number {
  return voters.reduce((sum, voter) => sum + Number(voter.zone === zone), 0);
}

/** The cost of a node's vote beside those of the other `voters`. */
export function voteCost(nodes: ReadonlyMap<number, NodeRow>, nodeId: number, voters: readonly number[]): number {
  const node = nodes.get(nodeId);
  const others = voters.flatMap((id) => (id === nodeId ? [] : (nodes.get(id) ?? [])));
  // Storage outweighs any number of voters in the same zone.
  return storageRanks.indexOf(storageRankOf(node)) * nodes.size + countInZone(others, node?.zone ?? '');
}

/** The first item with the lowest cost; each further cost decides between those that are equal so far. */
export function least<T>(items: readonly T[], costs: readonly Cost<T>[]): T | undefined {
  let best = items;
  for (const cost of costs) {
    if (best.length <= 1) break;
    const values = best.map(cost);
    const lowest = Math.min(...values);
    best = best.filter((_, at) => values[at] === lowest);
  }
  return best[0];
}
