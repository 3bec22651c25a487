/** Gives the nodes unequal memory and disks, and fills both to between half and the level of the warning. */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { StartOptions } from '@kvorum/server/internal/node/start.js';
import type { Incident } from '../incidents/incident.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { KIB, MIB } from '../room/room-knobs.js';
import type { Place } from '../operator/writes.js';
import type { NodeCalls } from '../rights/node-calls.js';
import { integerIn, spread } from '../world/chance.js';

export const DISK_RESERVE_BYTES = MIB;
export const SHARE_MIN = 0.5;
const SHARE_MAX = 0.78;
/** The largest memory, as a multiple of the smallest. */
const MEMORY_SPREAD = 1.25;
const KEY_BYTES = 16 * KIB;

/** Keys get an eighth of this memory. A copy of the busy shard takes several seconds. */
export function finiteOptions(random: Random, { trouble }: Knobs): StartOptions {
  const memoryBytes = integerIn(random, 64, 64 * MEMORY_SPREAD) * MIB;
  const snapshotBytesPerSecond = (trouble === 'hung disk' ? 512 : 128) * KIB;
  return { memoryBytes, diskReserveBytes: DISK_RESERVE_BYTES, snapshotBytesPerSecond };
}

/** Writes keys that stay, to all shards in turn. */
export async function fillMemory(incident: Incident): Promise<void> {
  const { deps, members } = incident;
  const { calls, cluster, random, writes } = deps;
  // The last round comes on top.
  const share = spread(random, SHARE_MIN * MEMORY_SPREAD, SHARE_MAX - 0.04);
  const shares = () => Promise.all(members.map((machine) => memoryShareOf(calls, machine)));
  for (let round = 0; Math.max(...(await shares())) < share; round += 1) {
    await Promise.all(writes.places.map((place) => put(incident, place, `stock/${round}`.padEnd(KEY_BYTES, '.'), 1)));
    // A node counts its memory at each heartbeat.
    await incident.sleep(deps.knobs.heartbeatMs);
  }
  cluster.log.add('--', `memory in use: ${(await shares()).map((one) => one.toFixed(2)).join(' ')}`);
}

/** Beyond the 2 MiB that a node whose disk hangs can receive, so that a copy of the shard stalls. */
export async function enlargeShard(incident: Incident, place: Place): Promise<void> {
  for (let at = 0; at < 24; at += 1) await put(incident, place, `large/${at}`, 128 * KIB);
}

/** Where the memory is to fill up first, the disks have more room. */
export function sizeDisks(incident: Incident): void {
  const { knobs, random } = incident.deps;
  const shareMax = knobs.load === 'long keys' ? 0.6 : SHARE_MAX;
  for (const machine of incident.members) sizeDisk(incident, machine, spread(random, SHARE_MIN, shareMax));
}

/** @param share what is in use, of the space without the reserve */
export function sizeDisk({ deps }: Incident, machine: Machine, share: number): void {
  const { usedBytes } = machine.disk;
  machine.setCapacity(Math.ceil(usedBytes / share) + DISK_RESERVE_BYTES);
  deps.cluster.log.add('--', `disk in use at ${machine.name}: ${usedBytes} bytes, ${share.toFixed(2)}`);
}

function put({ deps }: Incident, { keyspace, prefix }: Place, name: string, valueBytes: number): Promise<void> {
  const [key, value] = [Buffer.from(`${prefix}/${name}`), new Uint8Array(valueBytes)];
  const attempt = () => deps.calls.call('put stock', ({ node }) => node.keyspace(keyspace).put(key, value));
  return deps.signals.reach('shards serve', async () => (await attempt()).problem);
}

async function memoryShareOf(calls: NodeCalls, machine: Machine): Promise<number> {
  const { value: text = '' } = await calls.call('metrics', ({ node }) => node.metricsText(), machine);
  const figure = (name: string): number => Number(new RegExp(`${name}\\{part="data"\\} (\\d+)`).exec(text)?.[1]);
  return figure('kvorum_memory_used_bytes') / figure('kvorum_memory_limit_bytes');
}
