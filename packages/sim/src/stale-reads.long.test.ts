/**
 * Reads with a maximum age, with whole nodes in simulated time: which nodes answer, which refuse, and whether the
 * checker finds wrong answers.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Machine } from './machine/machine.js';
import { plantBugs, withBug } from './mutations/plant.js';
import { knobsFor } from './mutations/workloads.js';
import type { StagedCluster } from './testing/staged-cluster.js';
import type { Request } from './workload/history.js';

plantBugs();
const { checkStaleness } = await import('./checkers/staleness.js');
const { bothWays } = await import('./faults/network-faults.js');
const { runSeed } = await import('./run-kinds.js');
const staging = await import('./testing/staged-cluster.js');
const { STAGED_ELECTION_TIMEOUT_MS, STAGED_HEARTBEAT_MS } = staging;
const { History } = await import('./workload/history.js');

/** Without faults, a member knows that its state is at most two heartbeats old, plus a little for the network. */
const CALM_MS = 2 * STAGED_HEARTBEAT_MS + 20;

async function onStage(nodes: number, run: (staged: StagedCluster) => Promise<void>): Promise<void> {
  const staged = await staging.StagedCluster.form(1, { nodes });
  try {
    await run(staged);
  } finally {
    staged.close();
  }
}

/** The value that a bounded read returns, or its error code. */
async function read(staged: StagedCluster, machine: Machine, maxStalenessMs: number): Promise<string> {
  const answer = await staged.ask(machine, { kind: 'get', key: 'k', isSerializable: true, maxStalenessMs });
  if (answer.kind === 'seen') return answer.keys[0]?.value ?? 'absent';
  return 'code' in answer ? answer.code : answer.kind;
}

test('without faults, every node answers from its own state, and refuses ages that it cannot guarantee', async () => {
  await onStage(3, async (staged) => {
    await staged.put(staged.leader(), 'value');
    await staged.run(1000);
    for (const machine of staged.machines) {
      for (let n = 0; n < 20; n += 1) {
        assert.equal(await read(staged, machine, CALM_MS), 'value', machine.name);
        await staged.run(17);
      }
      if (!staged.leads(machine)) assert.equal(await read(staged, machine, STAGED_HEARTBEAT_MS / 2), 'UNAVAILABLE');
    }
  });
});

test('a single node can guarantee every age', async () => {
  await onStage(1, async (staged) => {
    await staged.put(staged.leader(), 'value');
    await staged.run(3000);
    assert.equal(await read(staged, staged.leader(), 1), 'value');
  });
});

test('an isolated leader, and its remaining follower, soon refuse, although they still have their data', async () => {
  await onStage(5, async (staged) => {
    const leader = staged.leader();
    const follower = staged.others(leader)[0] ?? assert.fail();
    await staged.put(leader, 'old');
    await staged.run(1000);
    const rest = staged.others(leader, follower).map(({ name }) => name);
    staged.cut(bothWays([leader.name, follower.name], rest));
    await staged.run(300);
    for (const machine of [leader, follower]) assert.equal(await read(staged, machine, 250), 'UNAVAILABLE');
    await staged.run(4 * STAGED_ELECTION_TIMEOUT_MS);
    const next =
      staged.others(leader, follower).find((machine) => staged.leads(machine)) ?? assert.fail('nobody leads');
    await staged.put(next, 'new');
    await staged.run(1000);
    for (const machine of [leader, follower]) {
      assert.equal(await read(staged, machine, 1000), 'UNAVAILABLE');
      assert.equal(await read(staged, machine, 60_000), 'old', 'as old as it may be');
    }
    for (const machine of staged.others(leader, follower)) assert.equal(await read(staged, machine, CALM_MS), 'new');
  });
});

test('a follower with a slow link does not take late messages for new ones', async () => {
  await onStage(3, async (staged) => {
    const leader = staged.leader();
    const follower = staged.others(leader)[0] ?? assert.fail();
    await staged.put(leader, 'old');
    await staged.run(1000);
    const { slow } = staged.cluster.timing;
    slow.set(`${leader.name} ${follower.name}`, 400);
    await staged.run(1000);
    await staged.put(leader, 'new');
    // Heartbeats that arrive now were sent before the put.
    await staged.run(300);
    assert.equal(await read(staged, follower, 250), 'UNAVAILABLE');
    assert.equal(await read(staged, follower, 1000), 'old');
    await staged.run(1000);
    assert.equal(await read(staged, follower, 1000), 'new');
  });
});

/**
 * Writes at the leader and bounded reads at a follower with a slow link, until one read is answered; returns what the
 * checker reports.
 */
async function besideSlowLink(): Promise<{ readonly answered: number; readonly reports: readonly string[] }> {
  const history = new History();
  await onStage(3, async (staged) => {
    const leader = staged.leader();
    const follower = staged.others(leader)[0] ?? assert.fail();
    const ask = async (machine: Machine, request: Request): Promise<void> => {
      const { id: node, starts: process } = machine;
      const operation = history.invoke({ client: 0, node, process, request, invokedMs: staged.nowMs });
      history.answer(operation, await staged.ask(machine, request), staged.nowMs);
    };
    await staged.put(leader, 'first');
    await staged.run(1000);
    staged.cluster.timing.slow.set(`${leader.name} ${follower.name}`, 500);
    await staged.run(2000);
    for (let n = 0; n < 20; n += 1) {
      await ask(leader, { kind: 'put', key: 'k', value: `${n}` });
      await staged.run(30);
      await ask(follower, { kind: 'get', key: 'k', isSerializable: true, maxStalenessMs: 250 });
    }
  });
  const reports: string[] = [];
  return { answered: checkStaleness(history.operations, 1, (message) => reports.push(message)), reports };
}

test('the checker of ages finds stalenessEchoUnchecked, and reports nothing without it', async () => {
  assert.deepEqual(await besideSlowLink(), { answered: 0, reports: [] });
  await withBug('stalenessEchoUnchecked', async () => {
    const { answered, reports } = await besideSlowLink();
    assert.ok(answered > 0 && reports.length > 0, `${answered} answered`);
  });
});

test('the checker of ages finds stalenessWithoutQuorum within a few seeds', async () => {
  const fixed = knobsFor('stalenessWithoutQuorum');
  const named = new Set<string>();
  await withBug('stalenessWithoutQuorum', async () => {
    // The bug needs a read at the moment when a leader is isolated. A third of the seeds have one, and the first ones
    // do not.
    for (let seed = 3; seed <= 22 && !named.has('staleness'); seed += 1) {
      const { violations } = await runSeed(seed, { fixed, steps: 60_000, goesOnAfterBugs: true });
      for (const { checker } of violations) named.add(checker);
    }
  });
  assert.deepEqual([...named], ['staleness']);
});
