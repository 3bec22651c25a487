/**
 * What the leader of the system shard writes next about keyspaces. It notes dead nodes, ends dropped keyspaces, plans,
 * opens restored keyspaces and recovered shards, and starts moves and splits: the first of these that has something to do.
 * Pure.
 */
import { slotCount } from '@kvorum/protocol';
import { isMajority } from '../shard/configuration/membership.js';
import { CHANGED_ROWS_MAX } from '../registry/placement-rows.js';
import { haveSameNodes, knownVoters, type PlacementChange, type ShardRow } from '../registry/placement.js';
import { type PlanInput, replan } from '../placement/replan.js';
import { Room } from '../placement/room.js';
import { nextSplitChange } from '../placement/splits.js';
import type { MemberState } from './member-views.js';
import { isDraining, isFull, lacksRoom } from '../placement/node-choice.js';

/** Replicas that a node receives at a time. */
export const INCOMING_MOVES_MAX = 2;

export interface LeaderView extends PlanInput {
  readonly stateOf: (nodeId: number) => MemberState;
  /** A node whose system shard is corrupt is not heard there, but still votes in other shards. */
  readonly isConnected?: (nodeId: number) => boolean;
  /** No node has come or gone for a while. Nodes often join together, and each would get data that moves on. */
  readonly isSettled: boolean;
  /** From `planExchange`, once the nodes have been uneven for a while. */
  readonly exchange?: readonly ShardRow[];
}

/** Undefined if everything is done, or has to wait. */
export function nextPlacementChange(view: LeaderView): PlacementChange | undefined {
  if (view.placement.keyspaces.size === 0) return undefined;
  return (
    noteDeadNodes(view) ??
    rows(forgetCorrupt(view)) ??
    endDropped(view) ??
    rows(replan(view)) ??
    openRestored(view) ??
    openRecovered(view) ??
    rows(startMoves(view)) ??
    nextSplitChange(view, (id) => view.stateOf(id) === 'heard') ??
    rows(startExchange(view))
  );
}

function rows(shards: readonly ShardRow[]): PlacementChange | undefined {
  return shards.length === 0 ? undefined : { shards: shards.slice(0, CHANGED_ROWS_MAX) };
}

/** A new leader begins to count from zero, so only a node that it hears is no longer dead. */
function noteDeadNodes({ nodes, placement, stateOf }: LeaderView): PlacementChange | undefined {
  const isDead = (id: number): boolean =>
    placement.deadNodes.includes(id) ? stateOf(id) !== 'heard' : stateOf(id) === 'dead';
  const deadNodes = [...nodes.keys()].filter(isDead);
  return haveSameNodes(deadNodes, placement.deadNodes) ? undefined : { deadNodes };
}

/** A node reports that it has deleted its corrupt replica. A removed node cannot; an unreadable one still holds it. */
function forgetCorrupt({ nodes, placement }: LeaderView): ShardRow[] {
  return [...placement.shards.values()].flatMap((row) => {
    const corrupt = row.corrupt.filter((id) => nodes.has(id) || row.holders.includes(id));
    return corrupt.length === row.corrupt.length ? [] : { ...row, corrupt };
  });
}

/** The name is free only when no shard can accept a write any more. */
function endDropped({ nodes, placement, stateOf }: LeaderView): PlacementChange | undefined {
  const mayReturn = (id: number): boolean => nodes.get(id)?.state !== 'lost' || stateOf(id) === 'heard';
  const takesNoWrites = (row: ShardRow | undefined): boolean =>
    row === undefined ||
    row.isSealed ||
    row.isStopped === true ||
    !isMajority(knownVoters(row), (id) => mayReturn(id) && !row.corrupt.includes(id));
  const keyspace = [...placement.keyspaces.values()].find(
    ({ state, shards }) => state === 'dropping' && shards.every((id) => takesNoWrites(placement.shards.get(id))),
  );
  if (keyspace === undefined) return undefined;
  // With the successors of a recovery, which have taken no writes.
  const endShards = [...placement.shards.values()].flatMap((row) => (row.keyspace === keyspace.name ? row.id : []));
  return { deleteKeyspaces: [keyspace.name], endShards };
}

function openRestored({ placement }: LeaderView): PlacementChange | undefined {
  const isInPlace = (row: ShardRow | undefined): boolean => row !== undefined && haveSameNodes(row.voters, row.planned);
  const keyspace = [...placement.keyspaces.values()].find(
    ({ state, shards }) =>
      state === 'restoring' &&
      // Its shards are loaded one after the other.
      placement.shards.get(shards.at(-1) ?? 0)?.slots[1] === slotCount &&
      shards.every((id) => isInPlace(placement.shards.get(id))),
  );
  return keyspace && { keyspaces: [{ ...keyspace, state: 'active' }] };
}

