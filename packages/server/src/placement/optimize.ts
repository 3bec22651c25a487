/**
 * Turns a draft into the best one with the same number of replicas per shard. Deterministic.
 *
 * A placement is a flow in which each unit is a replica: from its shard, through the shard's share of a zone and the
 * node's share of the keyspace, to the node and then the sink. Each further unit on an edge costs more than the one
 * before, so the cheapest flow is the most even one. A flow is the cheapest when no cycle of changes has a negative cost
 * (Klein, "A primal method for minimal cost flows", 1967). Bellman-Ford finds such cycles.
 */
import { byZone, copies, type DraftNode, type DraftShard } from './draft.js';
import { countInZone } from './node-choice.js';

/** What matters, most first: zones, an even keyspace, even nodes. A copy costs 1. */
const ZONE = 2 ** 36;
const KEYSPACE = 2 ** 24;
const NODE = 2 ** 12;

export function optimize(nodes: readonly DraftNode[], shards: readonly DraftShard[]): void {
  const { vertices } = new Graph(nodes, shards);
  const queue = new Set(vertices);
  let from: Vertex;
  let isChanged = false;
  const relax: Relax = (to, cost) => {
    if (isChanged || from.distance + cost >= to.distance) return;
    const cycle = pathBetween(to, from);
    if (cycle === undefined) {
      to.distance = from.distance + cost;
      to.parent = from;
      queue.add(to);
      return;
    }
    apply(cycle);
    isChanged = true;
    // Only edges between these vertices have changed. Distances stay, and save most of the next search.
    for (const vertex of cycle) {
      vertex.parent = undefined;
      queue.add(vertex);
    }
  };
  for (from of queue) {
    queue.delete(from);
    isChanged = false;
    from.edges(relax);
  }
}

type Relax = (to: Vertex, cost: number) => void;

/** An edge from a vertex with a node to one with a shard takes the replica away; the reverse adds it. */
interface Vertex {
  readonly node: DraftNode | undefined;
  readonly shard: DraftShard | undefined;
  /** Calls `relax` for each change that is possible now. */
  readonly edges: (relax: Relax) => void;
  distance: number;
  parent: Vertex | undefined;
}

/** The vertices from `last` back to `first`, if the shortest path to `last` leads through `first`. */
function pathBetween(first: Vertex, last: Vertex): Vertex[] | undefined {
  const path = [];
  for (let vertex: Vertex | undefined = last; vertex !== undefined; vertex = vertex.parent) {
    path.push(vertex);
    if (vertex === first) return path;
  }
  return undefined;
}

function apply(backwards: readonly Vertex[]): void {
  for (const [at, to] of backwards.entries()) {
    const from = backwards[(at + 1) % backwards.length];
    if (to.shard !== undefined) from?.node?.remove(to.shard);
    else if (from?.shard !== undefined) to.node?.add(from.shard);
  }
}

class Graph {
  readonly vertices: Vertex[] = [];
  readonly #sink: Vertex;
  readonly #nodes = new Map<DraftNode, Vertex>();
  /** A node's share of each keyspace with several shards. Other keyspaces need none. */
  readonly #shares = new Map<string, Map<DraftNode, Vertex>>();
  /** A shard's share of each zone. */
  readonly #zones = new Map<DraftShard, Map<string, Vertex>>();

  constructor(nodes: readonly DraftNode[], shards: readonly DraftShard[]) {
    this.#sink = this.#vertex(undefined, undefined, (relax) => {
      for (const [{ shards: held }, vertex] of this.#nodes) if (held.size > 0) relax(vertex, -NODE * held.size);
    });
    for (const node of nodes) this.#addNode(node);
    const seen = new Set<string>();
    for (const { keyspace } of shards) {
      if (seen.has(keyspace) && !this.#shares.has(keyspace)) this.#addShares(keyspace);
      seen.add(keyspace);
    }
    for (const shard of shards) this.#addShard(shard);
  }

  #addNode(node: DraftNode): void {
    const edges = (relax: Relax): void => {
      if (node.hasRoom) relax(this.#sink, NODE * (node.shards.size + 1));
      for (const shard of node.shards) {
        const share = this.#shares.get(shard.keyspace)?.get(node);
        if (share === undefined) this.#takeAway(node, shard, relax);
        else relax(share, -KEYSPACE * node.countOf(shard.keyspace));
      }
    };
    this.#nodes.set(node, this.#vertex(node, undefined, edges));
  }

  #addShares(keyspace: string): void {
    const shareOf = (node: DraftNode, whole: Vertex): Vertex =>
      this.#vertex(node, undefined, (relax) => {
        relax(whole, KEYSPACE * (node.countOf(keyspace) + 1));
        for (const shard of node.shards) if (shard.keyspace === keyspace) this.#takeAway(node, shard, relax);
      });
    this.#shares.set(keyspace, new Map([...this.#nodes].map(([node, whole]) => [node, shareOf(node, whole)])));
  }

  #addShard(shard: DraftShard): void {
    const zones = new Map<string, Vertex>();
    const targets = this.#shares.get(shard.keyspace) ?? this.#nodes;
    const whole = this.#vertex(undefined, undefined, (relax) => {
      for (const [zone, vertex] of zones) relax(vertex, ZONE * (countInZone(shard.on, zone) + 1));
    });
    for (const [zone, nodes] of byZone(shard.allowed)) {
      const edges = (relax: Relax): void => {
        if (countInZone(shard.on, zone) > 0) relax(whole, -ZONE * countInZone(shard.on, zone));
        for (const node of nodes) {
          const target = shard.on.includes(node) ? undefined : targets.get(node);
          if (target !== undefined) relax(target, copies(shard, node));
        }
      };
      zones.set(zone, this.#vertex(undefined, shard, edges));
    }
    this.#zones.set(shard, zones);
  }

  #takeAway(node: DraftNode, shard: DraftShard, relax: Relax): void {
    const zone = this.#zones.get(shard)?.get(node.zone);
    if (zone !== undefined) relax(zone, -copies(shard, node));
  }

  #vertex(node: DraftNode | undefined, shard: DraftShard | undefined, edges: Vertex['edges']): Vertex {
    const vertex = { node, shard, edges, distance: 0, parent: undefined };
    this.vertices.push(vertex);
    return vertex;
  }
}
