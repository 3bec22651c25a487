/**
 * Which voters are too far from the others to lead. Each node keeps its round trips in its row of the registry, so all
 * nodes and the planner come to the same result, also just after a restart. Pure.
 *
 * Voters that are down count like the others. So a failure changes no plan, and a leader that stops still hands over to
 * its neighbour.
 */
import type { NodeRow } from '../registry/registry.js';

/** Smaller differences between leaders do not matter. A node with no peer this far away reports no round trips. */
const FAR_MS_MIN = 10;
/** A far leader needs at least this many times as long for a majority as the best one. */
const FAR_FACTOR = 3;
/** A row keeps a round trip until it is off by more than this time and this share, so that jitter changes nothing. */
const ERROR_MS = 2;
const ERROR_SHARE = 0.25;

type Rows = ReadonlyMap<number, Pick<NodeRow, 'roundTripsMs'>>;

/**
 * The `candidates` that would lead a shard of these `voters` about as quickly as the best of them. Doubt makes no node
 * far. If the two ends of a line disagree, or its round trip is unknown, it is short for that node and long for its rivals.
 */
export function nearest(rows: Rows, voters: readonly number[], candidates = voters): readonly number[] {
  const majorityMs = (nodeId: number, unknownMs: number, choose: typeof Math.min): number => {
    const times = voters.map((id) => {
      const ms = id === nodeId ? 0 : (rows.get(nodeId)?.roundTripsMs?.[id] ?? unknownMs);
      return choose(ms, rows.get(id)?.roundTripsMs?.[nodeId] ?? ms);
    });
    return times.sort((a, b) => a - b)[Math.floor(voters.length / 2)] ?? 0;
  };
  const bestMs = Math.min(...candidates.map((id) => majorityMs(id, Number.POSITIVE_INFINITY, Math.max)));
  return candidates.filter((id) => majorityMs(id, 0, Math.min) < Math.max(FAR_FACTOR * bestMs, bestMs + FAR_MS_MIN));
}

/** What a node's row should say, given what it says, and the `measured` round trip to each peer. */
export function roundTripsToReport(
  reported: NodeRow['roundTripsMs'],
  measured: ReadonlyMap<number, number | undefined>,
): NodeRow['roundTripsMs'] {
  const times = [...measured].flatMap(([nodeId, nowMs]): [number, number][] => {
    const oldMs = reported?.[nodeId];
    if (nowMs === undefined) return oldMs === undefined ? [] : [[nodeId, oldMs]];
    const isKept = oldMs !== undefined && Math.abs(nowMs - oldMs) <= Math.max(ERROR_MS, ERROR_SHARE * oldMs);
    return [[nodeId, isKept ? oldMs : Math.round(10 * nowMs) / 10]];
  });
  return times.some(([, ms]) => ms >= FAR_MS_MIN) ? Object.fromEntries(times) : undefined;
}
