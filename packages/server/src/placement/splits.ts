/**
 * Which shards should split, and which of them can now. Pure.
 *
 * A split has these steps:
 *
 * - The leader of shard 0 writes two new ids into the parent's row (`placement/splits.ts`). A node takes part in one
 *   split at a time, and repairs go first.
 * - Each voter pauses physical compaction, copies the rows into two new stores, and builds their indexes
 *   (`shard/state/split-copy.ts`). Records and leases go by slot, sessions to both halves.
 * - When all voters are nearly done, the parent's leader proposes the seal. It names the children, and has no effect if
 *   the members have changed.
 * - Each voter copies the last writes, and checks that the hashes of the halves add up to the parent's. Revisions,
 *   history and both clocks continue; the logs begin anew (`core/src/kv/child-rebuild.ts`).
 * - The children serve once they are durable, and the parent's leader campaigns in both. When they have leaders, or
 *   after an election timeout, one transaction replaces the parent in the registry. Requests do not wait for it.
 * - The parent replicates until each voter has both children or has left them. A voter without a running copy also
 *   takes a child as a snapshot, and then never founds it.
 *
 * Before the seal, a silent voter, a change of members, or too little disk, memory or quota cancels the copy
 * (`node/replicas/split-obstacles.ts`). After a crash, it starts again.
 */
import { slotCount } from '@kvorum/protocol';
import {
  childRows,
  haveSameNodes,
  isReplaced,
  type KeyspaceRow,
  type Placement,
  type PlacementChange,
  REPLICAS_PER_NODE_MAX,
  SHARDS_MAX,
  type ShardRow,
  SPLIT_AT_BYTES_DEFAULT,
  shardsHeldBy,
} from '../registry/placement.js';
import type { NodeRow } from '../registry/registry.js';
import { isMajority } from '../shard/configuration/membership.js';
import type { PlanInput } from './replan.js';
import { type ShardSize, useOf } from './sizes.js';

const SLOTS_MIN = slotCount / SHARDS_MAX;
/** Of a node's memory for keys. The copy of such a shard still fits on a node that is at 74 %. */
export const SPLIT_AT_MEMORY = 1 / 6;
/** Of the limit that it has passed. */
export const OVERSIZED_DOWN_TO = 0.9;

const waitTexts = {
  paused: () => 'moves and splits are paused',
  silent: (node) => `${node} does not answer`,
  moving: () => 'its replicas are not in place yet',
  repair: (node) => `${node} repairs another shard first`,
  busy: (node) => `${node} splits another shard first`,
  replicas: (node) => `${node} cannot hold more replicas; add a node`,
  disk: (node) => `${node} has no disk space for a second copy of the shard; free some space`,
  memory: (node) => `${node} has no memory for a second copy of the shard's keys; give it more (memoryBytes)`,
  quota: () => "one half needs more than half of the shard's quota; raise the quota, or spread the keys over more tags",
  uneven: () =>
    'one half would get most of the data; spread the keys over more tags, turn splits off with --split-at off, or split anyway with --shards',
} satisfies Record<string, (node: string) => string>;

interface Wait {
  readonly reason: keyof typeof waitTexts;
  readonly nodeId?: number;
}

export interface Split extends Partial<Wait> {
  readonly row: ShardRow;
  /** `due`: it starts now. `ending`: its children serve. Only `waiting` has a reason. */
  readonly state: 'due' | 'copying' | 'ending' | 'waiting';
  /** This split, and those of its descendants that the keyspace's target needs. */
  readonly count: number;
}

