/**
 * Evens out bytes, after the planner has evened out counts: a node that is too full gives a large replica to an emptier
 * one, usually for a small one. Zones and counts stay as even as they were, so the planner has no reason to undo it.
 * Each exchange lowers the sum of the squares of the nodes' bytes, so exchanges end. Pure.
 */
import type { ShardRow } from '../registry/placement.js';
import { DraftNode, type DraftShard } from './draft.js';
import { storageRanks } from './node-choice.js';
import { takesReplicas } from './planner.js';
import { type PlanInput, planNodes, planShards } from './replan.js';
import type { ShardSize } from './sizes.js';

/** Of the mean. With sizes that are off by `SIZE_ERROR`, the true figure stays below 1.2. */
const FULLEST_MAX = 1.15;
const SIZE_ERROR = 0.02;
/** For sizes that include history, which comes and goes. */
const HISTORY_ERROR = 0.05;
const SIZE_ERROR_BYTES = 256 * 1024;
/** The fuller of the two nodes must lose so many bytes, and this share of the bytes that are copied. */
const GAIN_BYTES_MIN = 4 * 1024 * 1024;
const GAIN_MIN = 0.05;

/** Whether a shard's leader should write its size into the row again. */
export function isSizeOutdated(row: ShardSize, now: ShardSize): boolean {
  const isOff = (name: keyof ShardSize, error: number, bytes = row[name]): boolean =>
    bytes === undefined || Math.abs((now[name] ?? 0) - bytes) > Math.max(SIZE_ERROR_BYTES, error * bytes);
  return isOff('bytes', SIZE_ERROR) || isOff('memoryBytes', HISTORY_ERROR) || isOff('diskBytes', HISTORY_ERROR);
}

/** The one or two rows of the next exchange, with their new `planned`. None while a size is unknown. */
export function planExchange(registry: PlanInput): readonly ShardRow[] {
  const { shards } = registry.placement;
  const nodes = draftOf(registry);
  const sizeOf = ({ id }: DraftShard): number => shards.get(id)?.bytes ?? 0;
  const loads = nodes
    .map((node) => ({ node, bytes: [...node.shards].reduce((sum, shard) => sum + sizeOf(shard), 0) }))
    .sort((a, b) => a.bytes - b.bytes);
  const mean = loads.reduce((sum, { bytes }) => sum + bytes, 0) / loads.length;
  const moved = (shard: DraftShard | undefined, from: DraftNode, to: DraftNode): ShardRow[] => {
    const row = shard && shards.get(shard.id);
    return row ? [{ ...row, planned: row.planned.map((id) => (id === from.nodeId ? to.nodeId : id)) }] : [];
  };
  for (const full of loads.filter(({ bytes }) => bytes > FULLEST_MAX * mean).reverse()) {
    for (const other of loads.filter(({ bytes }) => bytes <= full.bytes - 2 * GAIN_BYTES_MIN)) {
      const best = bestExchange(full.node, other.node, full.bytes - other.bytes, sizeOf);
      if (best) return [...moved(best.large, full.node, other.node), ...moved(best.small, other.node, full.node)];
    }
  }
  return [];
}

/** Only the nodes with the best kind of storage, because the others hold just what these cannot. */
function draftOf(registry: PlanInput): readonly DraftNode[] {
  const shards = planShards(registry, 'planned');
  if (shards.some(({ id }) => registry.placement.shards.get(id)?.bytes === undefined)) return [];
  const takers = planNodes(registry).filter(takesReplicas);
  const rank = storageRanks.find((one) => takers.some(({ status }) => status === one));
  const nodes = takers.flatMap(({ nodeId, zone, status, replicasMax }) =>
    status === rank ? new DraftNode(nodeId, zone, replicasMax) : [],
  );
  for (const { nodes: present, tooLargeFor = [], tightOn = {}, ...rest } of shards) {
    const allowed = nodes.filter(({ nodeId }) => !tooLargeFor.includes(nodeId) && tightOn[nodeId] === undefined);
    const shard = { ...rest, present, allowed, on: [] };
    for (const node of nodes) if (present.includes(node.nodeId)) node.add(shard);
  }
  return nodes;
}

/** @param gap how many bytes `from` has more than `to` */
function bestExchange(from: DraftNode, to: DraftNode, gap: number, sizeOf: (shard: DraftShard) => number) {
  const offers = to.movableTo(from).map((small) => {
    return { small, bytes: sizeOf(small), isSpare: to.countOf(small.keyspace) > from.countOf(small.keyspace) };
  });
  const all = from.shards.size > to.shards.size ? [{ small: undefined, bytes: 0, isSpare: true }, ...offers] : offers;
  let best: { large: DraftShard; small: DraftShard | undefined; worth: number } | undefined;
  for (const large of from.movableTo(to)) {
    const largeBytes = sizeOf(large);
    const isLargeSpare = from.countOf(large.keyspace) > to.countOf(large.keyspace);
    for (const { small, bytes, isSpare } of all) {
      const gain = Math.min(largeBytes - bytes, gap - (largeBytes - bytes));
      const worth = gain - GAIN_MIN * (largeBytes + bytes);
      const keepsCounts = small?.keyspace === large.keyspace || (isLargeSpare && isSpare);
      if (keepsCounts && gain >= GAIN_BYTES_MIN && worth > (best?.worth ?? 0)) best = { large, small, worth };
    }
  }
  return best;
}
