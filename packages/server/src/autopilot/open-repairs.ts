/**
 * The shards, of any kind, that lack a voter and are going to get one. It follows the registry and the planner, so any
 * node can tell. Pure.
 */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { replan } from '../placement/replan.js';
import { knownVoters, type ShardRow } from '../registry/placement.js';
import type { Registry } from '../registry/registry.js';
import { isMajority } from '../shard/configuration/membership.js';

export interface RepairView {
  readonly registry: Pick<Registry, 'cluster' | 'nodes' | 'placement'>;
  /** Of shards 0 and 1. */
  readonly confStates: readonly ConfState[];
  /** Nodes that the cluster replaces, now or after the grace time. */
  readonly gone: readonly number[];
  readonly isConnected: (nodeId: number) => boolean;
}

export interface OpenRepair {
  /** Its voters that are gone; none if it only has too few. */
  readonly gone: readonly number[];
  /** A majority of its voters, or the node that would take over, is not connected. */
  readonly isBlocked: boolean;
}

/** One for each such shard. A shard for which the cluster has no node is left out. */
export function openRepairs(view: RepairView): readonly OpenRepair[] {
  const { nodes, placement } = view.registry;
  const rows = new Map(placement.shards);
  for (const row of replan({ nodes, placement: { ...placement, deadNodes: view.gone } })) rows.set(row.id, row);
  return [
    ...view.confStates.flatMap((confState) => ofUnplaced(confState, view) ?? []),
    ...[...rows.values()].flatMap((row) => ofPlaced(row, view) ?? []),
  ];
}

function ofUnplaced({ voters, votersOutgoing }: ConfState, view: RepairView): OpenRepair | undefined {
  const { cluster, nodes } = view.registry;
  const gone = view.gone.filter((id) => voters.includes(id) || votersOutgoing.includes(id));
  // The old voters count until the change is complete.
  if (votersOutgoing.length > 0) return { gone, isBlocked: !isMajority(votersOutgoing, view.isConnected) };
  if (gone.length === 0 && voters.length >= (cluster?.wantedVoters ?? 0)) return undefined;
  const takers = [...nodes.values()].flatMap(({ nodeId, state, pin }) =>
    state === 'active' && pin !== 'learner' && !voters.includes(nodeId) && !view.gone.includes(nodeId) ? nodeId : [],
  );
  // Voters are replaced one by one, but added only up to an odd number.
  const needed = gone.length > 0 || voters.length % 2 === 0 ? 1 : 2;
  if (takers.length < needed) return undefined;
  return { gone, isBlocked: !isMajority(voters, view.isConnected) || takers.filter(view.isConnected).length < needed };
}

function ofPlaced(row: ShardRow, view: RepairView): OpenRepair | undefined {
  const { keyspaces, isPaused } = view.registry.placement;
  if (keyspaces.get(row.keyspace)?.state !== 'active' || row.isStopped === true) return undefined;
  const voters = knownVoters(row);
  const gone = voters.filter((id) => view.gone.includes(id));
  const sound = voters.filter((id) => !gone.includes(id) && !row.corrupt.includes(id));
  // In a pause, a move starts only if it replaces a node.
  const target = isPaused && !row.wanted.some((id) => view.gone.includes(id)) ? row.wanted : row.planned;
  const soundAfter = target.filter((id) => !view.gone.includes(id));
  const grows = soundAfter.length > sound.length;
  if (!grows && gone.every((id) => target.includes(id))) return undefined;
  const takers = soundAfter.filter((id) => !sound.includes(id));
  const hasMajority = isMajority(voters, (id) => view.isConnected(id) && !row.corrupt.includes(id));
  return { gone, isBlocked: !hasMajority || !takers.every(view.isConnected) };
}
