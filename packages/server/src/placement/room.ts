/**
 * Which nodes have room for a copy of a shard, and which replicas a full node keeps. Pure.
 *
 * The more a copy is needed, the further it may fill its receiver. The gaps between the levels leave room for writes,
 * and keep replicas from moving back and forth. Moves that have started count, and are never cancelled for a level.
 * Rows that old releases have stored lack `room`. While a running node has such a row, there are no levels: it would
 * get every copy that the others refuse.
 */
import { knownVoters, type ShardRow } from '../registry/placement.js';
import type { NodeRow, Registry } from '../registry/registry.js';
import { memoryLevels } from '../shard/node-budget.js';
import { isDraining, isGone, lacksRoom, least, storageRankOf } from './node-choice.js';
import type { PlanShard } from './planner.js';
import { plus, ROOM_ERROR, roomParts, shareOf, shareOfPart, type Use, useOf } from './sizes.js';

/** A repair or a leave fills a node only this far, so that room for writes is left. */
export const SAFE = 0.9;

/**
 * How far a copy may fill its receiver, the lowest first. The first two hold also if the figures are off. At `any`, only
 * the receiver decides.
 */
export const copyLevels = {
  /** It evens out nodes, or spreads a shard over zones. */
  balance: memoryLevels.near - ROOM_ERROR,
  /** It adds a missing replica. */
  repair: SAFE - ROOM_ERROR,
  /** It relieves a full node, or fills a new node as far as the others are. */
  relief: memoryLevels.recovered,
  /** A node leaves or has a new disk, or the shard is restored or has lost all copies but one. */
  any: Number.POSITIVE_INFINITY,
} as const;

/** From here on, a node may be full, since its figures may be off. */
export const FULL = memoryLevels.full - ROOM_ERROR;

const levels = [...Object.values(copyLevels), FULL].sort((a, b) => a - b);

/** The figures of two nodes can differ by this much, although they are equally full. */
export const MARGIN = 2 * ROOM_ERROR;

const NOTHING: Use = { memory: 0, disk: 0 };

/** The position of the lowest level that a share is within. */
function stepOf(share: number): number {
  return levels.findIndex((level) => share <= level);
}

/** The room of all nodes in one registry. */
export class Room {
  readonly #registry: Pick<Registry, 'nodes' | 'placement'>;
  /** By node. Empty while there are no levels. */
  readonly #used = new Map<number, Use>();
  /** {@link stepOf} the nodes that stay, if they had all replicas in equal shares. */
  #meanStep: number | undefined;
  /** The room before the first {@link reserve}, with which the moves were planned. */
  #planned: Room | undefined;

  /** @param holds the lists of nodes that count */
  constructor(registry: Pick<Registry, 'nodes' | 'placement'>, holds: 'holders' | 'wanted' = 'holders') {
    this.#registry = registry;
    const { nodes, placement } = registry;
    const isOld = (node: NodeRow): boolean => node.room === undefined && !node.isNew && !isGone(node, placement);
    if ([...nodes.values()].some(isOld)) return;
    for (const nodeId of nodes.keys()) this.#used.set(nodeId, NOTHING);
    for (const row of placement.shards.values()) for (const nodeId of row[holds]) this.add(nodeId, row);
  }

