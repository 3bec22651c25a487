/** A placement while it is planned: which node has which shard, and the counts that the planner compares. */
import { REPLICAS_PER_NODE_MAX } from '../registry/placement.js';
import { countInZone } from './node-choice.js';

export interface DraftShard {
  readonly id: number;
  readonly keyspace: string;
  readonly replicas: number;
  /** The nodes that have it today, so that it costs nothing to leave it there. */
  readonly present: readonly number[];
  /** The nodes that may get it. */
  readonly allowed: readonly DraftNode[];
  readonly on: DraftNode[];
}

export class DraftNode {
  readonly nodeId: number;
  readonly zone: string;
  readonly shards = new Set<DraftShard>();
  readonly #replicasMax: number;
  readonly #byKeyspace = new Map<string, number>();

  constructor(nodeId: number, zone: string, replicasMax = REPLICAS_PER_NODE_MAX) {
    this.#replicasMax = replicasMax;
    this.nodeId = nodeId;
    this.zone = zone;
  }

  get hasRoom(): boolean {
    return this.shards.size < this.#replicasMax;
  }

  /** Its shards of one keyspace. */
  countOf(keyspace: string): number {
    return this.#byKeyspace.get(keyspace) ?? 0;
  }

  /** Its shards that another node could take, while their zones stay as even. */
  movableTo(to: DraftNode): readonly DraftShard[] {
    const keepsZones = ({ on }: DraftShard): boolean =>
      this.zone === to.zone || countInZone(on, to.zone) < countInZone(on, this.zone);
    return [...this.shards].filter(
      (one) => to.hasRoom && !one.on.includes(to) && keepsZones(one) && one.allowed.includes(to),
    );
  }

  add(shard: DraftShard): void {
    this.shards.add(shard);
    this.#byKeyspace.set(shard.keyspace, this.countOf(shard.keyspace) + 1);
    shard.on.push(this);
  }

  remove(shard: DraftShard): void {
    this.shards.delete(shard);
    this.#byKeyspace.set(shard.keyspace, this.countOf(shard.keyspace) - 1);
    shard.on.splice(shard.on.indexOf(this), 1);
  }
}

/** 1 if the node needs a copy of the shard, else 0. */
export function copies({ present }: DraftShard, { nodeId }: DraftNode): number {
  return present.includes(nodeId) ? 0 : 1;
}

export function byZone(nodes: readonly DraftNode[]): ReadonlyMap<string, readonly DraftNode[]> {
  return Map.groupBy(nodes, ({ zone }) => zone);
}
