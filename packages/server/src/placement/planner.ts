/**
 * Decides which nodes should hold each shard, and which of them should lead. Pure.
 *
 * It starts from the present placement and lets the ring choose the nodes for replicas that are missing or must move.
 * `optimize.ts` then corrects what such single choices get wrong: of the plans that keep zones apart and are most even,
 * the result is one that copies the fewest replicas.
 */
import type { NodeRow } from '../registry/registry.js';
import { nearest } from './distances.js';
import { byZone, copies, DraftNode, type DraftShard } from './draft.js';
import { countInZone, least, type StorageRank, storageRanks } from './node-choice.js';
import { optimize } from './optimize.js';
import { Ring } from './ring.js';

export interface PlanNode extends Pick<NodeRow, 'roundTripsMs'> {
  readonly nodeId: number;
  readonly zone: string;
  /** `full` and `draining` nodes get no new replicas. A draining one keeps only those that no other node can take. */
  readonly status: StorageRank | 'draining';
  /** It keeps its replicas, but gets no more. */
  readonly isAway?: boolean;
  /** Default: the usual limit. */
  readonly replicasMax?: number | undefined;
}

export interface PlanShard {
  readonly id: number;
  readonly keyspace: string;
  readonly replicas: number;
  /** Where it is now, its leader first. Nodes that are not in the input lose their replica in any case. */
  readonly nodes: readonly number[];
  /** Nodes that have no room for it. */
  readonly tooLargeFor?: readonly number[];
  /** By node: how tight it would make its room, from 1 up. It goes to a tighter node only if it has to. */
  readonly tightOn?: Readonly<Record<number, number>>;
  /** Full nodes that need not give it away. */
  readonly keptBy?: readonly number[];
}

/** The nodes of each shard, its leader first. The order of the input does not matter. */
export function planPlacement(nodes: readonly PlanNode[], shards: readonly PlanShard[]): Map<number, number[]> {
  const ring = new Ring();
  const sorted = [...shards].sort((a, b) => a.id - b.id);
  const byId = new Map(nodes.map((node) => [node.nodeId, node]));
  const staying = nodes.filter(({ status }) => status !== 'draining').sort((a, b) => a.nodeId - b.nodeId);
  const replicas = assignByRank(staying, sorted, ring);
  const votersOf = (shard: PlanShard): number[] => {
    const draining = shard.nodes.filter((nodeId) => byId.get(nodeId)?.status === 'draining');
    return [...(replicas.get(shard.id) ?? []), ...draining].slice(0, shard.replicas);
  };
  const fitNodes = staying.filter(({ status }) => status !== 'full');
  const fitIds = new Set(fitNodes.map(({ nodeId }) => nodeId));
  const mayLead = (voters: readonly number[]) =>
    nearest(
      byId,
      voters,
      voters.filter((id) => fitIds.has(id)),
    );
  const candidates = new Map(sorted.map((shard) => [shard.id, mayLead(votersOf(shard))]));
  // Leadership is placed like a single replica.
  const leaders = assign(
    fitNodes.map((node) => ({ ...node, zone: '' })),
    sorted.map((shard) => ({ ...shard, replicas: 1, nodes: shard.nodes.slice(0, 1) })),
    ({ id }, nodeId) => candidates.get(id)?.includes(nodeId) === true,
    ring,
  );
  const nodesOf = (shard: PlanShard): number[] => {
    const all = votersOf(shard);
    const [leader = all[0]] = leaders.get(shard.id) ?? [];
    // The others by id, so that equal plans are equal lists.
    return all.sort((a, b) => Number(b === leader) - Number(a === leader) || a - b);
  };
  return new Map(sorted.map((shard) => [shard.id, nodesOf(shard)]));
}

