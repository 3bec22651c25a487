/** Gives the nodes unequal memory and disks, and fills both to between half and the level of the warning. */
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { StartOptions } from '@kvorum/server/internal/node/start.js';
import type { Incident } from '../incidents/incident.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { KIB, MIB } from '../room/room-knobs.js';
import type { ShardPrefix } from '../operator/writes.js';
import type { NodeCalls } from '../rights/node-calls.js';
import { integerIn, spread } from '../world/chance.js';
import { isRefusedTooLong, type LoadName, movesReplicas, ODD_MACHINE, shapeOf } from './trouble-knobs.js';

export const DISK_RESERVE_BYTES = MIB;
export const SHARE_MIN = 0.5;
const SHARE_MAX = 0.78;
/** The largest memory, as a multiple of the smallest. */
const MEMORY_SPREAD = 1.25;
const KEY_BYTES = 16 * KIB;
/** A node's memory grows by about 1 % a second. */
const GROW_EVERY_MS = 200;

/** Where replicas move, the load says what is scarce. A node has this many times the room that its keys are meant for. */
const plentyFor: Record<LoadName, Record<Part, number>> = {
  'long keys': { memory: 1, disk: 2 },
  'large values': { memory: 2, disk: 1 },
  light: { memory: 1, disk: 1 },
};

type Part = 'memory' | 'disk';

export interface Room {
  readonly usedBytes: number;
  /** Without the history and the log. */
  readonly liveBytes: number;
  readonly limitBytes: number;
}

/** Keys get an eighth of this memory. A copy of the busy shard takes several seconds, unless many replicas move. */
export function finiteOptions(random: Random, knobs: Knobs, { id }: Machine): StartOptions {
  const shape = shapeOf(knobs);
  const { oddSize = 1 } = shape ?? {};
  const drawn = integerIn(random, 64, 64 * MEMORY_SPREAD);
  const size = id === ODD_MACHINE && oddSize !== 1 ? 64 * oddSize : drawn;
  // No node can have less than 64 MiB.
  const memoryBytes = Math.round((plentyOf(knobs).memory * size) / Math.min(1, oddSize)) * MIB;
  const snapshotBytesPerSecond = (knobs.trouble === 'hung disk' || shape !== undefined ? 512 : 128) * KIB;
  return { memoryBytes, diskReserveBytes: DISK_RESERVE_BYTES, snapshotBytesPerSecond };
}

/** Writes keys that stay, to these places in turn, until one of the machines is well filled. */
export async function fillMemory(incident: Incident, machines: readonly Machine[], places: readonly ShardPrefix[]) {
  const { cluster, knobs, random } = incident.deps;
  // The last round comes on top.
  const { shareMin = SHARE_MIN * MEMORY_SPREAD, shareMax = SHARE_MAX - 0.04 } = shapeOf(knobs) ?? {};
  const share = spread(random, shareMin, shareMax);
  const shares = () => Promise.all(machines.map((machine) => memoryShareOf(incident, machine)));
  while (Math.max(...(await shares())) < share) {
    await Promise.all(places.map((place) => putStock(incident, place)));
    // A node counts its memory at each heartbeat.
    await incident.sleep(knobs.heartbeatMs);
  }
  cluster.log.add('--', `memory in use: ${(await shares()).map((one) => one.toFixed(2)).join(' ')}`);
}

/**
 * Adds keys that stay, slowly enough for replicas to move meanwhile.
 * @param bytes what one replica of each placed shard grows by in all, in this part of its node
 */
export async function grow(incident: Incident, part: Part, bytes: number, placeOf: (number: number) => ShardPrefix) {
  const { checks, cluster } = incident.deps;
  const sizeOf = (shard: number): number =>
    Math.max(...cluster.machines.map(({ shards }) => liveBytesOf(shards?.shard(shard)?.machine)[part]));
  const total = (): number =>
    [...checks.registry.placement.keyspaces.values()]
      .flatMap(({ shards }) => shards)
      .reduce((sum, id) => sum + sizeOf(id), 0);
  for (let number = 0, goal = total() + bytes; total() < goal; number += 1)
    await Promise.all([putStock(incident, placeOf(number)), incident.sleep(GROW_EVERY_MS)]);
}

