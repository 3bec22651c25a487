/**
 * Whether the other nodes have room for the replicas of some that go, or for more replicas of a keyspace. It runs the
 * planner to its end. So it counts open repairs, and nodes that are leaving already. Pure.
 */
import { KvorumError } from '@kvorum/protocol';
import type { RoomAnswer } from '../membership/cluster-service.js';
import { canSpread, isDraining, isGone, least, needsOneZone } from '../placement/node-choice.js';
import { type PlanInput, plannedRows, replan, rowsOf } from '../placement/replan.js';
import { copyLevels, FULL, MARGIN, Room, SAFE } from '../placement/room.js';
import { roomParts, shareOfPart, useOf } from '../placement/sizes.js';
import { haveSameNodes, type KeyspaceRow, knownVoters, type ShardRow } from '../registry/placement.js';
import type { NodeRow, Registry } from '../registry/registry.js';
import { memoryLevels } from '../shard/node-budget.js';
import { keyspacesOf } from './drain-rules.js';
import { nodeSizeFor, nodesFor, waitingForRoom } from './health/room-warnings.js';
import { counted, listed } from './health/words.js';
import type { Reports } from './keyspaces/keyspace-view.js';

const partWords = {
  memory: { name: 'its memory for keys', advice: 'delete keys' },
  disk: { name: 'its disk', advice: 'enlarge the disks' },
} as const;

/** Each round takes a node to its next level, so a few are enough. */
const ROUNDS_MAX = 100;

export function roomWithout(registry: Registry, reports: Reports, nodeIds: readonly number[]): RoomAnswer {
  const before = withFreshMemory(registry, reports);
  const after = afterMoves(before, nodeIds);
  const rows = plannedRows(before.placement).filter(({ wanted }) => wanted.some((id) => nodeIds.includes(id)));
  const endOf = ({ id }: ShardRow) => after.placement.shards.get(id)?.wanted ?? [];
  const kept = rows.filter((row) => endOf(row).some((id) => nodeIds.includes(id)));
  if (kept.length > 0)
    return refusal(`too few nodes can take the replicas of ${keyspacesOf(kept)}`, 'First add a node');
  const room = new Room(after);
  if (!room.isKnown && rows.length > 0)
    return {
      hasRoom: true,
      summary: 'the room is unknown',
      notes: ['the room is not checked until all nodes are upgraded'],
    };
  const receivers = rowsOf(
    after,
    rows.flatMap((row) => endOf(row).filter((id) => !knownVoters(row).includes(id))),
  );
  const fullest = least(receivers, [(node) => -room.shareOn(node)]);
  const { share = 0, figures, advice } = fullest === undefined ? {} : describe(fullest, room);
  if (share > shareMaxAfter(before, rows, nodeIds))
    return refusal(`${figures}`, `First add a node with about ${nodeSizeFor(before, rows)}, or ${advice}`);
  const notes = [
    ...(share > memoryLevels.near ? [`afterwards, ${figures}; add a node soon`] : []),
    ...zoneNotes(
      registry,
      rows.map((row) => [row.wanted, endOf(row)]),
      nodeIds,
    ),
  ];
  return { hasRoom: true, summary: 'the other nodes have room for the replicas', notes };
}

/** How full a leave may make a node. Replacing a machine must work also when the nodes are nearly full. */
function shareMaxAfter(before: PlanInput, rows: readonly ShardRow[], nodeIds: readonly number[]): number {
  const now = new Room(before);
  const running = [...before.nodes.values()].filter((node) => !isGone(node, before.placement));
  // A node that was added for these may have relieved all others already, so their present shares are too low.
  const newest = Math.max(...nodeIds, ...rows.flatMap((row) => row.founders));
  const level = running.some(({ nodeId }) => nodeId > newest) ? copyLevels.relief : SAFE;
  return Math.min(FULL, Math.max(level, ...running.map((node) => now.shareOn(node) + MARGIN)));
}

/** Throws TOO_MANY_REPLICAS if the further replicas of the changed keyspace would have to wait for room. */
export function requireRoomForReplicas({ nodes, placement }: PlanInput, changed: KeyspaceRow): void {
  const { name, replicas } = changed;
  if (replicas <= (placement.keyspaces.get(name)?.replicas ?? replicas)) return;
  const keyspaces = new Map(placement.keyspaces).set(name, changed);
  const shards = new Map(placement.shards);
  // Otherwise the second copy of a restored shard would count as one that was lost, and could use all room.
  for (const row of shards.values()) if (row.keyspace === name) shards.set(row.id, { ...row, origin: 'empty' });
  const after = afterMoves({ nodes, placement: { ...placement, keyspaces, shards } }, []);
  const waiting = waitingForRoom(after).filter(({ row }) => row.keyspace === name);
  if (waiting.length === 0) return;
  const message = `${counted(replicas, 'replica')} of ${name} would fill a node above ${100 * SAFE} % of its memory for keys or its disk. First add ${nodesFor(after, waiting)}, or delete keys`;
  throw new KvorumError('TOO_MANY_REPLICAS', message, { field: 'replicas', mayHaveHappened: false });
}

