/**
 * Lease reads with whole nodes in simulated time: their cost, when a lease ends, what it depends on, and what happens
 * if clocks drift too far.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bothWays } from './faults/network-faults.js';
import type { FixedKnobs } from './knobs.js';
import type { Machine } from './machine/machine.js';
import { checkRevisionTimes } from './checkers/revision-times.js';
import { runSeed } from './run-kinds.js';
import { type Answer, History } from './workload/history.js';
import { StagedCluster, STAGED_ELECTION_TIMEOUT_MS, STAGED_HEARTBEAT_MS } from './testing/staged-cluster.js';

const BOUND = 0.05;
const LEASE = { nodes: 3, linearizableReads: 'lease', clockDriftBound: BOUND } as const;
/** On a correct clock. */
const LEASE_MS = ((STAGED_ELECTION_TIMEOUT_MS - 2 * STAGED_HEARTBEAT_MS) * (1 - BOUND)) / (1 + BOUND);

async function onStage(seed: number, fixed: FixedKnobs, run: (staged: StagedCluster) => Promise<void>): Promise<void> {
  const staged = await StagedCluster.form(seed, fixed);
  try {
    await run(staged);
  } finally {
    staged.close();
  }
}

const READS_MS = 2000;

const roundsOf = (staged: StagedCluster, machine: Machine) =>
  staged.metric(machine, 'kvorum_shard_read_index_rounds_total');

/** Reads at `machine`, one after the other, for this time; returns their number. */
async function readFor(staged: StagedCluster, machine: Machine, forMs: number): Promise<number> {
  const untilMs = staged.nowMs + forMs;
  let reads = 0;
  for (; staged.nowMs < untilMs; reads += 1) assert.equal(await staged.get(machine), 'value');
  return reads;
}

const PUT_NEW = { kind: 'put', key: 'k', value: 'new' } as const;
const GET = { kind: 'get', key: 'k', isSerializable: false } as const;

/** Isolates the leader while it has a new lease. Then writes 'new' at the others as soon as they have a leader. */
async function cutLeaderOff(staged: StagedCluster, onWritten: (answer: Answer) => void): Promise<Machine> {
  const leader = staged.leader();
  await staged.put(leader, 'old');
  await staged.run(1000);
  assert.equal(await staged.get(leader), 'old');
  staged.cut(
    bothWays(
      [leader.name],
      staged.others(leader).map(({ name }) => name),
    ),
  );
  const write = (): void => {
    const next = staged.others(leader).find((machine) => staged.leads(machine));
    if (next === undefined) staged.cluster.queue.after(1, write);
    else {
      staged.askLater(next, PUT_NEW, (answer) => {
        if (answer.kind === 'written') onWritten(answer);
      });
    }
  };
  write();
  return leader;
}

test('reads with a lease need no round of heartbeats, on the leader and on followers', async () => {
  const costOf = async (fixed: FixedKnobs, isAtFollower: boolean) => {
    let cost = { reads: 0, rounds: 0 };
    await onStage(1, fixed, async (staged) => {
      const leader = staged.leader();
      await staged.put(leader, 'value');
      await staged.run(1000);
      const reader = isAtFollower ? staged.others(leader)[0] : leader;
      assert.ok(reader !== undefined);
      await staged.get(reader);
      const before = await roundsOf(staged, leader);
      const reads = await readFor(staged, reader, READS_MS);
      cost = { reads, rounds: (await roundsOf(staged, leader)) - before };
    });
    return cost;
  };
  // One renewal in the middle of each lease, and nothing else.
  const renewals = Math.ceil(READS_MS / (LEASE_MS / 2)) + 1;
  const atLeader = await costOf(LEASE, false);
  assert.ok(atLeader.reads > 400 && atLeader.rounds <= renewals, JSON.stringify(atLeader));
  const atFollower = await costOf(LEASE, true);
  assert.ok(atFollower.reads > 400 && atFollower.rounds <= renewals, JSON.stringify(atFollower));
  const byRounds = await costOf({ nodes: 3 }, false);
  assert.ok(byRounds.rounds >= byRounds.reads, JSON.stringify(byRounds));
});

