/** Elections after a start, with disks that were put back: whole nodes in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskCluster } from '../node/replicas/testing/disk-cluster.js';
import { MemoryStoreDisk } from '../storage/testing/memory-store-disk.js';
import {
  assertNothingLost,
  ELECTION_MS,
  testNewestWins,
  testOneHolder,
  TICK_MS,
  timeOf,
  withOneHolder,
} from './testing/older-disks.js';

for (const holder of ['runs', 'starts with them', 'is slow to answer'] as const) testOneHolder(holder, 1);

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

testNewestWins(1);
