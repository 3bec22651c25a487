/** What is still to do until every keyspace is where the registry wants it, and nothing else is left on any node. */
import { hashText } from '@kvorum/core/kv/state-hash.js';
import { splitsToTarget } from '@kvorum/server/internal/placement/splits.js';
import { haveSameNodes, isPlaced, type ShardRow } from '@kvorum/server/internal/registry/placement.js';
import type { Registry } from '@kvorum/server/internal/registry/registry.js';
import type { Machine } from '../machine/machine.js';

const STORE_PATH = /^\/data\/shards\/shard-(\d+)\//;

/** Undefined if nothing is. All machines must run, and no node may be pinned. */
export function unplaced({ placement, nodes }: Registry, machines: readonly Machine[]): string | undefined {
  const isActive = ({ isUp, nodeId }: Machine): boolean => isUp && nodes.get(nodeId)?.state === 'active';
  const outside = machines.find(({ isUp, nodeId }) => !isUp || !nodes.has(nodeId));
  if (outside !== undefined) return `${outside.name} is no member`;
  if (placement.isPaused || [...nodes.values()].some(({ pin }) => pin !== undefined)) return 'a pause or pin is left';
  const active = machines.filter(isActive).map(({ nodeId }) => nodeId);
  for (const row of placement.shards.values()) {
    const keyspace = placement.keyspaces.get(row.keyspace);
    const { state, replicas = 0 } = keyspace ?? {};
    if (row.split !== undefined || (keyspace !== undefined && splitsToTarget(row, keyspace) > 0))
      return `shard ${row.id} has a split left: ${JSON.stringify(row)}`;
    const onActive = row.planned.filter((nodeId) => active.includes(nodeId)).length;
    const isEnough = onActive === Math.min(replicas, active.length) && row.planned.length <= replicas;
    const why =
      state !== 'active' ? `is ${state}` : isEnough ? unmoved(row, machines) : `should have ${replicas} replicas`;
    if (why !== undefined) return `shard ${row.id} ${why}: ${JSON.stringify(row)}`;
  }
  for (const machine of machines) {
    const left = shardsOn(machine).find((shard) => !placement.shards.get(shard)?.planned.includes(machine.nodeId));
    if (left !== undefined) return `shard ${left} is left over on ${machine.name}`;
  }
  return undefined;
}

function unmoved(
  { id, planned, wanted, holders, voters, corrupt }: ShardRow,
  machines: readonly Machine[],
): string | undefined {
  const isRowDone = [wanted, holders, voters].every((nodes) => haveSameNodes(nodes, planned)) && corrupt.length === 0;
  if (!isRowDone || wanted[0] !== planned[0]) return 'has moves left';
  for (const { name, nodeId, shards } of machines.filter(({ nodeId }) => planned.includes(nodeId))) {
    const replica = shards?.shard(id);
    if (replica?.isServing !== true) return `is not served by ${name}`;
    const members = replica.raw.confState();
    if (!haveSameNodes(members.voters, planned) || members.votersOutgoing.length + members.learners.length > 0)
      return `has the members ${JSON.stringify(members)} on ${name}`;
    if (nodeId === planned[0] && !replica.isLeader) return `is not led by ${name}`;
  }
  return undefined;
}

/** Placed shards with a running replica or with files. */
export function shardsOn({ shards, disk }: Machine): number[] {
  const stored = disk.files().map(({ path }) => Number(STORE_PATH.exec(path)?.[1] ?? 0));
  return [...stored, ...[...(shards?.all ?? [])].map(({ shard }) => shard)].filter(isPlaced);
}

/** Undefined if all replicas of each placed shard have the same state. */
export function unequal({ placement }: Registry, machines: readonly Machine[]): string | undefined {
  for (const shard of placement.shards.keys()) {
    const states = machines.flatMap(({ shards }) => {
      const state = shards?.shard(shard)?.machine;
      if (state === undefined) return [];
      return state.isCompacting ? ['compacting', ''] : [`${state.appliedIndex} ${hashText(state.contentHash)}`];
    });
    if (new Set(states).size !== 1) return `the replicas of shard ${shard} differ: ${states.join(' | ')}`;
  }
  return undefined;
}
