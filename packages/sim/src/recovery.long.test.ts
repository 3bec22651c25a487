import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Violation } from './checkers/violation.js';
import { MemberBook } from './membership/member-book.js';
import { converge, type RecoveryDeps, serveAgain } from './recovery.js';
import { StagedCluster } from './testing/staged-cluster.js';
import { History } from './workload/history.js';
import { Tally } from './world/tally.js';

const RUN_MS_MAX = 600_000;

/** Three nodes that have formed a cluster, and the input of the phase after the faults. */
async function formCluster() {
  const staged = await StagedCluster.form(1, { nodes: 3, electionTimeoutMs: 200, heartbeatMs: 40 });
  const { cluster, knobs } = staged;
  const violations: Violation[] = [];
  const voters = cluster.machines.map(({ id }) => id);
  const first = { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const deps: RecoveryDeps = {
    cluster,
    book: new MemberBook(cluster.machines, first, { nowMs: () => cluster.queue.nowMs, settleMs: 0 }),
    history: new History(),
    counts: new Tally(),
    violate: (checker, message) => violations.push({ checker, message }),
    until: (isDone) => staged.until(isDone, RUN_MS_MAX),
  };
  return { cluster, deps, knobs, violations };
}

test('a healthy cluster serves again, and its replicas become equal', async () => {
  const { deps, knobs, violations } = await formCluster();
  await serveAgain(deps, knobs);
  await converge(deps);
  assert.deepEqual(violations, []);
  assert.ok(deps.history.acknowledged > 0);
});

test('finds a cluster with a connected majority that does not serve within ten election timeouts', async () => {
  const { cluster, deps, knobs, violations } = await formCluster();
  const names = cluster.machines.map(({ name }) => name);
  // Connected, but so slow that no vote arrives in its term.
  for (const from of names) for (const to of names) cluster.timing.slow.set(`${from} ${to}`, 700);
  const untilMs = cluster.queue.nowMs + 5000;
  await deps.until(() => cluster.queue.nowMs > untilMs);
  assert.deepEqual(cluster.leaders(), [undefined, undefined]);
  const startMs = cluster.queue.nowMs;
  await serveAgain(deps, knobs);
  const [violation, ...others] = violations;
  assert.deepEqual(others, []);
  assert.equal(violation?.checker, 'liveness');
  assert.match(violation.message, /^no write was served and led .* ms since a majority is connected: n1 running/);
  assert.ok(cluster.queue.nowMs - startMs >= 10 * knobs.electionTimeoutMs);
  assert.ok(cluster.queue.nowMs - startMs < 11 * knobs.electionTimeoutMs);
});

test('finds a cluster without a connected majority after the faults', async () => {
  const { cluster, deps, knobs, violations } = await formCluster();
  for (const machine of cluster.machines.slice(1)) machine.kill();
  await serveAgain(deps, knobs);
  assert.match(violations[0]?.message ?? '', /no majority is connected: n1 running, n2 off, n3 off/);
});

test('finds replicas that do not become equal', async () => {
  const { cluster, deps, knobs, violations } = await formCluster();
  const follower = cluster.machines.find((machine) => machine !== cluster.leader());
  assert.ok(follower !== undefined);
  for (const { name } of cluster.machines) {
    cluster.network.cut(name, follower.name);
    cluster.network.cut(follower.name, name);
  }
  await serveAgain(deps, knobs);
  assert.equal(violations.length, 0);
  await converge(deps);
  assert.equal(violations[0]?.checker, 'convergence');
});
