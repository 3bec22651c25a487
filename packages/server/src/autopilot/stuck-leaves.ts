/**
 * Finds a leave that cannot end, so that the leader of the system shard can take it back. Nodes that are only silent
 * are no reason: they may return. One leave is taken back at a time, because the others may then succeed.
 */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { isDraining } from '../placement/node-choice.js';
import { plannedRows } from '../placement/replan.js';
import type { NodeRow, Registry } from '../registry/registry.js';

/** The youngest leaving node that keeps a replica or a vote, because no other can take it. @param confStates of shards 0 and 1 */
export function stuckLeave(
  { cluster, nodes, placement }: Registry,
  confStates: readonly ConfState[],
): number | undefined {
  const all = [...nodes.values()];
  const leaving = all.filter(({ state }) => state === 'leaving').sort((a, b) => b.nodeId - a.nodeId);
  const keepsVote = ({ nodeId }: NodeRow, { voters }: ConfState): boolean =>
    voters.includes(nodeId) &&
    voters.length <= (cluster?.wantedVoters ?? 0) &&
    all.every((other) => voters.includes(other.nodeId) || isDraining(other, placement));
  return leaving.find(
    (node) =>
      plannedRows(placement).some(({ planned }) => planned.includes(node.nodeId)) ||
      confStates.some((confState) => keepsVote(node, confState)),
  )?.nodeId;
}
