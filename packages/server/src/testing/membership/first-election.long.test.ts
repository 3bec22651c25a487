import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StartOptions } from '../../node/start.js';
import { MemberCluster } from './member-cluster.js';

const ELECTION_MS = 1000;
const slow: StartOptions = { electionTimeoutMs: ELECTION_MS };

async function withCluster(nodes: number, run: (cluster: MemberCluster) => Promise<void>): Promise<void> {
  const cluster = new MemberCluster({ nodes });
  await cluster.start();
  await cluster.put(1, 'a', 'b');
  await cluster.settle();
  await run(cluster);
  for (const machine of cluster.machines) machine.kill();
}

/** Milliseconds from starting these nodes to a leader. */
async function msToLeader(cluster: MemberCluster, ids: readonly number[], options: StartOptions): Promise<number> {
  const sinceMs = cluster.clock.nowMs();
  for (const id of ids) cluster.machine(id).start(options);
  await cluster.until(() => cluster.leader() !== undefined, 'a leader');
  return cluster.clock.nowMs() - sinceMs;
}

async function pass(cluster: MemberCluster, ms: number): Promise<void> {
  const untilMs = cluster.clock.nowMs() + ms;
  await cluster.until(() => cluster.clock.nowMs() >= untilMs, 'time to pass');
}

test('after a restart of all nodes, there is a leader soon after a quorum is back, but not before leases end', () =>
  withCluster(3, async (cluster) => {
    for (const machine of cluster.machines) machine.cut();
    const togetherMs = await msToLeader(cluster, [1, 2, 3], slow);
    assert.ok(togetherMs < ELECTION_MS / 2, `${togetherMs} ms`);

    for (const machine of cluster.machines) machine.cut();
    cluster.machine(1).start(slow);
    await pass(cluster, 3 * ELECTION_MS);
    const lateMs = await msToLeader(cluster, [3], slow);
    assert.ok(lateMs < ELECTION_MS / 2, `${lateMs} ms`);

    for (const machine of cluster.machines) machine.cut();
    const leasedMs = await msToLeader(cluster, [1, 2, 3], { ...slow, linearizableReads: 'lease' });
    assert.ok(leasedMs >= ELECTION_MS, `${leasedMs} ms`);
  }));

test('a restarted node that reaches a quorum but not the leader does not depose it', () =>
  withCluster(3, async (cluster) => {
    await cluster.leads(1);
    await cluster.settle();
    const { term } = cluster.replica(1).raw;
    cluster.machine(3).cut();
    cluster.cutLink(1, 3);
    const life = cluster.machine(3).start(slow);
    await cluster.until(() => life.node !== undefined && cluster.replica(3).raw.role === 'preCandidate', 'a pre-vote');
    await pass(cluster, ELECTION_MS / 2);
    cluster.network.heal();
    await cluster.until(() => cluster.replica(3).leader === 1, 'node 3 to follow');
    assert.deepEqual([cluster.leader(), ...[1, 2, 3].map((id) => cluster.replica(id).raw.term)], [1, term, term, term]);
  }));
