/** Disks that are put back to snapshots. Raft assumes that this never happens, so its checkers pause meanwhile. */
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { DiskSnapshot, Machine } from '../machine/machine.js';
import { WAIT_MS_MAX } from '../operator/operator-knobs.js';
import { chance, pick, shuffled, spread } from '../world/chance.js';
import type { Incident } from './incident.js';

/** One disk goes back, often while another voter has missed the last writes. Some running node has each of them. */
export async function rollBack(incident: Incident): Promise<void> {
  const { random } = incident.deps;
  const { older, behind } = await writeAndRollBack(incident, chance(random, 0.75));
  await incident.sleep(spread(random, 10, 6_000));
  await incident.start([older, ...behind], spread(random, 1, 1_000));
  await incident.expectServing(WAIT_MS_MAX);
}

/** As above, but the voters that have the last writes are away until the others have gone on without them. */
export async function loseWrites(incident: Incident): Promise<void> {
  const { random, settle, writes } = incident.deps;
  const { older, behind, holders, snapshot } = await writeAndRollBack(incident, true);
  incident.log('the operator stops', holders);
  for (const machine of holders) machine.kill();
  await incident.start([older, ...behind]);
  await incident.sleep(spread(random, 3_000, 8_000));
  await incident.start(holders);
  await incident.expectServing(WAIT_MS_MAX);
  await settle();
  writes.forget(snapshot.atMs);
}

/** The snapshots are of different moments, between which nodes may restart. Writes before the first one must stay. */
export async function putAllBack(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { checks, cluster, random, writes } = deps;
  const firstMs = cluster.queue.nowMs;
  const snapshots = new Map<Machine, DiskSnapshot>();
  for (const machine of shuffled(random, members)) {
    snapshots.set(machine, machine.snapshot(random));
    await incident.sleep(spread(random, 10, 5_000));
    if (!chance(random, 0.3)) continue;
    const restarted = pick(random, members);
    restarted.kill();
    await incident.start([restarted]);
    await incident.expectServing();
  }
  incident.log('all disks are put back:', [...snapshots.keys()]);
  checks.pause();
  for (const [machine, snapshot] of snapshots) machine.putBack(snapshot);
  const voters = incident.votersOf(DEFAULT_SHARD);
  const newest = [...snapshots.keys()].findLast((machine) => voters.includes(machine));
  const hung = chance(random, 0.3) ? newest : undefined;
  await Promise.all([incident.start(members, spread(random, 1, 5_000)), hung && hangWhenUp(incident, hung)]);
  await incident.expectServing(WAIT_MS_MAX);
  hung?.diskLatency.clear();
  await deps.settle();
  writes.forget(firstMs);
}

/** The node can tell where its log ends, but cannot be elected. */
async function hangWhenUp(incident: Incident, machine: Machine): Promise<void> {
  while (!machine.isUp) await incident.sleep(1);
  incident.log('the disk hangs at', [machine]);
  machine.diskLatency.hang();
}

/** Leaves `older` and `behind` stopped. The `holders` are the other voters of one shard. */
async function writeAndRollBack(incident: Incident, isOneBehind: boolean) {
  const { checks, random } = incident.deps;
  const [older = pick(random, incident.members), ...others] = incident.votersOf(incident.pickShard());
  const [behind, holders] = isOneBehind ? [others.slice(0, 1), others.slice(1)] : [[], others];
  incident.log('a snapshot is taken of', [older]);
  const snapshot = older.snapshot(random);
  await incident.sleep(spread(random, 10, 5_000));
  incident.log('the operator stops', behind);
  for (const machine of behind) machine.kill();
  await incident.expectServing();
  await incident.sleep(spread(random, 10, 3_000));
  incident.log('the disk is put back at', [older]);
  checks.pause();
  older.putBack(snapshot);
  return { older, behind, holders, snapshot };
}
