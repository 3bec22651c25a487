/** Elections after disks were put back, for any seed. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { DiskCluster, type DiskClusterOptions } from '../../node/replicas/testing/disk-cluster.js';

export const ELECTION_MS = 200;
export const TICK_MS = 20;

/** Only `intact` has the last writes: `away` was stopped before them, and the disk of `older` is put back. */
export async function withOneHolder(t: TestContext, options: DiskClusterOptions & { readonly seed: number }) {
  const cluster = await DiskCluster.of(t, options);
  const [intact = 0, older = 0, away = 0] = [0, 1, 2].map((at) => ((options.seed + at) % 3) + 1);
  await cluster.write(intact, 5);
  const snapshot = cluster.snapshot(older);
  await cluster.write(intact, 10);
  await cluster.machine(away).stop();
  await cluster.write(intact, 20);
  cluster.putBack(older, snapshot);
  // The last leader steps down.
  await cluster.pass(3 * ELECTION_MS);
  return { cluster, intact, older, away };
}

export async function assertNothingLost(cluster: DiskCluster): Promise<void> {
  await cluster.allReady();
  for (const id of cluster.ids) assert.deepEqual(await cluster.counts(id), [cluster.written, cluster.written]);
}

export function testOneHolder(holder: 'runs' | 'starts with them' | 'is slow to answer', seed: number): void {
  test(`an older disk and a voter that was away do not outvote a node that ${holder}, seed ${seed}`, async (t) => {
    const { cluster, intact, older, away } = await withOneHolder(t, { seed });
    if (holder === 'starts with them') {
      cluster.machine(intact).kill();
      cluster.machine(intact).start();
    }
    if (holder === 'is slow to answer') for (const id of [older, away]) cluster.cutLink(intact, id);
    for (const id of [older, away]) cluster.machine(id).start();
    await cluster.pass(ELECTION_MS / 2);
    cluster.network.heal();
    await assertNothingLost(cluster);
  });
}

/** Milliseconds until `done` resolves. */
export async function timeOf(cluster: DiskCluster, done: Promise<unknown>): Promise<number> {
  const sinceMs = cluster.clock.nowMs();
  await done;
  return cluster.clock.nowMs() - sinceMs;
}

export function testNewestWins(seed: number): void {
  test(`all disks are put back to different moments, and the newest wins, seed ${seed}`, async (t) => {
    const cluster = await DiskCluster.of(t, { seed });
    const order = cluster.ids.map((_, at) => ((seed + (seed > 3 ? 3 - at : at)) % 3) + 1);
    const snapshots = [];
    for (const id of order) {
      // With a new term in between.
      await cluster.machine(id).stop();
      await cluster.restart(id);
      await cluster.allReady();
      await cluster.write(id, 10);
      await cluster.settleAll();
      snapshots.push({ id, snapshot: cluster.snapshot(id) });
    }
    await cluster.write(1, 10);
    for (const { id, snapshot } of snapshots) cluster.putBack(id, snapshot);
    for (const machine of cluster.machines) machine.start();
    cluster.written = 30;
    await assertNothingLost(cluster);
    await cluster.write(1, 10);
    await cluster.settleAll();
    await assertNothingLost(cluster);
  });
}
