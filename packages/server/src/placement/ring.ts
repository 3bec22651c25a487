/**
 * The consistent-hash ring: each node has 64 points on it, each shard one. Among nodes that suit a shard equally well,
 * it takes the next one clockwise. Pure.
 */
import { countBelow } from '@kvorum/core/kv/transaction.js';

const POINTS_PER_NODE = 64;
const RING_SIZE = 2 ** 32;

export class Ring {
  /** By node, in ascending order. */
  readonly #points = new Map<number, readonly number[]>();

  /** How far it is clockwise from the shard's point to the next point of the node. */
  distance(shard: number, nodeId: number): number {
    const from = hash(0, shard);
    const points = this.#pointsOf(nodeId);
    const next = points[countBelow(points, from, (a, b) => a - b)] ?? (points[0] ?? 0) + RING_SIZE;
    return next - from;
  }

  #pointsOf(nodeId: number): readonly number[] {
    return this.#points.getOrInsertComputed(nodeId, () =>
      Array.from({ length: POINTS_PER_NODE }, (_, at) => hash(nodeId, at)).sort((a, b) => a - b),
    );
  }
}

function hash(first: number, second: number): number {
  return mix(mix(first + 1) + second);
}

/** The last step of MurmurHash3: each bit of the input changes about half of the bits of the result. */
function mix(value: number): number {
  let bits = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
