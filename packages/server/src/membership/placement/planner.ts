/**
 * Decides which nodes should hold each shard, and which of them should lead. Pure.
 *
 * It starts from the present placement and changes as little as it can. It gives each shard its number of replicas,
 * keeps zones apart, and evens out the replicas: first those of each keyspace, then all together.
 */
import { REPLICAS_PER_NODE_MAX } from './placement.js';
import { Ring } from './ring.js';

export interface PlanNode {
  readonly nodeId: number;
  readonly zone: string;
  /** `full`: keeps its replicas, but gets no more. `draining`: keeps only those that no other node can take. */
  readonly status: 'usable' | 'full' | 'draining';
}

export interface PlanShard {
  readonly id: number;
  readonly keyspace: string;
  readonly replicas: number;
  /** Where it is now, its leader first. Nodes that are not in the input lose their replica in any case. */
  readonly nodes: readonly number[];
}

/** The nodes of each shard, its leader first. The order of the input does not matter. */
export function planPlacement(nodes: readonly PlanNode[], shards: readonly PlanShard[]): Map<number, number[]> {
  const ring = new Ring();
  const loads = [...nodes].sort((a, b) => a.nodeId - b.nodeId).map((node) => new Load(node));
  const byId = new Map(loads.map((load) => [load.nodeId, load]));
  const drafts = [...shards].sort((a, b) => a.id - b.id).map((shard): Draft => ({ ...shard, on: [] }));
  const staying = loads.filter(({ status }) => status !== 'draining');
  const presentOf = (draft: Draft): Load[] => draft.nodes.flatMap((nodeId) => byId.get(nodeId) ?? []);
  for (const draft of drafts) for (const load of presentOf(draft)) if (load.status !== 'draining') load.add(draft);
  for (const draft of drafts) fit(draft, staying, ring);
  evenOutKeyspaces(staying, ring);
  evenOut(staying, replicaMoves(ring));
  for (const draft of drafts) {
    for (const load of presentOf(draft))
      if (load.status === 'draining' && draft.on.length < draft.replicas) load.add(draft);
  }
  chooseLeaders(drafts, staying, ring);
  return new Map(drafts.map((draft) => [draft.id, nodesOf(draft)]));
}

/** A shard while it is planned. */
interface Draft extends PlanShard {
  readonly on: Load[];
  leader?: Load | undefined;
}

/** What the plan gives a node so far. */
class Load implements PlanNode {
  readonly nodeId: number;
  readonly zone: string;
  readonly status: PlanNode['status'];
  readonly shards = new Set<Draft>();
  readonly led = new Set<Draft>();
  readonly #byKeyspace = new Map<string, number>();

  constructor({ nodeId, zone, status }: PlanNode) {
    this.nodeId = nodeId;
    this.zone = zone;
    this.status = status;
  }

  /** Its replicas of the keyspace of this shard. */
  siblings({ keyspace }: Draft): number {
    return this.#byKeyspace.get(keyspace) ?? 0;
  }

  canTake(draft: Draft): boolean {
    const isAllowed = this.status === 'usable' || draft.nodes.includes(this.nodeId);
    return isAllowed && this.shards.size < REPLICAS_PER_NODE_MAX && !this.shards.has(draft);
  }

  add(draft: Draft): void {
    this.shards.add(draft);
    this.#byKeyspace.set(draft.keyspace, this.siblings(draft) + 1);
    draft.on.push(this);
  }

  remove(draft: Draft): void {
    this.shards.delete(draft);
    this.#byKeyspace.set(draft.keyspace, this.siblings(draft) - 1);
    draft.on.splice(draft.on.indexOf(this), 1);
  }

  lead(draft: Draft): void {
    draft.leader?.led.delete(draft);
    draft.leader = this;
    this.led.add(draft);
  }
}