/** For each shard, nodes rank by their storage, then by their room. A rank gets what better ones could not take. */
function assignByRank(nodes: readonly PlanNode[], shards: readonly PlanShard[], ring: Ring): Map<number, number[]> {
  const byId = new Map(nodes.map((node) => [node.nodeId, node]));
  const steps = 1 + shards.reduce((most, { tightOn = {} }) => Math.max(most, ...Object.values(tightOn)), 0);
  const rankOf = ({ nodes: present, tooLargeFor, tightOn, keptBy }: PlanShard, nodeId: number): number | undefined => {
    const node = byId.get(nodeId);
    if (node === undefined || !(present.includes(nodeId) || (takesReplicas(node) && !tooLargeFor?.includes(nodeId))))
      return undefined;
    const status = node.status === 'full' && keptBy?.includes(nodeId) ? 'usable' : node.status;
    return storageRanks.findIndex((one) => one === status) * steps + (tightOn?.[nodeId] ?? 0);
  };
  const plan = new Map<PlanShard, readonly PlanNode[]>(shards.map((shard) => [shard, []]));
  for (let rank = 0; rank < storageRanks.length * steps; rank += 1) {
    const rest = shards.filter((shard) => (plan.get(shard)?.length ?? 0) < shard.replicas);
    const isOfRank = (shard: PlanShard, nodeId: number) => rankOf(shard, nodeId) === rank;
    const ofRank = nodes.filter(({ nodeId }) => rest.some((shard) => isOfRank(shard, nodeId)));
    if (ofRank.length === 0) continue;
    const chosen = assign(ofRank, rest, isOfRank, ring, plan);
    for (const shard of rest) plan.set(shard, chosen.get(shard.id)?.flatMap((id) => byId.get(id) ?? []) ?? []);
  }
  return new Map([...plan].map(([{ id }, on]) => [id, on.map(({ nodeId }) => nodeId)]));
}

export function takesReplicas({ status, isAway }: PlanNode): boolean {
  return (status === 'usable' || status === 'memory') && isAway !== true;
}

/** @param earlier by shard, the nodes that have it in any case */
function assign(
  planNodes: readonly PlanNode[],
  planShards: readonly PlanShard[],
  isAllowed: (shard: PlanShard, nodeId: number) => boolean,
  ring: Ring,
  earlier: ReadonlyMap<PlanShard, readonly PlanNode[]> = new Map(),
): Map<number, number[]> {
  const draftOf = ({ nodeId, zone, replicasMax }: PlanNode): DraftNode => new DraftNode(nodeId, zone, replicasMax);
  const nodes = planNodes.map(draftOf);
  // What a node has already counts towards even nodes, and cannot move.
  for (const [{ id, keyspace }, holders] of earlier)
    for (const holder of holders)
      nodes[planNodes.indexOf(holder)]?.add({ id, keyspace, replicas: 0, present: [], allowed: [], on: [] });
  const shards = planShards.map((shard): DraftShard => {
    const { id, keyspace, replicas, nodes: present } = shard;
    const allowed = nodes.filter(({ nodeId }) => isAllowed(shard, nodeId));
    return { id, keyspace, replicas, present, allowed, on: earlier.get(shard)?.map(draftOf) ?? [] };
  });
  for (const shard of shards) for (const node of shard.allowed) if (copies(shard, node) === 0) node.add(shard);
  for (const shard of shards) fit(shard, ring);
  for (const some of [nodes, ...byZone(nodes).values()]) evenOut(some, ring);
  optimize(nodes, shards);
  return new Map(shards.map(({ id, on }) => [id, on.map(({ nodeId }) => nodeId)]));
}

/**
 * Gives a shard its number of replicas. It takes the next nodes clockwise, and skips those in zones that it has and
 * those that have more than others.
 */
function fit(shard: DraftShard, ring: Ring): void {
  const costs = [
    (node: DraftNode) => countInZone(shard.on, node.zone),
    (node: DraftNode) => node.countOf(shard.keyspace),
    (node: DraftNode) => node.shards.size,
    (node: DraftNode) => ring.distance(shard.id, node.nodeId),
  ];
  const gains = costs.map((cost) => (node: DraftNode) => -cost(node));
  const movable = () => shard.on.filter((node) => shard.allowed.includes(node));
  while (shard.on.length > shard.replicas) least(movable(), gains)?.remove(shard);
  while (shard.on.length < shard.replicas) {
    const free = shard.allowed.filter((node) => node.hasRoom && !shard.on.includes(node));
    if (free.length === 0) return;
    least(free, costs)?.add(shard);
  }
}

/** The emptiest node takes from the fullest the shard that is nearest to it on the ring, as long as zones allow it. */
function evenOut(nodes: readonly DraftNode[], ring: Ring): void {
  for (;;) {
    const from = least(nodes, [({ shards }) => -shards.size]);
    const to = least(nodes, [({ shards }) => shards.size]);
    if (from === undefined || to === undefined || from.shards.size - to.shards.size <= 1) return;
    const shard = least(from.movableTo(to), [
      ({ keyspace }) => to.countOf(keyspace) - from.countOf(keyspace),
      (one) => copies(one, to) - copies(one, from),
      ({ id }) => ring.distance(id, to.nodeId),
    ]);
    if (shard === undefined) return;
    from.remove(shard);
    to.add(shard);
  }
}
