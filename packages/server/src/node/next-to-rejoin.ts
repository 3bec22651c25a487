/**
 * A node whose replica of shard 0 or 1 is corrupt joins anew, and so gives up all its other replicas. After disks were
 * put back, several nodes can be outvoted at once. They go one at a time, and only when their shards can do without
 * them. All decide from the same reports, so they agree on who is next. Pure.
 */
import { quorumOf } from '@kvorum/core/raft/quorum/majority.js';
import type { Reports } from '../cluster/keyspaces/keyspace-view.js';
import { DEFAULT_SHARD, isPlaced, type Placement, SYSTEM_SHARD } from '../registry/placement.js';

/** A shard with fewer voters can never do without one, so waiting would not help. */
const VOTERS_MIN = 3;

/** What one node has learned from all that it knows. */
export interface RejoinView {
  readonly reports: Reports;
  readonly placement: Pick<Placement, 'shards'>;
  /** With a corrupt shard 0, the node does not learn of nodes that join later. */
  readonly askedNodes: readonly number[];
}

/** Undefined if no node is corrupt, or each of them is needed. */
export function nextToRejoin(view: RejoinView): number | undefined {
  return [...view.reports]
    .sort(([a], [b]) => a - b)
    .find(
      ([nodeId, own]) =>
        [SYSTEM_SHARD, DEFAULT_SHARD].some((shard) => own?.get(shard)?.isCorrupt) &&
        ![...(own?.keys() ?? [])].some((shard) => isNeeded(nodeId, shard, view)),
    )?.[0];
}

/**
 * For a node with damaged or older data. It must not help to elect leaders, so it stays only for shards that have one.
 */
export function isNeededByLeaders(nodeId: number, view: RejoinView): boolean {
  const own = [...(view.reports.get(nodeId)?.values() ?? [])];
  return own.some(({ shard, leader }) => leader !== undefined && isNeeded(nodeId, shard, view));
}

function isNeeded(nodeId: number, shard: number, { reports, placement, askedNodes }: RejoinView): boolean {
  const soundAt = (id: number) => [reports.get(id)?.get(shard) ?? []].flat().find(({ isCorrupt }) => !isCorrupt);
  const [newest] = askedNodes.flatMap((id) => soundAt(id) ?? []).sort((a, b) => b.appliedIndex - a.appliedIndex);
  if (newest === undefined || soundAt(nodeId) === undefined) return false;
  const planned = isPlaced(shard) ? placement.shards.get(shard)?.planned : newest.voters;
  if ((planned?.length ?? 0) < VOTERS_MIN) return false;
  // A new node has become a voter only after it had caught up. A node that is too old reports no replicas.
  const isUnseen = (id: number): boolean => !askedNodes.includes(id) || (reports.has(id) && !reports.get(id));
  // Without a leader, a replica does not know yet whether it is outvoted, too.
  const works = (id: number): boolean => isUnseen(id) || soundAt(id)?.leader !== undefined;
  const mayWork = (id: number): boolean => isUnseen(id) || !reports.has(id) || soundAt(id) !== undefined;
  return [newest.voters, newest.votersOutgoing].some((voters) => {
    const quorum = quorumOf(voters.length);
    const working = voters.filter((id) => id !== nodeId && works(id));
    return voters.includes(nodeId) && working.length < quorum && voters.filter(mayWork).length >= quorum;
  });
}