function refusal(summary: string, advice: string): RoomAnswer {
  return { hasRoom: false, summary, advice, notes: [] };
}

/** The registry when these nodes have been leaving until no move is left. */
function afterMoves(before: PlanInput, nodeIds: readonly number[]): PlanInput {
  const nodes = new Map(before.nodes);
  for (const node of rowsOf(before, nodeIds))
    if (node.state === 'active') nodes.set(node.nodeId, { ...node, state: 'leaving' });
  const shards = new Map(before.placement.shards);
  const after = { nodes, placement: { ...before.placement, shards } };
  for (let round = 0, isMoving = true; isMoving && round < ROUNDS_MAX; round += 1) {
    for (const row of replan(after)) shards.set(row.id, row);
    const room = new Room(after);
    const moving = plannedRows(after.placement).filter(({ planned, holders }) => !haveSameNodes(planned, holders));
    for (const row of moving) {
      const { planned, holders } = row;
      const newcomers = planned.filter((id) => !holders.includes(id));
      if (room.reserve(row, newcomers))
        shards.set(row.id, { ...row, wanted: planned, holders: planned, voters: planned });
    }
    isMoving = moving.length > 0;
  }
  return after;
}

/** @param moves the nodes of each shard, before and after */
function zoneNotes(registry: Registry, moves: readonly (readonly (readonly number[])[])[], nodeIds: readonly number[]) {
  const { cluster, nodes, placement } = registry;
  const active = [...nodes.values()].filter((node) => !isDraining(node, placement));
  const staying = active.filter(({ nodeId }) => !nodeIds.includes(nodeId));
  const survivals = [
    [active, staying].map((some) => canSpread(some, cluster?.wantedVoters ?? 1)),
    ...moves.map((lists) => lists.map((ids) => !needsOneZone(rowsOf(registry, ids)))),
  ];
  if (!survivals.some(([now, later]) => now && !later)) return [];
  const zones = [...new Set(rowsOf(registry, nodeIds).flatMap(({ zone }) => zone || []))];
  const where = zones.length === 0 ? '' : ` in zone ${listed(zones, 'and')}`;
  return [`afterwards, the cluster no longer survives the loss of a zone; add a node${where}`];
}

function describe(node: NodeRow, room: Room) {
  const shareOf = (name: keyof typeof partWords): number => shareOfPart(node.room?.[name], room.useOn(node)[name]);
  const part = least(roomParts, [(one) => -shareOf(one)]) ?? 'memory';
  const { name, advice } = partWords[part];
  // A disk can have next to no room.
  const percent = shareOf(part) > 10 ? 'far more than' : `${Math.round(100 * shareOf(part))} % of`;
  return { share: shareOf(part), figures: `node ${node.nodeId} would use ${percent} ${name}`, advice };
}

/** The errors of many rows add up, and a leave may use all the room there is. */
function withFreshMemory({ nodes, placement }: PlanInput, reports: Reports): PlanInput {
  const shards = new Map(placement.shards);
  for (const row of shards.values()) {
    const sizes = row.voters.flatMap((id) =>
      nodes.get(id)?.isInMemory ? [] : (reports.get(id)?.get(row.id)?.memoryBytes ?? []),
    );
    if (sizes.length > 0) shards.set(row.id, { ...row, memoryBytes: Math.max(...sizes) });
  }
  const fresh = (node: NodeRow): NodeRow => {
    const replicas = [...(reports.get(node.nodeId)?.values() ?? [])];
    if (replicas.length === 0 || node.room?.memory === undefined) return node;
    const used = replicas.reduce((sum, { memoryBytes = 0 }) => sum + memoryBytes, 0);
    const otherBytes =
      used -
      useOf(
        node,
        replicas.flatMap(({ shard }) => shards.get(shard) ?? []),
      ).memory;
    return { ...node, room: { ...node.room, memory: { ...node.room.memory, otherBytes } } };
  };
  return { nodes: new Map([...nodes].map(([id, node]) => [id, fresh(node)])), placement: { ...placement, shards } };
}
