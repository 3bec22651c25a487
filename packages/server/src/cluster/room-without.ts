/**
 * Whether the other nodes have room for the replicas of some that go. It gives out each replica as the planner would,
 * with the memory that the nodes have just reported. Pure.
 */
import type { RoomAnswer } from '../membership/cluster-service.js';
import {
  canSpread,
  countInZone,
  isDraining,
  isGone,
  least,
  needsOneZone,
  storageRankOf,
  storageRanks,
} from '../placement/node-choice.js';
import { type PlanInput, plannedRows } from '../placement/replan.js';
import { FULL, Room, stepOf } from '../placement/room.js';
import { roomParts, shareOfPart, useOf } from '../placement/sizes.js';
import type { ShardRow } from '../registry/placement.js';
import type { NodeRow, Registry } from '../registry/registry.js';
import { memoryLevels } from '../shard/node-budget.js';
import { withoutTaker } from './drain-rules.js';
import { listed, nodeSize } from './health/words.js';
import type { Reports } from './keyspaces/keyspace-view.js';

const partWords = { memory: 'its memory for keys', disk: 'its disk' } as const;

/** A shard before and after its replicas are given out. */
interface Outcome {
  readonly row: ShardRow;
  readonly before: readonly NodeRow[];
  readonly after: readonly NodeRow[];
  readonly isComplete: boolean;
}

/** @param nodeIds nodes that are leaving already count, too */
export function roomWithout(registry: Registry, reports: Reports, nodeIds: readonly number[]): RoomAnswer {
  const fresh = withFreshMemory(registry, reports);
  const room = new Room(fresh, 'wanted');
  const outcomes = giveOut(fresh, room, nodeIds);
  const kept = outcomes.filter(({ row, isComplete }) => !isComplete && nodeIds.some((id) => row.wanted.includes(id)));
  if (kept.length > 0) {
    const rows = kept.map(({ row }) => row);
    return refusal(withoutTaker(rows, Math.min(...kept.map(({ after }) => after.length))));
  }
  const copies = outcomes.flatMap(({ row, before, after }) =>
    after.flatMap((node) => (before.includes(node) ? [] : { row, node })),
  );
  const fullest = least(copies, [({ node }) => -room.shareOn(node)])?.node;
  const share = fullest === undefined ? 0 : room.shareOn(fullest);
  const figures = fullest && share > memoryLevels.near ? describe(fullest, room) : undefined;
  if (share > FULL) {
    const rows = copies.map(({ row }) => row);
    const advice = `First add a node with about ${nodeSize(useOf({}, rows))}, or delete keys`;
    return refusal(`the other nodes have no room for the replicas: ${figures}. ${advice}`);
  }
  const notes = [figures && `afterwards, ${figures}; add a node soon`, zoneNote(registry, outcomes, nodeIds)];
  return {
    hasRoom: true,
    summary: 'the other nodes have room for the replicas',
    notes: notes.flatMap((note) => note ?? []),
  };
}

function refusal(summary: string): RoomAnswer {
  return { hasRoom: false, summary, notes: [] };
}

/** Adds the copies to `room`, the largest first. */
function giveOut({ nodes, placement }: PlanInput, room: Room, nodeIds: readonly number[]): readonly Outcome[] {
  const goes = (node: NodeRow): boolean =>
    nodeIds.includes(node.nodeId) || (isDraining(node, placement) && !isGone(node, placement));
  const rows = [...plannedRows(placement)].sort((a, b) => (b.memoryBytes ?? 0) - (a.memoryBytes ?? 0));
  return rows.map((row) => {
    const before = row.wanted.flatMap((id) => nodes.get(id) ?? []);
    const after = before.filter((node) => !goes(node));
    const count = Math.min(before.length, placement.keyspaces.get(row.keyspace)?.replicas ?? 0);
    while (after.length < count) {
      const takers = room.takers({ ...row, voters: row.wanted }).filter((node) => !goes(node) && !after.includes(node));
      const taker = least(takers, [
        (node) => Number(room.shareOn(node, row) > FULL),
        (node) => storageRanks.indexOf(storageRankOf(node)),
        (node) => stepOf(room.shareOn(node, row)),
        (node) => countInZone(after, node.zone),
        (node) => room.shareOn(node, row),
      ]);
      if (taker === undefined) break;
      room.add(taker.nodeId, row);
      after.push(taker);
    }
    return { row, before, after, isComplete: after.length >= count };
  });
}

function zoneNote({ cluster, nodes, placement }: Registry, outcomes: readonly Outcome[], nodeIds: readonly number[]) {
  const active = [...nodes.values()].filter((node) => !isDraining(node, placement));
  const staying = active.filter(({ nodeId }) => !nodeIds.includes(nodeId));
  const survives = (all: readonly NodeRow[], when: 'before' | 'after'): boolean =>
    canSpread(all, cluster?.wantedVoters ?? 1) && !outcomes.some((outcome) => needsOneZone(outcome[when]));
  if (!survives(active, 'before') || survives(staying, 'after')) return undefined;
  const zones = [...new Set(nodeIds.flatMap((id) => nodes.get(id)?.zone || []))];
  const where = zones.length === 0 ? '' : ` in zone ${listed(zones, 'and')}`;
  return `afterwards, the cluster no longer survives the loss of a zone; add a node${where}`;
}

function describe(node: NodeRow, room: Room): string {
  const use = room.useOn(node);
  const share = (name: keyof typeof partWords): number => shareOfPart(node.room?.[name], use[name]);
  const name = least(roomParts, [(one) => -share(one)]) ?? 'memory';
  const percent = share(name) > 10 ? 'far more than' : `${Math.round(100 * share(name))} % of`;
  return `node ${node.nodeId} would use ${percent} ${partWords[name]}`;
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