/** The widest shards first. A copy that is not listed as `copying` has to be cancelled. */
export function splitsOf(registry: PlanInput, isHeard: (nodeId: number) => boolean): Split[] {
  const { nodes, placement } = registry;
  const rows = [...placement.shards.values()].sort((a, b) => widthOf(b) - widthOf(a));
  const busy = new Set(rows.flatMap((row) => (isUnderWay(row, isHeard) ? row.holders : [])));
  const repairs = rows.filter((row) => isInRepair(row, registry) && isMajority(row.voters, isHeard));
  const isAtLimit = (id: number): boolean =>
    shardsHeldBy(placement, id).length >= (nodes.get(id)?.replicasMax ?? REPLICAS_PER_NODE_MAX);
  const waitToStart = (row: ShardRow): Wait | undefined => {
    if (placement.isPaused) return { reason: 'paused' };
    if (!haveSameNodes(row.planned, row.voters)) return { reason: 'moving' };
    return (
      blockingVoter(row, 'repair', (id) => repairs.some(({ planned }) => planned.includes(id))) ??
      blockingVoter(row, 'busy', (id) => busy.has(id)) ??
      blockingVoter(row, 'replicas', isAtLimit)
    );
  };
  return rows.flatMap((row): Split | [] => {
    if (isReplaced(row)) return { row, state: 'ending', count: 1 };
    const count = countSplits(row, placement.keyspaces.get(row.keyspace));
    if (count === 0) return [];
    const wait = waitToCopy(row, isHeard) ?? (row.split === undefined ? waitToStart(row) : undefined);
    if (wait !== undefined) return { row, state: 'waiting', count, ...wait };
    for (const id of row.voters) busy.add(id);
    return { row, state: row.split === undefined ? 'due' : 'copying', count };
  });
}

/** What the leader of the system shard writes next: it ends a parent, cancels a copy, or starts one. */
export function nextSplitChange(
  registry: PlanInput,
  isHeard: (nodeId: number) => boolean,
): PlacementChange | undefined {
  const { shards, nextShardId } = registry.placement;
  const splits = splitsOf(registry, isHeard);
  for (const row of shards.values()) {
    if (row.split === undefined) continue;
    if (isReplaced(row)) {
      if (!row.children?.some((child) => needsParent(shards.get(child), row))) return { endShards: [row.id] };
    } else if (!splits.some((one) => one.row === row && one.state === 'copying'))
      return { shards: [{ ...row, split: undefined }] };
  }
  const { row } = splits.find(({ state }) => state === 'due') ?? {};
  if (row === undefined) return undefined;
  const { children = [nextShardId, nextShardId + 1] as const } = row;
  const split = { phase: 'copying', waitsFor: row.voters } as const;
  return { shards: [{ ...row, children, split, splitObstacle: undefined }], nextShardId: children[1] + 1 };
}

/** Puts its children in the place of a shard that these voters have sealed. Undefined if that is done, or too late. */
export function replaceByChildren(
  { keyspaces, shards }: Placement,
  parent: number,
  voters: readonly number[],
  firstRevision: number,
): PlacementChange | undefined {
  const row = shards.get(parent);
  const keyspace = row && keyspaces.get(row.keyspace);
  if (row === undefined || keyspace === undefined || isReplaced(row) || row.isStopped === true) return undefined;
  // The first one should lead.
  const founders = haveSameNodes(row.wanted, voters) ? row.wanted : voters;
  const children = childRows(row, founders).map((child) => ({ ...child, firstRevision }));
  const listed = keyspace.shards.flatMap((id) => (id === parent ? children.map((child) => child.id) : id));
  const members = { planned: founders, wanted: founders, holders: founders, voters };
  const split = { phase: 'replaced', waitsFor: voters } as const;
  const replaced = { ...row, ...members, split, isSealed: true, splitObstacle: undefined };
  return { keyspaces: [{ ...keyspace, shards: listed }], shards: [replaced, ...children] };
}

/** What the row's `isOversized` should be. It stays a little below the limit, so that a few deletes cancel no copy. */
export function oversizeOf(
  row: ShardRow,
  keyspace: KeyspaceRow | undefined,
  live: ShardSize,
  nodes: PlanInput['nodes'],
): true | undefined {
  const ofBytes = (live.bytes ?? 0) / (keyspace?.splitAtBytes ?? Number.POSITIVE_INFINITY);
  const ofMemory = splitsByMemory(row, keyspace, nodes) ? memoryShareOf(row, live, nodes) / SPLIT_AT_MEMORY : 0;
  return Math.max(ofBytes, ofMemory) > (row.isOversized === true ? OVERSIZED_DOWN_TO : 1) || undefined;
}

