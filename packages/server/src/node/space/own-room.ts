/**
 * The planner, which places replicas, must not send one to a node that it would fill. This file is the node's capacity
 * report: it measures disk and memory twice a second, for the node's row in the registry.
 *
 * The registry has the size of each shard already. So the node reports only its limits, and what it uses beyond those
 * sizes. The planner can then compute the effect of a move before it happens (`placement/sizes.ts`). Small changes are
 * not reported (a deadband), because each report is a Raft write.
 *
 * For example, a node may use 1,000 MiB for keys. It uses 400 MiB, and the sizes of its shards add up to 350 MiB. It
 * reports the limit and 50 MiB of other use. With another shard of 100 MiB, the planner expects it to be half full.
 */
import { waitingForRoom } from '../../cluster/health/room-warnings.js';
import { copyLevels, Room } from '../../placement/room.js';
import { isRoomOutdated, shareOfPart, type Use, useOf } from '../../placement/sizes.js';
import { isPlaced } from '../../registry/placement.js';
import type { NodeRoom, NodeRow, Registry } from '../../registry/registry.js';
import type { RegistryStore } from '../../registry/registry-store.js';
import type { NodeParts } from '../node-parts.js';
import type { IncomingCopies } from './incoming-copies.js';

export interface OwnRoomDeps extends Pick<NodeParts, 'budget' | 'data' | 'lifecycle' | 'loop' | 'space' | 'storage'> {
  readonly registry: Pick<RegistryStore, 'local'>;
}

/** The figures of one moment. A disk without a limit has an infinite one. */
interface Measured {
  readonly shards: readonly number[];
  readonly used: Use;
  /** The use that surely belongs to no replica that the planner can move. */
  readonly unplaced: Use;
  readonly limits: Use;
}

const MEASURE_MS = 500;

/** One per node. */
export class OwnRoom {
  readonly #deps: OwnRoomDeps;
  readonly #copies: Pick<IncomingCopies, 'receivedBytes'>;
  #measured: Measured | undefined;
  #nextMs = 0;
  #repair: { readonly registry: Registry; readonly isHeldUp: boolean } | undefined;

  constructor(deps: OwnRoomDeps, copies: Pick<IncomingCopies, 'receivedBytes'>) {
    this.#deps = deps;
    this.#copies = copies;
  }

  /** Without keyspaces, no replica moves, and nothing is measured. */
  tick(nowMs: number): void {
    const { lifecycle, registry, space } = this.#deps;
    if (nowMs < this.#nextMs || registry.local().placement.keyspaces.size === 0) return;
    this.#nextMs = Number.POSITIVE_INFINITY;
    const note = (): void => {
      this.#measured = this.#measure();
      this.#nextMs = nowMs + MEASURE_MS;
    };
    space.measure().then(note).catch(lifecycle.fail);
  }

  /** Whether a missing replica waits because this disk is too small for it. No snapshot is offered in that case. */
  get holdsUpRepair(): boolean {
    const registry = this.#deps.registry.local();
    const node = registry.nodes.get(this.#deps.data.nodeId);
    if (node?.room?.disk === undefined) return false;
    if (this.#repair?.registry !== registry) {
      const waiting = waitingForRoom(registry).find(({ row }) => !row.planned.includes(node.nodeId));
      const use = waiting && new Room(registry).useOn(node, waiting.row);
      this.#repair = {
        registry,
        isHeldUp: use !== undefined && shareOfPart(node.room.disk, use.disk) > copyLevels.repair,
      };
    }
    return this.#repair.isHeldUp;
  }

  /** The capacity for the node's row in the registry; the present one unless that is outdated. */
  of(row: NodeRow): NodeRoom | undefined {
    if (this.#measured === undefined) return row.room;
    const { registry, space } = this.#deps;
    const { shards, used, unplaced, limits } = this.#measured;
    const { placement } = registry.local();
    const rows = shards.flatMap((id) => placement.shards.get(id) ?? []);
    const ofReplicas = useOf(row, rows);
    // Shard sizes that are too high are about to be corrected, and the node would then look emptier than it is.
    const otherBytes = (name: keyof Use): number => Math.max(unplaced[name], used[name] - ofReplicas[name]);
    const part = (name: keyof Use, keptBytes?: number) =>
      Number.isFinite(limits[name])
        ? { limitBytes: limits[name], otherBytes: otherBytes(name), ...(keptBytes && { keptBytes }) }
        : undefined;
    const room = { memory: part('memory'), disk: part('disk', space.bytesAt('newReplica') - space.bytesAt('full')) };
    return row.room === undefined || isRoomOutdated(row.room, room) ? room : row.room;
  }

  #measure(): Measured {
    const { budget, loop, space, storage } = this.#deps;
    const open = [...loop.all].filter(({ machine }) => machine !== undefined);
    const disk = storage.diskBytes() ?? 0;
    const aboveReserve = (space.bytes ?? Number.POSITIVE_INFINITY) - space.bytesAt('full');
    // Under a quota, a full disk still shows free space.
    const free = storage.nodeLog.isNoSpace ? Math.min(0, aboveReserve) : aboveReserve;
    return {
      shards: open.map(({ shard }) => shard),
      used: { memory: budget.countOf(open), disk },
      unplaced: { memory: budget.countOf(open.filter(({ shard }) => !isPlaced(shard))), disk: 0 },
      limits: { memory: budget.plan.data, disk: Math.max(1, disk + free + this.#copies.receivedBytes) },
    };
  }
}
