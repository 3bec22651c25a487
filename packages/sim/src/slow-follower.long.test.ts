/**
 * The cost of a paused follower or leader for the others, with whole nodes in simulated time. `node-faults.test` in the
 * server does the same with real timers.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Machine } from './machine/machine.js';
import { CALM_DISK_MS, StagedCluster, STAGED_ELECTION_TIMEOUT_MS } from './testing/staged-cluster.js';
import type { Answer } from './workload/history.js';

const STALL_MS = 60_000;
/** Open loop: a write starts at this interval, whatever happened to earlier ones. */
const WRITE_EVERY_MS = 10;

/**
 * p99 of the writes of a minute, half of them at the leader and half at another node. A write without an answer counts
 * as infinite.
 */
async function p99OfMinute(staged: StagedCluster, nodes: readonly Machine[]): Promise<number> {
  const took: number[] = [];
  const asked = STALL_MS / WRITE_EVERY_MS;
  for (let at = 0; at < asked; at += 1) {
    staged.cluster.queue.after(at * WRITE_EVERY_MS, () => {
      const machine = nodes[at % nodes.length];
      assert.ok(machine !== undefined);
      const fromMs = staged.nowMs;
      staged.askLater(machine, { kind: 'put', key: `k${at % 100}`, value: `${at}` }, ({ kind }) => {
        if (kind === 'written') took.push(staged.nowMs - fromMs);
      });
    });
  }
  await staged.run(STALL_MS + 5000);
  while (took.length < asked) took.push(Number.POSITIVE_INFINITY);
  return took.sort((a, b) => a - b)[Math.ceil(asked * 0.99) - 1] ?? Number.NaN;
}

let calmMinute: Promise<number> | undefined;

/** Without a pause the result is always the same, so it is simulated once. */
function calmP99(): Promise<number> {
  calmMinute ??= (async () => {
    const staged = await StagedCluster.form(1, { nodes: 3 });
    const leader = staged.leader();
    const p99 = await p99OfMinute(staged, [leader, ...staged.others(leader).slice(1)]);
    staged.close();
    return p99;
  })();
  return calmMinute;
}

const stalls: readonly (readonly [string, (machine: Machine, staged: StagedCluster) => void])[] = [
  ['process', ({ processor }) => processor?.pause(STALL_MS)],
  ['log disk', ({ diskLatency }, { nowMs }) => (diskLatency.stalledUntilMs = nowMs + STALL_MS)],
  ['store', ({ diskLatency }, { nowMs }) => (diskLatency.storeStalledUntilMs = nowMs + STALL_MS)],
];

for (const [what, stall] of stalls) {
  test(`a follower whose ${what} pauses for 60 s at most doubles the p99 of writes`, async () => {
    const staged = await StagedCluster.form(1, { nodes: 3 });
    try {
      const leader = staged.leader();
      const [stalled, other] = staged.others(leader);
      assert.ok(stalled !== undefined && other !== undefined);
      const calmMs = await calmP99();
      const fromMs = staged.nowMs;
      stall(stalled, staged);
      const stalledMs = await p99OfMinute(staged, [leader, other]);
      assert.ok(stalledMs <= 2 * calmMs, `p99 ${calmMs} ms, with a stalled follower ${stalledMs} ms`);
      assert.deepEqual(staged.electionsSince(fromMs), []);
    } finally {
      staged.close();
    }
  });
}

test('a leader whose log stalls longer than an election timeout is replaced, and the next one serves', async () => {
  const staged = await StagedCluster.form(1, { nodes: 3 });
  try {
    const leader = staged.leader();
    const [other] = staged.others(leader);
    assert.ok(other !== undefined);
    leader.diskLatency.stalledUntilMs = staged.nowMs + STALL_MS;
    const fromMs = staged.nowMs;
    let isServed = false;
    staged.askLater(leader, { kind: 'put', key: 'k', value: 'meets the stall' }, () => undefined);
    staged.cluster.queue.after(2.5 * STAGED_ELECTION_TIMEOUT_MS, () => {
      staged.askLater(other, { kind: 'put', key: 'k', value: 'after' }, ({ kind }) => (isServed = kind === 'written'));
    });
    assert.ok(await staged.until(() => staged.electionsSince(fromMs).length > 0, 2 * STAGED_ELECTION_TIMEOUT_MS));
    assert.equal(staged.leads(leader), false);
    assert.ok(await staged.until(() => isServed, 3 * STAGED_ELECTION_TIMEOUT_MS));
  } finally {
    staged.close();
  }
});

async function runWithSlowDisks(seed: number): Promise<{ written: number; elections: number }> {
  const staged = await StagedCluster.form(seed, { nodes: 3 });
  try {
    const leader = staged.leader();
    // 600 ms per call on average: every third takes longer than an election timeout.
    for (const { diskLatency } of staged.machines) diskLatency.slowness = 600 / CALM_DISK_MS;
    const fromMs = staged.nowMs;
    let written = 0;
    const onAnswer = ({ kind }: Answer): void => {
      if (kind === 'written') written += 1;
    };
    for (let at = 0; at < 600; at += 1) {
      const write = { kind: 'put', key: 'k', value: `${at}` } as const;
      staged.cluster.queue.after(at * 100, () => staged.askLater(leader, write, onAnswer));
    }
    await staged.run(STALL_MS + 10_000);
    return { written, elections: staged.electionsSince(fromMs).length };
  } finally {
    staged.close();
  }
}

test('if all disks are slow, leadership rarely changes, and writes continue', async () => {
  const runs = [];
  for (const seed of [1, 2, 3, 4, 5]) runs.push(await runWithSlowDisks(seed));
  // The median, because one run depends on how early its writes have to be forwarded to another leader.
  const [, , written = 0] = runs.map((run) => run.written).sort((a, b) => a - b);
  assert.ok(written > 500 && runs.every(({ elections }) => elections < 6), `of 600 writes: ${JSON.stringify(runs)}`);
});