/** Not where an operator has chosen a size, or a split would halve a tag's quota. Old rows lack `room`. */
export function splitsByMemory(row: ShardRow, keyspace: KeyspaceRow | undefined, nodes: PlanInput['nodes']): boolean {
  const isDefault = keyspace?.splitAtBytes === SPLIT_AT_BYTES_DEFAULT && keyspace.quota === undefined;
  return isDefault && row.holders.every((id) => nodes.get(id)?.room !== undefined);
}

/** What a shard of this size takes of the memory for keys, on the smallest of its voters. */
export function memoryShareOf({ voters }: ShardRow, size: ShardSize, nodes: PlanInput['nodes']): number {
  const shareOn = (node: NodeRow) => useOf(node, [size]).memory / (node.room?.memory?.limitBytes ?? Infinity);
  return Math.max(0, ...voters.flatMap((id) => nodes.get(id) ?? []).map(shareOn));
}

export function hasSlotsToSplit(row: ShardRow): boolean {
  return widthOf(row) >= 2 * SLOTS_MIN;
}

/** Why a split waits, as a clause; undefined if it does not. */
export function waitText({ reason, nodeId }: Partial<Wait>): string | undefined {
  return reason && waitTexts[reason](`node ${nodeId}`);
}

/** How many splits the keyspace's target needs in the slots of this shard. */
export function splitsToTarget(row: ShardRow, { targetShards = 1 }: KeyspaceRow): number {
  return Math.ceil((widthOf(row) * targetShards) / slotCount) - 1;
}

/** A parent that only waits for silent founders must not hold up other splits, since that can take any time. */
function isUnderWay({ split }: ShardRow, isHeard: (nodeId: number) => boolean): boolean {
  return split !== undefined && (split.phase === 'copying' || split.waitsFor.some(isHeard));
}

/** The recovery of a child may find no other copy than its parent. */
function needsParent(child: ShardRow | undefined, { split }: ShardRow): boolean {
  return child !== undefined && (child.isStopped === true || child.holders.some((id) => split?.waitsFor.includes(id)));
}

function countSplits(row: ShardRow, keyspace: KeyspaceRow | undefined): number {
  if (keyspace?.state !== 'active' || keyspace.isSharded !== true || !hasSlotsToSplit(row)) return 0;
  if (row.isStopped === true || row.recovery !== undefined) return 0;
  const isOversized = row.isOversized === true && keyspace.splitAtBytes !== undefined;
  return Math.max(splitsToTarget(row, keyspace), Number(isOversized));
}

/** These reasons also cancel a copy. */
function waitToCopy(row: ShardRow, isHeard: (nodeId: number) => boolean): Wait | undefined {
  const { voters, wanted, holders, corrupt, splitObstacle } = row;
  const silent = blockingVoter(row, 'silent', (id) => !isHeard(id));
  if (silent !== undefined) return silent;
  if (corrupt.length > 0 || !haveSameNodes(voters, wanted) || !haveSameNodes(voters, holders))
    return { reason: 'moving' };
  return splitObstacle !== undefined && voters.includes(splitObstacle.nodeId) ? splitObstacle : undefined;
}

function blockingVoter(
  { voters }: ShardRow,
  reason: Wait['reason'],
  holds: (nodeId: number) => boolean,
): Wait | undefined {
  const nodeId = voters.find(holds);
  return nodeId === undefined ? undefined : { reason, nodeId };
}

function isInRepair(row: ShardRow, { nodes, placement }: PlanInput): boolean {
  const { voters, planned } = row;
  if (row.isSealed || row.isStopped === true || haveSameNodes(voters, planned)) return false;
  const isGone = (id: number): boolean => nodes.get(id)?.state === 'lost' || placement.deadNodes.includes(id);
  return voters.length < planned.length || voters.some(isGone);
}

function widthOf({ slots: [first, end] }: ShardRow): number {
  return end - first;
}