test('an idle leader does not renew its lease', async () => {
  await onStage(1, LEASE, async (staged) => {
    const leader = staged.leader();
    await staged.put(leader, 'value');
    await staged.get(leader);
    await staged.run(1000);
    const before = await roundsOf(staged, leader);
    await staged.run(10_000);
    assert.equal(await roundsOf(staged, leader), before);
  });
});

test('an isolated leader serves until its lease ends, and nobody else leads before', async () => {
  for (const seed of [1, 2, 3, 4, 5]) {
    await onStage(seed, LEASE, async (staged) => {
      const fromMs = staged.nowMs;
      const leader = await cutLeaderOff(staged, () => undefined);
      const cutMs = staged.nowMs;
      let lastServedMs = cutMs;
      const read = (): void => {
        staged.askLater(leader, GET, (answer) => {
          if (answer.kind === 'seen') lastServedMs = staged.nowMs;
        });
        staged.cluster.queue.after(5, read);
      };
      read();
      await staged.run(3 * STAGED_ELECTION_TIMEOUT_MS);
      assert.ok(lastServedMs - cutMs > LEASE_MS / 2, `seed ${seed}: served for ${lastServedMs - cutMs} ms`);
      assert.ok(lastServedMs - cutMs <= LEASE_MS + 5, `seed ${seed}: served for ${lastServedMs - cutMs} ms`);
      const [election] = staged.electionsSince(fromMs);
      assert.ok(election !== undefined && election.atMs > lastServedMs, `seed ${seed}`);
      assert.equal(await staged.get(leader), 'TIMEOUT');
    });
  }
});

test('a pause drops the lease: the next read needs a round of heartbeats', async () => {
  await onStage(1, LEASE, async (staged) => {
    const leader = staged.leader();
    await staged.put(leader, 'value');
    await staged.run(1000);
    await readFor(staged, leader, 20);
    const before = await roundsOf(staged, leader);
    await readFor(staged, leader, 20);
    assert.equal(await roundsOf(staged, leader), before);
    // Shorter than the rest of the lease.
    leader.processor?.pause(3 * STAGED_HEARTBEAT_MS + 20);
    const leaseReads = await staged.metric(leader, 'kvorum_shard_lease_reads_total');
    assert.equal(await staged.get(leader), 'value');
    // Later there may be a new lease, from a round that started after the pause.
    assert.equal(await staged.metric(leader, 'kvorum_shard_lease_reads_total'), leaseReads);
    assert.ok((await roundsOf(staged, leader)) > before);
  });
});

test('a restarted voter, which has forgotten its leader, elects nobody before the lease ends', async () => {
  for (const seed of [1, 2, 3, 4, 5]) {
    await onStage(seed, LEASE, async (staged) => {
      const fromMs = staged.nowMs;
      const leader = await cutLeaderOff(staged, () => undefined);
      const cutMs = staged.nowMs;
      for (const machine of staged.others(leader)) machine.kill();
      for (const machine of staged.others(leader)) machine.start();
      await staged.until(() => staged.electionsSince(fromMs).length > 0, 10 * STAGED_ELECTION_TIMEOUT_MS);
      const [election] = staged.electionsSince(fromMs);
      assert.ok(election !== undefined && election.atMs - cutMs > LEASE_MS, `seed ${seed}: ${election?.atMs} ${cutMs}`);
    });
  }
});

test('a leader that transfers its leadership gives up its lease', async () => {
  await onStage(1, LEASE, async (staged) => {
    const leader = staged.leader();
    await staged.put(leader, 'value');
    await staged.run(1000);
    await staged.get(leader);
    const fromMs = staged.nowMs;
    assert.ok(leader.shards?.shard(1)?.handOver());
    assert.ok(await staged.until(() => staged.electionsSince(fromMs).length > 0, STAGED_ELECTION_TIMEOUT_MS));
    assert.ok(staged.nowMs - fromMs < LEASE_MS, 'no wait for the end of the lease');
    const next = staged.leader();
    assert.notEqual(next, leader);
    assert.equal((await staged.put(next, 'new')).kind, 'written');
    assert.equal(await staged.get(leader), 'new');
  });
});

