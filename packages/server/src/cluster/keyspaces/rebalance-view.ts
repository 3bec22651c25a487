/** The moves and splits that are left, and an estimate of the time that they need. Pure. */
import type { KeyspaceInfo, Move, Rebalance, ShardInfo } from '../../membership/keyspace-service.js';
import { INCOMING_MOVES_MAX } from '../../autopilot/next-change.js';
import type { Placement } from '../../registry/placement.js';
import { movesOf, type Reports } from './keyspace-view.js';

/** What a move takes besides its copy: changes of the registry and of the members, in milliseconds. */
const MOVE_MS = 1_000;
/** A younger snapshot says little about the speed, in milliseconds. */
const MEASURED_MS_MIN = 500;

const stateOrder: readonly Move['state'][] = ['running', 'blocked', 'waiting', 'paused'];

export function rebalanceOf(keyspaces: readonly KeyspaceInfo[], placement: Placement, reports: Reports): Rebalance {
  const moves: Move[] = [];
  const bytesBySender = new Map<number, number>();
  const movesByReceiver = new Map<number, number>();
  for (const { name: keyspace, shards } of keyspaces) {
    for (const shard of shards) {
      for (const { from, to } of movesOf(shard)) {
        const bytes = to === null ? 0 : shard.bytes + shard.historyBytes;
        const copiedBytes = to === null ? 0 : Math.min(bytes, copiedTo(to, shard, reports));
        const state = stateOf({ from, to }, shard, placement, reports);
        moves.push({ keyspace, shard: shard.id, from, to, state, bytes, copiedBytes });
        add(bytesBySender, shard.leader ?? 0, bytes - copiedBytes);
        add(movesByReceiver, to ?? from ?? 0, 1);
      }
    }
  }
  const splits = keyspaces.flatMap(({ name: keyspace, shards }) =>
    shards.flatMap(({ id: shard, split, bytes, historyBytes }) =>
      split === undefined ? [] : { keyspace, shard, ...split, bytes: bytes + historyBytes },
    ),
  );
  // Each halving copies all data once, and `count` has one bit for each.
  const splitBytes = splits.map(({ bytes, count }) => bytes * (32 - Math.clz32(count)));
  const movesLeft = splits.reduce((sum, { count }) => sum + count, moves.length);
  const speeds = [...bytesBySender.keys()].flatMap((nodeId) => measuredSpeed(nodeId, reports) ?? []);
  // Nodes work side by side, so the busiest one decides.
  const copyMs = [...bytesBySender].map(([nodeId, bytes]) =>
    bytes === 0 ? 0 : (1000 * bytes) / (measuredSpeed(nodeId, reports) ?? Math.min(...speeds)),
  );
  const ms =
    Math.max(0, ...copyMs) + Math.ceil(Math.max(0, ...movesByReceiver.values()) / INCOMING_MOVES_MAX) * MOVE_MS;
  const willEnd = moves.every(({ state }) => state === 'running' || state === 'waiting');
  const hasEstimate = movesLeft === 0 || (willEnd && speeds.length > 0 && splits.length === 0 && Number.isFinite(ms));
  return {
    isPaused: placement.isPaused,
    movesLeft,
    bytesLeft: [...bytesBySender.values(), ...splitBytes].reduce((sum, bytes) => sum + bytes, 0),
    msLeft: hasEstimate ? Math.ceil(ms) : null,
    moves: moves.sort(byState),
    splits: splits.sort(byState),
  };
}

function byState(a: Pick<Move, 'state'>, b: Pick<Move, 'state'>): number {
  return stateOrder.indexOf(a.state) - stateOrder.indexOf(b.state);
}

function stateOf(
  { from, to }: Pick<Move, 'from' | 'to'>,
  shard: ShardInfo,
  { shards, isPaused }: Placement,
  reports: Reports,
): Move['state'] {
  if (!shard.hasMajority || (to !== null && !reports.has(to))) return 'blocked';
  const { wanted = [] } = shards.get(shard.id) ?? {};
  const hasStarted = to === null ? from !== null && !wanted.includes(from) : wanted.includes(to);
  if (hasStarted) return 'running';
  return isPaused ? 'paused' : 'waiting';
}

function copiedTo(to: number, { id, leader }: ShardInfo, reports: Reports): number {
  const sending = reports.get(leader ?? 0)?.get(id)?.sending ?? [];
  const snapshot = sending.find((each) => each.to === to);
  if (snapshot !== undefined) return snapshot.bytes;
  const arrived = reports.get(to)?.get(id);
  return arrived === undefined ? 0 : arrived.bytes + arrived.historyBytes;
}

/** Of all snapshots that the node is sending, in bytes per second. */
function measuredSpeed(nodeId: number, reports: Reports): number | undefined {
  const sending = [...(reports.get(nodeId)?.values() ?? [])].flatMap((replica) => replica.sending);
  const speeds = sending.flatMap(({ bytes, ms }) => (ms < MEASURED_MS_MIN ? [] : (1000 * bytes) / ms));
  return speeds.length === 0 ? undefined : speeds.reduce((sum, speed) => sum + speed);
}

function add(sums: Map<number, number>, nodeId: number, amount: number): void {
  sums.set(nodeId, (sums.get(nodeId) ?? 0) + amount);
}