/** Gives a shard its number of replicas, in as many zones as possible. */
function fit(draft: Draft, nodes: readonly Load[], ring: Ring): void {
  const costs = [
    (node: Load) => inZone(draft, node),
    (node: Load) => node.siblings(draft),
    (node: Load) => node.shards.size,
    (node: Load) => ring.distance(draft.id, node.nodeId),
  ];
  const gains = costs.map((cost) => (node: Load) => -cost(node));
  for (;;) {
    const worst = least(draft.on, gains);
    if (draft.on.length > draft.replicas) {
      worst?.remove(draft);
      continue;
    }
    const isComplete = draft.on.length === draft.replicas;
    // A complete shard changes only for a zone that has at least two of its replicas fewer.
    const inZoneMax = isComplete && worst !== undefined ? inZone(draft, worst) - 2 : draft.replicas;
    if (inZoneMax < 0) return;
    const takers = nodes.filter((node) => inZone(draft, node) <= inZoneMax && node.canTake(draft));
    const best = least(takers, costs);
    if (best === undefined) return;
    if (isComplete) worst?.remove(draft);
    best.add(draft);
  }
}

/** Within each zone, until the nodes differ by at most one replica of each keyspace. */
function evenOutKeyspaces(nodes: readonly Load[], ring: Ring): void {
  const { costs, move } = replicaMoves(ring);
  for (let hasMoved = true; hasMoved; ) {
    hasMoved = false;
    for (const from of nodes) {
      for (const draft of [...from.shards]) {
        if (!from.shards.has(draft) || from.siblings(draft) < 2) continue;
        const isShort = (node: Load): boolean => node.siblings(draft) <= from.siblings(draft) - 2;
        const takers = nodes.filter((node) => node.zone === from.zone && isShort(node) && node.canTake(draft));
        const to = least(takers, [(node) => node.siblings(draft), (node) => node.shards.size]);
        if (to === undefined) continue;
        const movable = [...from.shards].filter((other) => other.keyspace === draft.keyspace && to.canTake(other));
        move({ draft: least(movable, costs(from, to)) ?? draft, from, to });
        hasMoved = true;
      }
    }
  }
}

interface Move {
  readonly draft: Draft;
  readonly from: Load;
  readonly to: Load;
}

/** What is evened out: replicas, or leaders. */
interface Moves {
  readonly shardsOf: (node: Load) => ReadonlySet<Draft>;
  readonly isAllowed: (draft: Draft, from: Load, to: Load) => boolean;
  /** Where the shard can go from this node without copying more data than the plan does already. */
  readonly freeTargets: (draft: Draft, from: Load, nodes: readonly Load[]) => readonly Load[];
  /** To choose among the shards that can make the same move. */
  readonly costs: (from: Load, to: Load) => readonly ((draft: Draft) => number)[];
  readonly move: (move: Move) => void;
}

function replicaMoves(ring: Ring): Moves {
  const isPresent = (draft: Draft, { nodeId }: Load): boolean => draft.nodes.includes(nodeId);
  return {
    shardsOf: (node) => node.shards,
    // Neither the zones of the shard nor the balance of its keyspace get worse.
    isAllowed: (draft, from, to) =>
      to.canTake(draft) &&
      to.siblings(draft) < from.siblings(draft) &&
      (to.zone === from.zone || inZone(draft, to) < inZone(draft, from)),
    freeTargets: (draft, from, nodes) => (isPresent(draft, from) ? [] : nodes),
    costs: (from, to) => [
      (draft) => Number(isPresent(draft, from)) - Number(isPresent(draft, to)),
      (draft) => ring.distance(draft.id, to.nodeId),
    ],
    move({ draft, from, to }) {
      from.remove(draft);
      to.add(draft);
    },
  };
}

