/** Health warnings about replicas and splits for which room is short. Pure. */
import { slotCount } from '@kvorum/protocol';
import { type Warning, warn } from '../../env/warnings.js';
import { canSpread, isDraining, isGone, needsOneZone } from '../../placement/node-choice.js';
import { type PlanInput, plannedRows, rowsOf } from '../../placement/replan.js';
import { type Use, useOf } from '../../placement/sizes.js';
import { hasSlotsToSplit, memoryShareOf, SPLIT_AT_MEMORY, splitsByMemory } from '../../placement/splits.js';
import { knownVoters, REPLICAS_PER_NODE_MAX, type ShardRow, shardsHeldBy } from '../../registry/placement.js';
import type { NodeRow } from '../../registry/registry.js';
import type { Reports } from '../keyspaces/keyspace-view.js';
import { counted, inMiB, listed, namesOf } from './words.js';

/** A shard that lacks replicas, although there are nodes for them. */
export interface WaitingShard {
  readonly row: ShardRow;
  readonly missing: number;
}

/** Further keyspaces show when these are solved. */
const SPLIT_WARNINGS_MAX = 3;

export function waitingForRoom({ nodes, placement }: PlanInput): readonly WaitingShard[] {
  const mayHoldMore = (node: NodeRow): boolean =>
    shardsHeldBy(placement, node.nodeId).length < (node.replicasMax ?? REPLICAS_PER_NODE_MAX);
  let takers: readonly NodeRow[] | undefined;
  return plannedRows(placement).flatMap((row) => {
    const live = rowsOf({ nodes }, row.planned).filter((node) => !isGone(node, placement));
    const missing = (placement.keyspaces.get(row.keyspace)?.replicas ?? 0) - live.length;
    if (missing <= 0) return [];
    takers ??= [...nodes.values()].filter((node) => !isDraining(node, placement) && mayHoldMore(node));
    return takers.some((node) => !live.includes(node)) ? { row, missing } : [];
  });
}

export function roomWarnings(registry: PlanInput, waiting: readonly WaitingShard[], reports: Reports): Warning[] {
  return [...missingReplicas(registry, waiting), ...zoneMajorities(registry), ...lateSplits(registry, reports)];
}

function missingReplicas({ nodes, placement }: PlanInput, waiting: readonly WaitingShard[]): readonly Warning[] {
  if (waiting.length === 0) return [];
  const rows = waiting.map(({ row }) => row);
  const count = Math.max(...waiting.map(({ missing }) => missing));
  const what = `no node has room for ${count === 1 ? 'a missing replica' : 'the missing replicas'} of ${shardsOf(rows)}`;
  const gone = [...nodes.values()].filter((node) => isGone(node, placement) && node.zone !== '');
  const zones = [...new Set(gone.map(({ zone }) => `zone ${zone}`))];
  const where = zones.length === 0 ? '' : `, if possible in ${listed(zones, 'and')}`;
  const advice = `add ${nodesFor({ nodes, placement }, waiting)}${where}`;
  return warn(
    'NO_ROOM_FOR_REPLICA',
    `${what}; the other replicas serve. The repair goes on when there is room: ${advice}. Do not restart a node to give it more, because that stops shards with two replicas`,
  );
}

/** Only where more room would help, or the return of a zone. With two zones, one always has the majority. */
function zoneMajorities({ nodes, placement }: PlanInput): readonly Warning[] {
  const members = [...nodes.values()].filter((node) => node.state === 'active' && node.pin !== 'learner');
  const holders = members.filter(({ isInMemory }) => !isInMemory);
  const rows = plannedRows(placement).filter(
    (row) =>
      [knownVoters(row), row.planned].every((ids) => needsOneZone(rowsOf({ nodes }, ids))) &&
      canSpread(holders, row.planned.length),
  );
  if (rows.length === 0) return [];
  const zones = [...new Set(holders.map(({ zone }) => zone))].filter((zone) =>
    rows.some(({ planned }) => !planned.some((id) => nodes.get(id)?.zone === zone)),
  );
  const names = zones.filter((zone) => zone !== '').map((zone) => `zone ${zone}`);
  return warn(
    'ZONE_HOLDS_MAJORITY',
    `one zone holds the majority of ${shardsOf(rows)}, so its failure would stop them. They spread when a running node of ${names.length === 0 ? 'another zone' : listed(names, 'or')} has room for them below 80 %: add a node there`,
  );
}

/** Rows that old releases have stored lack the memory, so this uses the reports. */
function lateSplits({ nodes, placement }: PlanInput, reports: Reports): readonly Warning[] {
  const late = new Map<string, number>();
  for (const row of plannedRows(placement)) {
    const keyspace = placement.keyspaces.get(row.keyspace);
    const shards = (2 * slotCount) / (row.slots[1] - row.slots[0]);
    if (keyspace?.splitAtBytes === undefined || splitsByMemory(row, keyspace, nodes)) continue;
    if (row.isOversized || (keyspace.targetShards ?? 1) >= shards || !hasSlotsToSplit(row)) continue;
    const sizes = row.voters.flatMap((id) => reports.get(id)?.get(row.id)?.memoryBytes ?? []);
    const size = row.memoryBytes === undefined ? { memoryBytes: Math.max(0, ...sizes) } : row;
    // Shards never merge, so fewer than there are would be refused.
    const least = 2 ** (32 - Math.clz32(keyspace.shards.length - 1));
    if (memoryShareOf(row, size, nodes) > SPLIT_AT_MEMORY)
      late.set(row.keyspace, Math.max(shards, least, late.get(row.keyspace) ?? 0));
  }
  return [...late]
    .slice(0, SPLIT_WARNINGS_MAX)
    .flatMap(([name, shards]) =>
      warn(
        'SPLIT_NEEDED',
        `a shard of keyspace ${name} takes over a sixth of a node's memory for keys, and cannot split once a second copy no longer fits. If it will grow, split it now: kvorum keyspace alter ${name} --shards ${shards}. If not, or if most keys have one tag: kvorum keyspace alter ${name} --split-at off`,
      ),
    );
}

/** The nodes to add for these shards. */
export function nodesFor(registry: PlanInput, waiting: readonly WaitingShard[]): string {
  const [rows, count] = [waiting.map(({ row }) => row), Math.max(...waiting.map(({ missing }) => missing))];
  return `${count === 1 ? 'a node' : `${count} nodes, each`} with about ${nodeSizeFor(registry, rows)}`;
}

/** The node that these replicas need beside `default`, by the rules of docs/memory.md. */
export function nodeSizeFor({ nodes, placement }: PlanInput, rows: readonly ShardRow[]): string {
  const running = [...nodes.values()].filter((node) => !isGone(node, placement));
  const bytesOf = (name: keyof Use): number =>
    useOf({}, rows)[name] + Math.max(0, ...running.map(({ room }) => room?.[name]?.otherBytes ?? 0));
  return `${inMiB(2 ** 28 + 2.5 * bytesOf('memory'))} of memory and ${inMiB(2 ** 30 + 1.25 * bytesOf('disk'))} of disk`;
}

function shardsOf(rows: readonly ShardRow[]): string {
  const names = [...new Set(rows.map(({ keyspace }) => keyspace))].sort();
  return `${counted(rows.length, 'shard')} of ${namesOf(names.map((name) => ({ name })))}`;
}
