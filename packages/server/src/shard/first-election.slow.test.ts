/** Elections after a start, with disks that were put back: whole nodes in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { below } from '../env/testing/seeded-random.js';
import { DiskCluster, type DiskClusterOptions } from '../node/replicas/testing/disk-cluster.js';
import { MemoryStoreDisk } from '../storage/stores/memory-revision-store.js';

const ELECTION_MS = 200;
const TICK_MS = 20;

/** Only `intact` has the last writes: `away` was stopped before them, and the disk of `older` is put back. */
async function withOneHolder(t: TestContext, options: DiskClusterOptions & { readonly seed: number }) {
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

async function assertNothingLost(cluster: DiskCluster): Promise<void> {
  await cluster.allReady();
  for (const id of cluster.ids) assert.deepEqual(await cluster.counts(id), [cluster.written, cluster.written]);
}

for (const seed of [1, 2, 3]) {
  for (const holder of ['runs', 'starts with them', 'is slow to answer']) {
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
}

test('they also wait for a node that has not opened its store yet, although their own timers end', async (t) => {
  const stores: MemoryStoreDisk[] = [];
  const newStores = (): MemoryStoreDisk => stores[stores.push(new MemoryStoreDisk()) - 1] ?? assert.fail();
  const { cluster, intact } = await withOneHolder(t, { seed: 1, shards: 1, stores: newStores });
  const slow = stores[intact - 1] ?? assert.fail();
  const { open } = slow;
  const openLater = async (path: string) => {
    if (path.includes(`shard-${cluster.shards[2]}/`))
      await new Promise<void>((resolve) => cluster.clock.setTimer(3 * ELECTION_MS, resolve));
    return open(path);
  };
  Object.assign(slow, { open: openLater });
  cluster.machine(intact).kill();
  for (const machine of cluster.machines) machine.start();
  await assertNothingLost(cluster);
});

/** Milliseconds until `done` resolves. */
async function timeOf(cluster: DiskCluster, done: Promise<unknown>): Promise<number> {
  const sinceMs = cluster.clock.nowMs();
  await done;
  return cluster.clock.nowMs() - sinceMs;
}

/** Resolves when they take part. Before, a node asks for up to a second whether it was removed. */
async function startAll(cluster: DiskCluster, ids: readonly number[]): Promise<void> {
  const lives = ids.map((id) => cluster.machine(id).start());
  await cluster.until(() => lives.every(({ node }) => node !== undefined), 'the starts');
}

test('nobody waits for a voter that refuses the connection, and only an election timeout for a silent one', async (t) => {
  const cluster = await DiskCluster.of(t);
  for (const absent of cluster.ids) {
    const others = cluster.ids.filter((id) => id !== absent);
    for (const isSilent of [false, true]) {
      for (const machine of cluster.machines) machine.kill();
      if (isSilent) for (const id of others) cluster.cutLink(id, absent);
      await startAll(cluster, others);
      const ms = await timeOf(cluster, cluster.leader(1));
      const waitMs = isSilent ? ELECTION_MS : 0;
      assert.ok(
        ms >= waitMs - TICK_MS && ms <= waitMs + ELECTION_MS / 2,
        `${ms} ms without node ${absent}, silent: ${isSilent}`,
      );
      await cluster.led();
      cluster.network.heal();
    }
  }
});

test('a voter with the longest log that cannot win holds up the others for four election timeouts', async (t) => {
  const cluster = await DiskCluster.of(t, { nodes: 5, shards: 1 });
  const longest = await cluster.leader(1);
  const [between = 0, down = 0, ...rest] = cluster.ids.filter((id) => id !== longest);
  for (const id of [between, down, ...rest]) cluster.machine(id).kill();
  await cluster.drive(cluster.propose(longest, 1));
  for (const id of rest) cluster.cutLink(longest, id);
  await startAll(cluster, rest);
  await startAll(cluster, [between]);
  const ms = await timeOf(cluster, cluster.leader(1));
  assert.ok(ms >= 4 * ELECTION_MS - TICK_MS && ms <= 6 * ELECTION_MS, `${ms} ms`);
});

test('the others go on while the voter with the longest log crashes again and again', async (t) => {
  for (const lifeMs of [5, 10, 15, 30]) {
    const cluster = await DiskCluster.of(t, { shards: 1 });
    const longest = await cluster.leader(1);
    const others = cluster.ids.filter((id) => id !== longest);
    for (const id of others) cluster.machine(id).kill();
    await cluster.drive(cluster.propose(longest, 1));
    for (const id of others) cluster.machine(id).start();
    const sinceMs = cluster.clock.nowMs();
    while (!others.some((id) => cluster.replica(id, 1)?.isLeader === true)) {
      assert.ok(cluster.clock.nowMs() - sinceMs < 8 * ELECTION_MS, `no leader with lives of ${lifeMs} ms`);
      cluster.machine(longest).kill();
      cluster.machine(longest).start();
      await cluster.pass(lifeMs);
    }
  }
});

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

for (const seed of [1, 2, 3, 4, 5, 6]) {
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
    const before = await measure(t, { shards, oldNodes: [1, 2, 3] });
    for (const oldNodes of [[], [2], [1, 3]]) {
      const now = await measure(t, { shards, oldNodes });
      const shown = JSON.stringify({ oldNodes, before, now });
      // Followers and old nodes draw their delays from a range of two ticks.
      const chanceMs = 2 * DEFAULT_TIMES.heartbeatMs;
      assert.ok(now.restartMs <= before.restartMs + (oldNodes.length > 1 ? chanceMs : 0), shown);
      assert.ok(now.failoverMs <= before.failoverMs + chanceMs, shown);
    }
  });
}