/** Until no node has two more than another that could take one of them. */
function evenOut(nodes: readonly Load[], moves: Moves): void {
  const sizeOf = (node: Load): number => moves.shardsOf(node).size;
  for (let hasMoved = true; hasMoved; ) {
    hasMoved = false;
    // A node without a move is tried again only in the next pass.
    const givers = new Set(nodes);
    while (givers.size > 0) {
      const most = Math.max(...[...givers].map(sizeOf));
      const fullest = [...givers].filter((node) => sizeOf(node) === most);
      const short = nodes.filter((node) => sizeOf(node) <= most - 2).sort((a, b) => sizeOf(a) - sizeOf(b));
      if (short.length === 0) break;
      const chain = freeChain(fullest, short, nodes, moves) ?? singleMove(fullest, short, moves);
      if (chain === undefined) for (const node of fullest) givers.delete(node);
      else for (const move of chain) moves.move(move);
      hasMoved ||= chain !== undefined;
    }
  }
}

/**
 * Free moves that lead from a giver to the first possible taker, each node on the way passing on as much as it gets.
 * A breadth-first search.
 */
function freeChain(givers: readonly Load[], takers: readonly Load[], nodes: readonly Load[], moves: Moves) {
  const chains = new Map<Load, readonly Move[]>(givers.map((node) => [node, []]));
  for (const [from, chain] of chains) {
    for (const draft of moves.shardsOf(from)) {
      if (chains.size === nodes.length) break;
      if (chain.some((move) => move.draft === draft)) continue;
      for (const to of moves.freeTargets(draft, from, nodes)) {
        if (chains.has(to) || !moves.isAllowed(draft, from, to)) continue;
        chains.set(to, [...chain, { draft, from, to }]);
        if (to === takers[0]) return chains.get(to);
      }
    }
  }
  const taker = takers.find((node) => chains.has(node));
  return taker && chains.get(taker);
}

function singleMove(givers: readonly Load[], takers: readonly Load[], moves: Moves): Move[] | undefined {
  for (const to of takers) {
    for (const from of givers) {
      const movable = [...moves.shardsOf(from)].filter((draft) => moves.isAllowed(draft, from, to));
      const draft = least(movable, moves.costs(from, to));
      if (draft !== undefined) return [{ draft, from, to }];
    }
  }
  return undefined;
}

/** A leader that keeps its replica stays, unless another node leads too few shards. */
function chooseLeaders(drafts: readonly Draft[], nodes: readonly Load[], ring: Ring): void {
  const candidates = ({ on }: Draft): Load[] => on.filter(({ status }) => status !== 'draining');
  for (const draft of drafts) {
    const present = candidates(draft).find(({ nodeId }) => nodeId === draft.nodes[0]);
    present?.lead(draft);
  }
  for (const draft of drafts.filter(({ leader }) => leader === undefined)) {
    least(candidates(draft), [({ led }) => led.size, ({ nodeId }) => ring.distance(draft.id, nodeId)])?.lead(draft);
  }
  evenOut(nodes, {
    shardsOf: (node) => node.led,
    isAllowed: (draft, _from, to) => to.shards.has(draft),
    freeTargets: candidates,
    costs: () => [],
    move: ({ draft, to }) => to.lead(draft),
  });
}

/** The leader, then the others by id, so that equal plans are equal lists. */
function nodesOf({ on, leader }: Draft): number[] {
  const others = on.filter((node) => node !== leader).sort((a, b) => a.nodeId - b.nodeId);
  return [...(leader === undefined ? [] : [leader]), ...others].map(({ nodeId }) => nodeId);
}

/** The replicas of a shard in the zone of a node. */
function inZone({ on }: Draft, { zone }: Load): number {
  return on.reduce((sum, node) => sum + Number(node.zone === zone), 0);
}

/** The first item with the lowest cost; each further cost decides between those that are equal so far. */
function least<T>(items: readonly T[], costs: readonly ((item: T) => number)[]): T | undefined {
  let best = items;
  for (const cost of costs) {
    if (best.length <= 1) break;
    const values = best.map(cost);
    const lowest = Math.min(...values);
    best = best.filter((_, at) => values[at] === lowest);
  }
  return best[0];
}
