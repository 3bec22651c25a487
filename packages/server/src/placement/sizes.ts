/**
 * How full a node is with some replicas, from the figures in the registry. Pure.
 *
 * The leader of a shard reports its size. A node reports its limits, and what it uses beyond the sizes of its replicas.
 * So a move changes the sums at once, and each node corrects their errors within about a second.
 */
import type { ShardRow } from '../registry/placement.js';
import type { NodeRoom, NodeRow, RoomPart } from '../registry/registry.js';

export type ShardSize = Pick<ShardRow, 'bytes' | 'memoryBytes' | 'diskBytes'>;

/** Bytes of memory and of disk. */
export type Use = Readonly<Record<keyof NodeRoom, number>>;

export const roomParts = ['memory', 'disk'] as const satisfies readonly (keyof NodeRoom)[];

/** A figure that is off by this share of a node's limit is reported again at once. */
export const ROOM_ERROR = 0.01;

/** What replicas of these shards take on a node. */
export function useOf({ isInMemory }: Pick<NodeRow, 'isInMemory'>, shards: readonly ShardSize[]): Use {
  let [memory, disk] = [0, 0];
  for (const { bytes = 0, memoryBytes = 0, diskBytes = bytes } of shards) {
    memory += memoryBytes;
    disk += diskBytes;
  }
  return isInMemory === true ? { memory: memory + disk, disk: 0 } : { memory, disk };
}

/** The share of the memory for keys, or of the disk, that is in use beside these replicas. 0 if it has no known limit. */
export function shareOfPart(part: RoomPart | undefined, replicaBytes: number): number {
  if (part === undefined) return 0;
  const { limitBytes, otherBytes, keptBytes = 0 } = part;
  const usedBytes = otherBytes + replicaBytes;
  return Math.max(usedBytes / limitBytes, Number(usedBytes > limitBytes - keptBytes));
}

/** The higher of the two shares. From 1 on, the replicas do not fit. */
export function shareOf({ room }: NodeRow, { memory, disk }: Use): number {
  return Math.max(shareOfPart(room?.memory, memory), shareOfPart(room?.disk, disk));
}

export function plus(a: Use, b: Use, times = 1): Use {
  return { memory: a.memory + times * b.memory, disk: a.disk + times * b.disk };
}

/** Whether the two sizes of a shard make a difference on this node. */
export function differsOn(node: NodeRow, a: ShardSize, b: ShardSize): boolean {
  const gap = plus(useOf(node, [a]), useOf(node, [b]), -1);
  return roomParts.some((name) => Math.abs(gap[name]) > toleratedBytes(node.room?.[name]));
}

/** Whether a node should write its room into its row again. */
export function isRoomOutdated(reported: NodeRoom, now: NodeRoom): boolean {
  return roomParts.some((name) => {
    const [a, b] = [reported[name], now[name]];
    if (a === undefined || b === undefined) return a !== b;
    const error = Math.abs(a.limitBytes - b.limitBytes) + Math.abs(a.otherBytes - b.otherBytes);
    return error > toleratedBytes(b) || a.keptBytes !== b.keptBytes;
  });
}

/** The limit of a disk can be next to nothing. */
function toleratedBytes(part: RoomPart | undefined): number {
  return part === undefined ? Infinity : Math.max(ROOM_ERROR * part.limitBytes, (part.keptBytes ?? 0) / 4);
}
