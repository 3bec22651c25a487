/** Gives the planner its input from the registry, and turns its result into rows. */
import type { NodeRow, Registry } from '../registry/registry.js';
import { isReplaced, knownVoters, type Placement, type ShardRow } from '../registry/placement.js';
import { isDraining, isFull, lacksRoom, storageRankOf } from './node-choice.js';
import { type PlanNode, type PlanShard, planPlacement } from './planner.js';
import { Room } from './room.js';

export type PlanInput = Pick<Registry, 'nodes' | 'placement'>;

/**
 * The rows whose `planned` is out of date, with the new plan. A plan stays as long as it needs no change. Otherwise
 * moves that have not started are planned anew.
 */
export function replan(registry: PlanInput): readonly ShardRow[] {
  if (registry.placement.shards.size === 0) return [];
  const nodes = planNodes(registry);
  const changedRows = (from: 'planned' | 'wanted'): ShardRow[] => {
    const plan = cachedPlan(from, nodes, planShards(registry, from));
    return [...registry.placement.shards.values()].flatMap((row) => {
      const planned = plan.get(row.id) ?? [];
      return planned.length === 0 || String(planned) === String(row.planned) ? [] : [{ ...row, planned }];
    });
  };
  return changedRows('planned').length === 0 ? [] : changedRows('wanted');
}

/** Shared by the nodes of a process. That changes no result, because the planner is pure. */
const lastPlans = new Map<string, { readonly input: string; readonly plan: ReadonlyMap<number, number[]> }>();

/** Most changes of the registry leave the planner's input as it was, and a large plan takes long. */
function cachedPlan(from: 'planned' | 'wanted', nodes: readonly PlanNode[], shards: readonly PlanShard[]) {
  const input = JSON.stringify([nodes, shards]);
  const last = lastPlans.get(from);
  const plan = last?.input === input ? last.plan : planPlacement(nodes, shards);
  lastPlans.set(from, { input, plan });
  return plan;
}

/** All nodes but lost ones. */
export function planNodes({ nodes, placement }: PlanInput): PlanNode[] {
  return [...nodes.values()]
    .filter(({ state }) => state !== 'lost')
    .map((row) => ({
      nodeId: row.nodeId,
      zone: row.zone,
      status: statusOf(row, placement),
      replicasMax: row.replicasMax,
      roundTripsMs: row.roundTripsMs,
    }));
}

/** All shards but those that are being dropped or replaced. */
export function plannedRows({ keyspaces, shards }: Placement): readonly ShardRow[] {
  return [...shards.values()].filter((row) => {
    const state = keyspaces.get(row.keyspace)?.state ?? 'dropping';
    return state !== 'dropping' && row.isStopped !== true && !isReplaced(row);
  });
}

export function planShards(registry: PlanInput, from: 'planned' | 'wanted'): PlanShard[] {
  const { nodes, placement } = registry;
  const rows = plannedRows(placement);
  const room = new Room(registry);
  const fullGivers = room.givers(rows);
  const isDrained = (id: number): boolean => isDraining(nodes.get(id), placement);
  return rows.map((row) => {
    const { id: shard, keyspace } = row;
    const voters = knownVoters(row);
    const { tooLargeFor: aboveLevel, tightOn } = room.limitsOf(row, fullGivers.get(shard));
    const isRefused = (id: number): boolean => lacksRoom(nodes.get(id), keyspace) && !voters.includes(id);
    const tooLargeFor = [...aboveLevel, ...[...nodes.keys()].filter(isRefused)];
    // A node that should be drained, or has no room, does not keep a replica that it has not got yet.
    const present = row[from].filter((id) => voters.includes(id) || !(isDrained(id) || tooLargeFor.includes(id)));
    // If no other node can take over any more, a voter that was giving its replica away keeps it.
    const isInDoubt = row[from].some((id) => tooLargeFor.includes(id) || id in tightOn);
    const givers = voters.filter(
      (id) => !present.includes(id) && (isInDoubt || isDrained(id) || isFull(nodes.get(id))),
    );
    return {
      ...{ id: shard, keyspace, replicas: placement.keyspaces.get(keyspace)?.replicas ?? 0 },
      ...{ nodes: [...present, ...givers], tooLargeFor, tightOn },
      keptBy: voters.filter((id) => isFull(nodes.get(id)) && !fullGivers.get(shard)?.includes(id)),
    };
  });
}

/** Leaves out the nodes that are removed. */
export function rowsOf({ nodes }: Pick<PlanInput, 'nodes'>, ids: readonly number[]): readonly NodeRow[] {
  return ids.flatMap((id) => nodes.get(id) ?? []);
}

function statusOf(row: NodeRow, placement: Placement): PlanNode['status'] {
  return isDraining(row, placement) ? 'draining' : storageRankOf(row);
}