/** A successor takes its slots only when it is on all its nodes, so the old copies stay until they are not needed. */
function openRecovered({ placement }: LeaderView): PlacementChange | undefined {
  for (const row of placement.shards.values()) {
    if (row.recovery === undefined || !haveSameNodes(row.voters, row.planned)) continue;
    const keyspace = placement.keyspaces.get(row.keyspace);
    if (keyspace?.state !== 'active') continue;
    const { of: old } = row.recovery;
    const shards = keyspace.shards.map((id) => (id === old ? row.id : id));
    return { keyspaces: [{ ...keyspace, shards }], shards: [{ ...row, recovery: undefined }], endShards: [old] };
  }
  return undefined;
}

/** Why a shard moves, the most urgent first. `restore` and `repair` go on while moves are paused. */
const reasons = ['repair', 'restore', 'resize', 'drain', 'balance'] as const;

/**
 * A shard without a quorum cannot move, and must not hold up the others. Nor can one that has had no leader yet. So
 * shards whose quorum is only likely wait for all moves, but no other shard waits for theirs.
 */
function startMoves(view: LeaderView): ShardRow[] {
  const { placement, stateOf, isConnected } = view;
  const isHeard = (id: number): boolean => stateOf(id) === 'heard';
  const withMajority = (isUp: (id: number) => boolean): readonly ShardRow[] =>
    [...placement.shards.values()].filter(
      ({ keyspace, voters, isStopped }) =>
        placement.keyspaces.get(keyspace)?.state !== 'dropping' && isStopped !== true && isMajority(voters, isUp),
    );
  const started = startMovesAmong(withMajority(isHeard), view);
  if (started.length > 0 || isConnected === undefined) return started;
  return startMovesAmong(
    withMajority((id) => isHeard(id) || isConnected(id)),
    view,
  );
}

function startMovesAmong(movable: readonly ShardRow[], view: LeaderView): ShardRow[] {
  const { placement, stateOf } = view;
  const isHeard = (id: number): boolean => stateOf(id) === 'heard';
  const incoming = new Map<number, number>();
  const count = (ids: readonly number[]): void => {
    for (const id of ids) incoming.set(id, (incoming.get(id) ?? 0) + 1);
  };
  for (const row of movable)
    count(row.wanted.filter((id) => !row.voters.includes(id) && !lacksRoom(view.nodes.get(id), row.keyspace)));
  const waiting = movable.filter((row) => String(row.planned) !== String(row.wanted));
  if (waiting.length === 0) return [];
  const room = new Room(view);
  const started: ShardRow[] = [];
  for (const reason of reasons) {
    if (placement.isPaused && reason !== 'repair' && reason !== 'restore') break;
    if (reason === 'balance' && !view.isSettled) break;
    for (const row of waiting.filter((one) => reasonOf(one, view) === reason)) {
      const { planned, wanted } = row;
      const keepsDeadVoter = (id: number): boolean => row.voters.includes(id) && placement.deadNodes.includes(id);
      const newcomers = planned.filter((id) => !wanted.includes(id) && !keepsDeadVoter(id));
      if (reason === 'balance' && (!haveSameNodes(wanted, row.voters) || row.split !== undefined)) continue;
      if (!newcomers.every((id) => isHeard(id) && (incoming.get(id) ?? 0) < INCOMING_MOVES_MAX)) continue;
      if (!room.reserve(row, newcomers)) continue;
      count(newcomers);
      started.push(startMove(row));
    }
  }
  return started;
}

function startMove(row: ShardRow): ShardRow {
  return { ...row, wanted: row.planned, holders: [...new Set([...row.holders, ...row.planned])] };
}

/** Only when nothing else moves or splits. Both moves start at once, or a new plan could keep just one of them. */
function startExchange({ placement, stateOf, isSettled, exchange = [] }: LeaderView): ShardRow[] {
  const isAtRest = ({ planned, voters, holders, split }: ShardRow): boolean =>
    split === undefined && haveSameNodes(planned, voters) && haveSameNodes(planned, holders);
  if (placement.isPaused || !isSettled || ![...placement.shards.values()].every(isAtRest)) return [];
  const started = exchange.map(startMove);
  return started.every(({ holders }) => holders.every((id) => stateOf(id) === 'heard')) ? started : [];
}

function reasonOf(
  { keyspace, planned, wanted, voters, recovery }: ShardRow,
  { nodes, placement }: LeaderView,
): (typeof reasons)[number] {
  const leavers = wanted.filter((id) => !planned.includes(id));
  if (recovery !== undefined) return 'repair';
  if (leavers.some((id) => nodes.get(id)?.state === 'lost' || placement.deadNodes.includes(id))) return 'repair';
  // The running move cannot end.
  if (leavers.some((id) => !voters.includes(id) && lacksRoom(nodes.get(id), keyspace))) return 'repair';
  if (placement.keyspaces.get(keyspace)?.state === 'restoring') return 'restore';
  if (planned.length !== wanted.length) return 'resize';
  return leavers.some((id) => isDraining(nodes.get(id), placement) || isFull(nodes.get(id))) ? 'drain' : 'balance';
}