  /** What its replicas take, together with this one. */
  useOn(node: NodeRow, row?: ShardRow): Use {
    return plus(this.#used.get(node.nodeId) ?? NOTHING, useOf(node, row ? [row] : []));
  }

  /** How full the node is, or would be with a further replica. */
  shareOn(node: NodeRow, row?: ShardRow): number {
    return this.isKnown ? shareOf(node, this.useOn(node, row)) : 0;
  }

  /** Counts a further replica, or with -1 one less. */
  add(nodeId: number, row: ShardRow, times = 1): void {
    const [node, used] = [this.#registry.nodes.get(nodeId), this.#used.get(nodeId)];
    if (node !== undefined && used !== undefined) this.#used.set(nodeId, plus(used, useOf(node, [row]), times));
  }

  /** False while the row of a running node lacks `room`. */
  get isKnown(): boolean {
    return this.#used.size > 0;
  }

  /** Counts a move that starts. False if earlier ones have taken its room, so that it must be planned again. */
  reserve(row: ShardRow, nodeIds: readonly number[]): boolean {
    const planned = (this.#planned ??= new Room(this.#registry));
    const nodes = nodeIds.flatMap((id) => this.#registry.nodes.get(id) ?? []);
    if (nodes.some((node) => stepOf(this.shareOn(node, row)) !== stepOf(planned.shareOn(node, row)))) return false;
    for (const nodeId of nodeIds) this.add(nodeId, row);
    return true;
  }

  /** The nodes that a copy may not go to, and those that it should go to last. @param givers from {@link givers} */
  limitsOf(row: ShardRow, givers: readonly number[] = []): Required<Pick<PlanShard, 'tooLargeFor' | 'tightOn'>> {
    const { nodes, placement } = this.#registry;
    const others = [...nodes.values()].filter(({ nodeId }) => !hasOrGets(row, nodeId));
    const leaves = (node?: NodeRow) => node !== undefined && isDraining(node, placement) && !isGone(node, placement);
    // A leave must fit as a whole, so it spreads its copies evenly over nodes that all have to pass a level.
    const lowest = row.wanted.some((id) => leaves(nodes.get(id))) ? (this.#meanStep ??= this.#stepOfMean()) : 0;
    const tooLargeFor: number[] = [];
    const tightOn: Record<number, number> = {};
    let levelOn: ((node: NodeRow) => number) | undefined;
    for (const node of others) {
      const share = this.shareOn(node, row);
      if (share <= copyLevels.balance && lowest === 0) continue;
      levelOn ??= this.#levels(row, givers);
      if (share > levelOn(node)) tooLargeFor.push(node.nodeId);
      else tightOn[node.nodeId] = Math.max(lowest, stepOf(share));
    }
    return { tooLargeFor, tightOn };
  }

  /** By shard, the full nodes that give it away. Each gives its largest replicas, until it is no longer full. */
  givers(rows: readonly ShardRow[]): ReadonlyMap<number, readonly number[]> {
    const givers = new Map<number, number[]>();
    const full = [...this.#registry.nodes.values()].filter((node) => storageRankOf(node) === 'full');
    const afterMoves = full.length === 0 ? this : new Room(this.#registry, 'wanted');
    const fits = (row: ShardRow, node: NodeRow): boolean =>
      storageRankOf(node) === 'usable' && this.shareOn(node, row) <= copyLevels.relief;
    for (const node of full) {
      const { nodeId } = node;
      // Its disk is no longer full with half of what a copy must leave free (`storage/free-space.ts`).
      const disk = node.room?.disk && { ...node.room.disk, keptBytes: (node.room.disk.keptBytes ?? 0) / 2 };
      const giver = { ...node, room: { ...node.room, disk } };
      const held = rows.filter((row) => hasOrGets(row, nodeId));
      for (const row of held.sort((a, b) => this.shareOn(node, b) - this.shareOn(node, a))) {
        const isNeeded = () =>
          afterMoves.shareOn(giver) > copyLevels.relief - MARGIN && this.#takers(row).some((taker) => fits(row, taker));
        const stays = row.wanted.includes(nodeId);
        if (stays && this.isKnown && !isNeeded()) continue;
        if (stays) afterMoves.add(nodeId, row, -1);
        givers.getOrInsert(row.id, []).push(nodeId);
      }
    }
    return givers;
  }

  /** The nodes that could get a further replica, if they have room for it. */
  #takers(row: ShardRow): readonly NodeRow[] {
    const { nodes, placement } = this.#registry;
    return [...nodes.values()].filter(
      (node) => !hasOrGets(row, node.nodeId) && !isDraining(node, placement) && !lacksRoom(node, row.keyspace),
    );
  }

  #stepOfMean(): number {
    const { nodes, placement } = this.#registry;
    const staying = [...nodes.values()].filter((node) => !isDraining(node, placement) && !node.isInMemory);
    if (!this.isKnown || staying.length === 0) return 0;
    const replicas = [...placement.shards.values()].flatMap((row) => row.wanted.map(() => row));
    const shares = roomParts.map((name) => {
      const sum = (field: 'limitBytes' | 'otherBytes', orElse: number): number =>
        staying.reduce((total, { room }) => total + (room?.[name]?.[field] ?? orElse), 0);
      const all = { limitBytes: sum('limitBytes', Number.POSITIVE_INFINITY), otherBytes: sum('otherBytes', 0) };
      return shareOfPart(all, useOf({}, replicas)[name]);
    });
    return stepOf(Math.max(...shares));
  }

  /** How far a copy of this shard may fill each node. */
  #levels(row: ShardRow, givers: readonly number[]): (node: NodeRow) => number {
    const { nodes, placement } = this.#registry;
    const { replicas = 0, state } = placement.keyspaces.get(row.keyspace) ?? {};
    const voters = knownVoters(row);
    const live = [...nodes.values()].filter((node) => {
      const mayGet = !isDraining(node, placement) && !lacksRoom(node, row.keyspace);
      return !isGone(node, placement) && (voters.includes(node.nodeId) || (row.wanted.includes(node.nodeId) && mayGet));
    });
    const staying = live.filter((node) => !isDraining(node, placement) && !givers.includes(node.nodeId));
    if (staying.length >= replicas) return () => copyLevels.balance;
    if (state === 'restoring' || row.recovery !== undefined || live.some((node) => isDraining(node, placement)))
      return () => copyLevels.any;
    const level = staying.length < live.length ? copyLevels.relief : copyLevels.repair;
    // A copy without a parent comes from a restore or a recovery. Any other single replica is what the operator chose.
    const isLast = live.length < 2 && (voters.length > live.length || (row.origin === 'copy' && !row.parent));
    // A single node gets the second copy, so that a third does not come with it.
    const second = isLast ? least(this.#takers(row), [(node) => this.shareOn(node, row)]) : undefined;
    const likeOthers = Math.min(copyLevels.relief, Math.max(...live.map((node) => this.shareOn(node))) + MARGIN);
    const youngest = voters.length > live.length ? Math.max(...nodes.keys()) : undefined;
    return (node) => {
      if ((node === second && staying.length === live.length) || voters.includes(node.replaces ?? 0))
        return copyLevels.any;
      const hasNoMore = (other: NodeRow) =>
        roomParts.every((name) => this.useOn(node, row)[name] <= this.useOn(other)[name]);
      const isReplacement = node.isNew || (node.nodeId === youngest && live.some(hasNoMore));
      return Math.max(level, isReplacement ? likeOthers : 0);
    };
  }
}

function hasOrGets(row: ShardRow, nodeId: number): boolean {
  return row.wanted.includes(nodeId) || knownVoters(row).includes(nodeId);
}