/** Beyond the 2 MiB that a node whose disk hangs can receive, so that a copy of the shard stalls. */
export async function enlargeShard(incident: Incident, place: ShardPrefix): Promise<void> {
  for (let at = 0; at < 24; at += 1) await put(incident, place, `large/${at}`, 128 * KIB);
}

/** Where the memory is to fill up first, the disks have more room. Where replicas move, a small node has a small disk. */
export async function sizeDisks(incident: Incident): Promise<void> {
  const { knobs, random } = incident.deps;
  const shareMax = knobs.load === 'long keys' ? 0.6 : SHARE_MAX;
  for (const machine of incident.members) {
    const share = movesReplicas(knobs.trouble)
      ? (await memoryShareOf(incident, machine)) / plentyOf(knobs).disk
      : spread(random, SHARE_MIN, shareMax);
    sizeDisk(incident, machine, share);
  }
}

/** @param share what is in use, of the space without the reserve */
export function sizeDisk({ deps }: Incident, machine: Machine, share: number): void {
  const { usedBytes } = machine.disk;
  machine.setCapacity(Math.ceil(usedBytes / share) + DISK_RESERVE_BYTES);
  deps.cluster.log.add('--', `disk in use at ${machine.name}: ${usedBytes} bytes, ${share.toFixed(2)}`);
}

/** The memory for keys. */
export async function memoryOf(calls: NodeCalls, machine: Machine): Promise<Room> {
  const { value: text = '' } = await calls.call('metrics', ({ node }) => node.metricsText(), machine);
  const figure = (name: string): number => Number(new RegExp(`${name}\\{part="data"\\} (\\d+)`).exec(text)?.[1]);
  const usedBytes = figure('kvorum_memory_used_bytes');
  const liveBytes = usedBytes - sumOfReplicas(machine, ({ tombstoneBytes }) => tombstoneBytes);
  return { usedBytes, liveBytes, limitBytes: figure('kvorum_memory_limit_bytes') };
}

/** The disk without its reserve. */
export function diskOf(machine: Machine): Room {
  const { capacityBytes, usedBytes } = machine.disk;
  const liveBytes = sumOfReplicas(machine, ({ sizes }) => sizes.liveBytes);
  return { usedBytes, liveBytes, limitBytes: capacityBytes - DISK_RESERVE_BYTES };
}

function liveBytesOf(state: StateMachine | undefined): Record<Part, number> {
  return { memory: state ? state.memoryBytes - state.tombstoneBytes : 0, disk: state?.sizes.liveBytes ?? 0 };
}

function sumOfReplicas({ shards }: Machine, bytesOf: (state: StateMachine) => number): number {
  return [...(shards?.all ?? [])].reduce((sum, { machine: state }) => sum + (state ? bytesOf(state) : 0), 0);
}

function putStock(incident: Incident, place: ShardPrefix): Promise<void> {
  return put(incident, place, `stock/${incident.deps.cluster.queue.nowMs}`.padEnd(KEY_BYTES, '.'), 1);
}

function put({ deps }: Incident, { keyspace, prefix }: ShardPrefix, name: string, valueBytes: number): Promise<void> {
  const [key, value] = [Buffer.from(`${prefix}/${name}`), new Uint8Array(valueBytes)];
  let refusedSinceMs: number | undefined;
  return deps.signals.reach('shards serve', async () => {
    const { answeredMs, code, problem } = await deps.calls.call('put stock', ({ node }) =>
      node.keyspace(keyspace).put(key, value),
    );
    if (code !== 'NO_SPACE') return problem;
    refusedSinceMs ??= answeredMs;
    if (isRefusedTooLong(deps.knobs, answeredMs - refusedSinceMs)) deps.script.end('writes go on', String(problem));
    return problem;
  });
}

/** Of the memory that the keys are meant for. */
async function memoryShareOf({ deps }: Incident, machine: Machine): Promise<number> {
  const { usedBytes, limitBytes } = await memoryOf(deps.calls, machine);
  return (plentyOf(deps.knobs).memory * usedBytes) / limitBytes;
}

function plentyOf({ trouble, load = 'light' }: Knobs): (typeof plentyFor)[LoadName] {
  return plentyFor[movesReplicas(trouble) ? load : 'light'];
}
