/** Further cases of `first-election.long.test.ts`. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { below } from '../env/testing/seeded-random.js';
import { DiskCluster, type DiskClusterOptions } from '../node/replicas/testing/disk-cluster.js';
import { FirstElection } from './first-election.js';
import { assertNothingLost, testNewestWins, testOneHolder, TICK_MS, timeOf } from './testing/older-disks.js';

for (const seed of [2, 3])
  for (const holder of ['runs', 'starts with them', 'is slow to answer'] as const) testOneHolder(holder, seed);

test('all nodes go on after a crash loop of all, and have every write', async (t) => {
  const cluster = await DiskCluster.of(t);
  await cluster.write(1, 20);
  for (let round = 0; round < 60; round += 1) {
    const machine = cluster.machine(1 + below(cluster.random, 3));
    machine.cut();
    machine.start();
    await cluster.pass(5 + below(cluster.random, 30));
  }
  await assertNothingLost(cluster);
});

for (const seed of [2, 3, 4, 5, 6]) testNewestWins(seed);

/** A message takes 5 ms here. With the short ticks of the other tests, split votes would decide the figures. */
const DEFAULT_TIMES = { heartbeatMs: 100, electionTimeoutMs: 1_000 };

/** The median milliseconds of a restart of all nodes, and the least of a failover after it, which has no split vote. */
async function measure(t: TestContext, options: DiskClusterOptions) {
  const cluster = await DiskCluster.of(t, { ...options, node: DEFAULT_TIMES });
  const [restarts, failovers]: [number[], number[]] = [[], []];
  for (let round = 0; round < 5; round += 1) {
    // Writes that are under way leave logs of different lengths.
    for (const shard of cluster.shards.slice(1)) void cluster.propose(await cluster.leader(shard), shard);
    await cluster.pass(round % 2 === 0 ? TICK_MS : 1);
    for (const machine of cluster.machines) machine.kill();
    for (const machine of cluster.machines) machine.start();
    restarts.push(await timeOf(cluster, cluster.allReady()));
    const leader = await cluster.leader(1);
    cluster.machine(leader).kill();
    failovers.push(await timeOf(cluster, cluster.leader(1)));
    await cluster.restart(leader);
    await cluster.allReady();
  }
  cluster.end();
  return { restartMs: restarts.sort((a, b) => a - b)[2] ?? assert.fail(), failoverMs: Math.min(...failovers) };
}

for (const shards of [1, 16]) {
  test(`with ${shards} shards, restarts and failovers take no longer than without the question`, async (t) => {
    const now = await measure(t, { shards });
    // Without the question, every replica begins like one that was not restarted.
    t.mock.method(FirstElection.prototype, 'ask', function (this: FirstElection) {
      this.end();
    });
    const before = await measure(t, { shards });
    const shown = JSON.stringify({ before, now });
    // Followers draw their delays from a range of two ticks.
    const chanceMs = 2 * DEFAULT_TIMES.heartbeatMs;
    assert.ok(now.restartMs <= before.restartMs, shown);
    assert.ok(now.failoverMs <= before.failoverMs + chanceMs, shown);
  });
}
