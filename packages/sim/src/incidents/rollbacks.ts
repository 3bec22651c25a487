/** Disks that are put back to snapshots. Raft assumes that this never happens, so its checkers pause meanwhile. */
import type { Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { DiskSnapshot, Machine } from '../machine/machine.js';
import { WAIT_MS_MAX } from '../operator/operator-knobs.js';
import type { Write } from '../operator/writes.js';
import { chance, pick, shuffled, spread } from '../world/chance.js';
import type { Incident } from './incident.js';
import { LONG_LOG_BYTES } from './incident-knobs.js';
import { settleAndSave } from './kept-data.js';

/** The steps by which a replica is set aside. */
const REPAIR_STEPS: readonly Failpoint[] = ['replicaBeforeTombstone', 'replicaAfterTombstone', 'moveBeforeSync'];
/** After this time without writes, each replica has applied all that were acknowledged. */
const APPLIED_WITHIN_MS = 3_000;

/** One disk goes back, often while another voter has missed the last writes. Some running node has each of them. */
export async function rollBack(incident: Incident): Promise<void> {
  const { random } = incident.deps;
  const { older, behind, snapshot } = await writeAfterSnapshot(incident, chance(random, 0.75));
  putBack(incident, new Map([[older, snapshot]]));
  await incident.sleep(spread(random, 10, 6_000));
  await incident.start([older, ...behind], spread(random, 1, 1_000));
  await incident.expectServing(WAIT_MS_MAX);
  await settleAndSave(incident);
}

/**
 * The voters that have the last writes are away until the others have gone on without them. Each write that the cluster
 * loses must be in the data that is set aside.
 */
export async function loseWrites(incident: Incident): Promise<void> {
  const { counts, knobs, powerCuts, random, script, writes } = incident.deps;
  const { older, behind, holders, snapshot } = await writeAfterSnapshot(incident, true);
  // A replica gives up entries without a word if it has not stored that they are committed.
  writes.isPaused = true;
  await incident.sleep(APPLIED_WITHIN_MS);
  await awaitFlush(incident, holders);
  writes.isPaused = false;
  putBack(incident, new Map([[older, snapshot]]));
  incident.log('the operator stops', holders);
  for (const machine of holders) machine.kill();
  await incident.start([older, ...behind]);
  await incident.sleep(spread(random, 3_000, 8_000));
  for (const machine of holders) if (chance(random, 0.6)) powerCuts.set(machine, pick(random, REPAIR_STEPS));
  await incident.start(holders);
  await incident.expectServing(WAIT_MS_MAX);
  const files = await settleAndSave(incident);
  powerCuts.clear();
  const lost = await forgetLostWrites(incident, snapshot.atMs);
  // A snapshot from the leader overwrites a replica before anything shows the difference.
  if (knobs.logRetainBytes < LONG_LOG_BYTES) return;
  for (const { key, place } of lost) {
    // As a record has it: after its length.
    if (!files.some((file) => file.includes(`${String.fromCharCode(key.length)}${key}`)))
      script.end('repair keeps data', `${key} is neither in ${place.keyspace}, nor in data that was set aside`);
    counts.add('lost writes found in data set aside');
  }
}

/** The snapshots are of different moments, between which nodes may restart. Writes before the first one must stay. */
export async function putAllBack(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { cluster, random } = deps;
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
  putBack(incident, snapshots);
  const voters = incident.votersOf(DEFAULT_SHARD);
  const newest = [...snapshots.keys()].findLast((machine) => voters.includes(machine));
  const hung = chance(random, 0.3) ? newest : undefined;
  if (hung !== undefined) await startAndHang(incident, hung);
  await incident.start(members, spread(random, 1, 5_000));
  await incident.expectServing(WAIT_MS_MAX);
  hung?.diskLatency.clear();
  await settleAndSave(incident);
  await forgetLostWrites(incident, firstMs);
}

/** A node with many shards flushes later than its knob says. */
async function awaitFlush({ deps }: Incident, machines: readonly Machine[]): Promise<void> {
  const replicas = machines.flatMap(({ shards }) => [...(shards?.all ?? [])]);
  const applied = replicas.map(({ machine }) => machine?.appliedIndex ?? 0);
  const isLate = (at: number): boolean =>
    replicas[at]?.isServing === true && replicas[at].flushedIndex < (applied[at] ?? 0);
  await deps.signals.reach('shards serve', () =>
    applied.some((_, at) => isLate(at)) ? 'a store is not flushed' : undefined,
  );
}

function putBack(incident: Incident, snapshots: ReadonlyMap<Machine, DiskSnapshot>): void {
  incident.log('disks are put back at', [...snapshots.keys()]);
  incident.deps.checks.pause();
  for (const [machine, snapshot] of snapshots) machine.putBack(snapshot);
}

/** Resolves with the missing writes that were acknowledged since then. Earlier ones must be there in the end. */
async function forgetLostWrites({ deps: { signals, writes } }: Incident, sinceMs: number): Promise<readonly Write[]> {
  const missing: Write[] = [];
  for (const place of writes.places)
    await signals.reach('shards serve', () => writes.check(place, (_, write) => missing.push(write)));
  const lost = missing.filter(({ answeredMs }) => answeredMs >= sinceMs);
  writes.forget(lost);
  return lost;
}

/** The node can tell where its log ends, but cannot be elected. */
async function startAndHang(incident: Incident, machine: Machine): Promise<void> {
  await incident.start([machine]);
  incident.log('the disk hangs at', [machine]);
  machine.diskLatency.hang();
}

/** Three groups of the voters of one shard: `older` has a snapshot, `behind` is stopped, and `holders` are the rest. */
async function writeAfterSnapshot(incident: Incident, isOneBehind: boolean) {
  const { random } = incident.deps;
  const [older = pick(random, incident.members), ...others] = incident.votersOf(incident.pickShard());
  const [behind, holders] = isOneBehind ? [others.slice(0, 1), others.slice(1)] : [[], others];
  incident.log('a snapshot is taken of', [older]);
  const snapshot = older.snapshot(random);
  await incident.sleep(spread(random, 10, 5_000));
  incident.log('the operator stops', behind);
  for (const machine of behind) machine.kill();
  await incident.expectServing();
  await incident.sleep(spread(random, 10, 3_000));
  return { older, behind, holders, snapshot };
}