/** What the checker of revisions says about a write, and a read that starts after it. */
function reportsOf(written: Answer, seen: Answer): string[] {
  const history = new History();
  for (const [node, request, answer] of [
    [1, PUT_NEW, written],
    [2, GET, seen],
  ] as const) {
    history.answer(history.invoke({ client: node, node, process: 1, request, invokedMs: 0 }), answer, 0);
  }
  const reports: string[] = [];
  checkRevisionTimes(history.operations, (message) => reports.push(message), 100);
  return reports;
}

test('if clocks drift beyond the limit, a slow leader can return an old value, which the checker reports', async () => {
  const valueAtSlowLeader = async (seed: number, clockDriftBound: number): Promise<string> => {
    let value = '';
    await onStage(seed, { ...LEASE, clockDriftBound }, async (staged) => {
      let written: Answer | undefined;
      staged.leader().processor?.setRate(0.5);
      for (const machine of staged.others(staged.leader())) machine.processor?.setRate(1.5);
      const leader = await cutLeaderOff(staged, (answer) => (written = answer));
      assert.ok(await staged.until(() => written !== undefined, 10 * STAGED_ELECTION_TIMEOUT_MS));
      assert.ok(written !== undefined);
      const seen = await staged.ask(leader, GET);
      value = seen.kind === 'seen' ? (seen.keys[0]?.value ?? 'absent') : 'code' in seen ? seen.code : seen.kind;
      assert.equal(reportsOf(written, seen).length, value === 'old' ? 1 : 0, value);
    });
    return value;
  };
  const values = { unbound: new Set<string>(), bound: new Set<string>() };
  // Elections take a random time: in some runs, the next leader is there before the lease ends.
  for (const seed of [1, 2, 3, 4, 5, 6]) {
    values.unbound.add(await valueAtSlowLeader(seed, 0.05));
    values.bound.add(await valueAtSlowLeader(seed, 0.5));
  }
  assert.ok(values.unbound.has('old'), 'three times as fast, 5 % promised');
  assert.deepEqual([...values.bound], ['TIMEOUT'], 'three times as fast, as promised');
});

const STORM = {
  nodes: 3,
  firstVoters: 3,
  membershipEveryMs: 0,
  heartbeatMs: 50,
  electionTimeoutMs: 1000,
  requestTimeoutMs: 500,
  latencyMs: 0.5,
  jitterMs: 0.5,
  diskMs: 0.2,
  turnMs: 0.1,
  faultEveryMs: 700,
  faultLastsMs: 2500,
  clients: 5,
  thinkMs: 100,
  keys: 5,
  // Only reads that may use a lease.
  boundedReaders: 0,
  linearizableReads: 'lease',
  failpoints: [],
} as const;

test('drift within the limit breaks nothing', async () => {
  const drifting = ['clockDrift', 'isolateLeader', 'clockDrift', 'pause', 'powerCut', 'quorumLoss'] as const;
  const storm = { ...STORM, faults: drifting, clockDriftBound: 0.3, clockDriftMax: 0.3 };
  assert.deepEqual((await runSeed(1, { fixed: storm })).violations, []);
  const mixed = { nodes: 3, linearizableReads: 'lease', clockDriftBound: 0.2, clockDriftMax: 0.2 } as const;
  assert.deepEqual((await runSeed(3, { fixed: mixed })).violations, []);
});

test('without leases, one round of heartbeats confirms all waiting reads, on the leader and on followers', async () => {
  const count = 300;
  await onStage(1, { nodes: 3 }, async (staged) => {
    const leader = staged.leader();
    await staged.put(leader, 'value');
    for (const reader of staged.machines) {
      const before = await roundsOf(staged, reader);
      let seen = 0;
      for (let n = 0; n < count; n += 1) {
        staged.askLater(reader, GET, ({ kind }) => {
          if (kind === 'seen') seen += 1;
        });
      }
      assert.ok(await staged.until(() => seen === count, 1_000));
      const rounds = (await roundsOf(staged, reader)) - before;
      // Reads that arrive during the first round share the second.
      assert.ok(rounds >= 1 && rounds <= 3, `${reader.name}: ${rounds} rounds for ${count} reads`);
    }
  });
});
