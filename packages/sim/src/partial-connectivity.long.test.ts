/**
 * Some links fail and others work: whole nodes in simulated time. The topologies are from section 2 of the OmniPaxos
 * paper (Ng, Haridi, Carbone, EuroSys 2023): quorum loss, constrained election, chain. Pre-vote and check-quorum are
 * enough to find a leader in all of them. That leader may then hand over once, to a node that is better off.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bothWays, chainCuts, constrainedCuts, hubCuts } from './faults/network-faults.js';
import type { Machine } from './machine/machine.js';
import { StagedCluster, STAGED_ELECTION_TIMEOUT_MS } from './testing/staged-cluster.js';

const TEN_TIMEOUTS_MS = 10 * STAGED_ELECTION_TIMEOUT_MS;
const MINUTE_MS = 60_000;
/** By then, a leader has handed over. */
const SETTLED_MS = 20_000;
const SEEDS = [1, 2, 3];
const namesOf = (machines: readonly Machine[]): string[] => machines.map(({ name }) => name);

/** Runs the test with a cluster of each size for each seed. */
async function onStage(sizes: readonly number[], run: (staged: StagedCluster, what: string) => Promise<void>) {
  for (const nodes of sizes) {
    for (const seed of SEEDS) {
      const staged = await StagedCluster.form(seed, { nodes });
      try {
        await run(staged, `${nodes} nodes, seed ${seed}`);
      } finally {
        staged.close();
      }
    }
  }
}

/** Writes at `machine` until a write is acknowledged; returns how long it took. */
async function servesAt(staged: StagedCluster, machine: Machine): Promise<number> {
  const fromMs = staged.nowMs;
  let isServed = false;
  const attempt = (): void => {
    if (isServed || staged.nowMs - fromMs > TEN_TIMEOUTS_MS) return;
    staged.askLater(machine, { kind: 'put', key: 'k', value: `at ${staged.nowMs}` }, ({ kind }) => {
      isServed ||= kind === 'written';
    });
    staged.cluster.queue.after(STAGED_ELECTION_TIMEOUT_MS / 4, attempt);
  };
  attempt();
  await staged.until(() => isServed, TEN_TIMEOUTS_MS);
  return isServed ? staged.nowMs - fromMs : Number.POSITIVE_INFINITY;
}

test('a follower that cannot reach only the leader causes one transfer, and then no election in ten minutes', async () => {
  for (const nodes of [3, 5]) {
    const staged = await StagedCluster.form(1, { nodes });
    const leader = staged.leader();
    const [lonely] = staged.others(leader);
    assert.ok(lonely !== undefined);
    staged.cut(bothWays([leader.name], [lonely.name]));
    const cutMs = staged.nowMs;
    await staged.run(SETTLED_MS);
    assert.equal(staged.electionsSince(cutMs).length, 1);
    assert.equal((await staged.put(lonely, 'served again')).kind, 'written');
    const fromMs = staged.nowMs;
    for (let minute = 0; minute < 10; minute += 1) {
      await staged.run(MINUTE_MS);
      assert.equal((await staged.put(leader, `minute ${minute}`)).kind, 'written');
    }
    assert.deepEqual(
      staged.elections.flatMap(({ atMs, shard }) => (atMs > fromMs ? shard : [])),
      [],
      'of any shard',
    );
    staged.close();
  }
});

test('quorum loss: the node that still reaches a quorum becomes leader', async () => {
  await onStage([3, 5], async (staged, what) => {
    const leader = staged.leader();
    const [hub] = staged.others(leader);
    assert.ok(hub !== undefined);
    staged.cut(hubCuts(namesOf(staged.others(hub))));
    const fromMs = staged.nowMs;
    const tookMs = await servesAt(staged, hub);
    assert.ok(tookMs <= TEN_TIMEOUTS_MS, `${what}: ${tookMs} ms`);
    await staged.run(2 * MINUTE_MS);
    const changes = staged.electionsSince(fromMs);
    // With three nodes, the leader and the hub are a quorum, so that is a transfer.
    assert.deepEqual(namesOf(changes.map(({ machine }) => machine)), [hub.name], what);
    assert.ok((await servesAt(staged, hub)) < STAGED_ELECTION_TIMEOUT_MS, what);
  });
});

test('constrained election: the only node that reaches a quorum becomes leader, if it has all entries', async () => {
  await onStage([3, 5], async (staged, what) => {
    const leader = staged.leader();
    await staged.put(leader, 'everywhere');
    await staged.run(1000);
    const [hub] = staged.others(leader);
    assert.ok(hub !== undefined);
    staged.cut(constrainedCuts(namesOf(staged.others(hub)), hub.name, leader.name));
    const fromMs = staged.nowMs;
    const tookMs = await servesAt(staged, hub);
    assert.ok(tookMs <= TEN_TIMEOUTS_MS, `${what}: ${tookMs} ms`);
    await staged.run(2 * MINUTE_MS);
    const changes = staged.electionsSince(fromMs);
    assert.equal(changes.length, 1, what);
    assert.ok((await servesAt(staged, hub)) < STAGED_ELECTION_TIMEOUT_MS, what);
  });
});

test('constrained election: if that node lacks an entry, nobody leads until it can get it', async () => {
  await onStage([5], async (staged, what) => {
    const leader = staged.leader();
    const [hub, ...others] = staged.others(leader);
    assert.ok(hub !== undefined);
    staged.cut(bothWays([hub.name], namesOf(staged.others(hub))));
    assert.equal((await staged.put(leader, 'not at the hub')).kind, 'written');
    await staged.run(200);
    staged.cluster.network.heal();
    staged.cut(constrainedCuts(namesOf(staged.others(hub)), hub.name, leader.name));
    const fromMs = staged.nowMs;
    await staged.run(MINUTE_MS);
    const changes = staged.electionsSince(fromMs);
    assert.deepEqual(changes, [], `${what}: an election loses no acknowledged write`);
    const [witness] = others;
    assert.ok(witness !== undefined);
    for (const name of namesOf(others)) {
      staged.cluster.network.mend(witness.name, name);
      staged.cluster.network.mend(name, witness.name);
    }
    const tookMs = await servesAt(staged, witness);
    assert.ok(tookMs <= TEN_TIMEOUTS_MS, `${what}: ${tookMs} ms`);
    assert.equal((await staged.get(witness)).startsWith('at '), true);
  });
});

test('chain: a leader serves, and leadership stays stable', async () => {
  for (const place of [0, 1, 2]) {
    await onStage([3, 5], async (staged, what) => {
      const leader = staged.leader();
      const names = namesOf(staged.others(leader));
      names.splice(place, 0, leader.name);
      staged.cut(chainCuts(names));
      const fromMs = staged.nowMs;
      const middle = staged.machines.find(({ name }) => name === names[names.length >> 1]);
      assert.ok(middle !== undefined);
      const tookMs = await servesAt(staged, middle);
      await staged.run(2 * MINUTE_MS);
      const changes = staged.electionsSince(fromMs);
      assert.ok(tookMs <= TEN_TIMEOUTS_MS, `${what}, leader at ${place}: ${tookMs} ms`);
      // Of five nodes, the one that is elected can be cut off from the leader of the system shard.
      const changesMax = staged.machines.length === 3 ? 1 : 2;
      assert.ok(changes.length <= changesMax, `${what}, leader at ${place}: ${changes.length} elections`);
      assert.equal(staged.electionsSince(fromMs + SETTLED_MS).length, 0, `${what}, leader at ${place}`);
    });
  }
});
