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

/** @param nodeIds nodes that are leaving already count, too */
export function roomWithout(registry: Registry, reports: Reports, nodeIds: readonly number[]): RoomAnswer {
  const { nodes, placement } = withFreshMemory(registry, reports);
  const goes = (node: NodeRow): boolean =>
    nodeIds.includes(node.nodeId) || (isDraining(node, placement) && !isGone(node, placement));
  const room = new Room({ nodes, placement }, 'wanted');
  const rows = [...plannedRows(placement)].sort((a, b) => (b.memoryBytes ?? 0) - (a.memoryBytes ?? 0));
  const receivers = new Set<NodeRow>();
  const moved: ShardRow[] = [];
  const kept: { row: ShardRow; count: number }[] = [];
  let needsZone = false;
  for (const row of rows) {
    const all = row.wanted.flatMap((id) => nodes.get(id) ?? []);
    const on = all.filter((node) => !goes(node));
    const count = Math.min(all.length, placement.keyspaces.get(row.keyspace)?.replicas ?? 0);
    while (on.length < count) {
      const takers = room.takers({ ...row, voters: row.wanted }).filter((node) => !goes(node) && !on.includes(node));
      const taker = least(takers, [
        (node) => Number(room.shareOn(node, row) > FULL),
        (node) => storageRanks.indexOf(storageRankOf(node)),
        (node) => stepOf(room.shareOn(node, row)),
        (node) => countInZone(on, node.zone),
        (node) => room.shareOn(node, row),
      ]);
      if (taker === undefined) break;
      room.add(taker.nodeId, row);
      on.push(taker);
      receivers.add(taker);
      moved.push(row);
    }
    if (on.length < count && nodeIds.some((id) => row.wanted.includes(id))) kept.push({ row, count: on.length });
    needsZone ||= needsOneZone(on);
  }
  if (kept.length > 0) {
    const count = Math.min(...kept.map((one) => one.count));
    return {
      hasRoom: false,
      summary: withoutTaker(
        kept.map(({ row }) => row),
        count,
      ),
      notes: [],
    };
  }
  const fullest = least([...receivers], [(node) => -room.shareOn(node)]);
  const share = fullest === undefined ? 0 : room.shareOn(fullest);
  const figures = fullest && share > memoryLevels.near ? describe(fullest, room) : undefined;
  if (share > FULL) {
    const advice = `First add a node with about ${nodeSize(useOf({}, moved))}, or delete keys`;
    return {
      hasRoom: false,
      summary: `the other nodes have no room for the replicas: ${figures}. ${advice}`,
      notes: [],
    };
  }
  const active = [...nodes.values()].filter((node) => !isDraining(node, placement));
  const voters = registry.cluster?.wantedVoters ?? 1;
  const survives =
    canSpread(active, voters) && rows.every(({ wanted }) => !needsOneZone(wanted.flatMap((id) => nodes.get(id) ?? [])));
  const willSurvive =
    !needsZone &&
    canSpread(
      active.filter((node) => !goes(node)),
      voters,
    );
  const zones = [...new Set(nodeIds.flatMap((id) => nodes.get(id)?.zone || []))];
  const notes = [
    ...(figures === undefined ? [] : [`afterwards, ${figures}; add a node soon`]),
    ...(survives && !willSurvive
      ? [
          `afterwards, the cluster no longer survives the loss of a zone; add a node${zones.length > 0 ? ` in zone ${listed(zones, 'and')}` : ''}`,
        ]
      : []),
  ];
  return { hasRoom: true, summary: 'the other nodes have room for the replicas', notes };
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
