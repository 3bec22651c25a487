/** Figures with a target. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { SHORT_LOG } from '../../lib/cluster.mjs';
import { median } from '../../lib/percentile.mjs';
import { checkFollowerReads } from '../../failover/follower-reads.mjs';
import { killLeader } from '../../failover/killer.mjs';
import { idleVerdict } from '../lib/idle-verdict.mjs';
import { seconds } from '../lib/words.mjs';
import { startYardstick } from '../lib/yardstick.mjs';

/** From a kill to the next write of any writer. */
const MEDIAN_MS_MAX = 1500;
/** From a kill to the next write of every writer. */
const WORST_MS_MAX = 2500;
const FULL_SPEED = { writerMs: 0, readerMs: 5 };
/** After the kills come as many reads as increments were asked for, within these limits. */
const READS_MIN = 5_000;
const READS_MAX = 45_000;

/**
 * From `kill -9` of the leader to the first write that started after it. This is real time, because elections depend on
 * timeouts. test/failover/README.md lists all checks.
 */
export const failover = {
  name: 'failover',
  about: 'kill -9 of the leader under load, again and again',
  needs: [],
  limitMs: ({ kills, increments }) => 120_000 + kills * 20_000 + increments * 2,
  async run(lab, _versions, { kills, increments, keep }) {
    await lab.startManaged({ flags: SHORT_LOG });
    const load = await lab.load({}, increments > 0 ? { pausesMs: FULL_SPEED } : {});
    const run = { ...lab, ...load.parts };
    // Writers that have failed make no progress, and their histories matter most.
    lab.signal.addEventListener('abort', () => run.progress.end());
    try {
      const times = await killLeaders(run, kills, increments);
      const reads = Math.min(READS_MAX, Math.max(READS_MIN, increments));
      const shares = lab.problems.isClean
        ? await checkFollowerReads(run, lab.node(await lab.leader()).address, reads)
        : [];
      if (lab.problems.isClean) await run.progress.reached(increments);
      const done = await load.finish();
      await lab.requireEqualReplicas();
      const served = shares.map((share) => `${Math.round(100 * share)} %`).join(' and ') || 'none';
      return `${judgeKills(times)}; ${done.increments} increments, ${done.retries} retries; followers served ${served} of the last reads`;
    } finally {
      if (keep !== undefined) run.history.writeTo(keep);
    }
  },
};

/** Spreads the kills evenly over the increments. Halfway, it compacts what the watch has reported. */
async function killLeaders(run, kills, increments) {
  const { progress, problems } = run;
  const times = [];
  for (let number = 1; number <= kills && problems.isClean; number += 1) {
    await progress.reached((increments * number) / (kills + 1));
    run.signal.throwIfAborted();
    const kill = await killLeader(run);
    times.push({
      firstMs: kill?.firstMs ?? Number.POSITIVE_INFINITY,
      lastMs: kill?.lastMs ?? Number.POSITIVE_INFINITY,
    });
    if (number === Math.ceil(kills / 2)) await compact(run);
  }
  return times;
}

async function compact({ http, cluster, problems, watch: { revision } }) {
  for (const { address } of cluster.nodes) {
    const answer = await http.send(address, { method: 'POST', path: `/compact?revision=${revision}` });
    if (answer.status === 200) return;
  }
  problems.report('compaction', `no node compacted at ${revision}`);
}

/** The times as text. Throws if they are above their limits. */
export function judgeKills(times) {
  if (times.length === 0) return 'no kills';
  const first = times.map(({ firstMs }) => firstMs);
  const [middle, worst] = [median(first), Math.max(...times.map(({ lastMs }) => lastMs))];
  assert.ok(middle <= MEDIAN_MS_MAX, `median ${seconds(middle)}, limit ${seconds(MEDIAN_MS_MAX)}`);
  assert.ok(worst <= WORST_MS_MAX, `a writer waited ${seconds(worst)}, limit ${seconds(WORST_MS_MAX)}`);
  return `${times.length} kills, next write after ${seconds(middle)} (median), ${seconds(Math.max(...first))} (worst), of every writer after ${seconds(worst)}`;
}

/**
 * At first V8 still compiles frequently used code: two minutes after the start, this is a third of an idle node's CPU
 * time, and after six minutes a tenth.
 */
const SETTLE_MS = 360_000;
const IDLE_MS = 30_000;
/** Linux reports CPU time in hundredths of a second. */
const CPU_TICK_MS = 10;

export const idle = {
  name: 'idle',
  about: 'CPU time of three nodes with nothing to do, over 30 s, six minutes after their start',
  needs: ['linux'],
  limitMs: SETTLE_MS + 120_000,
  async run(lab) {
    await lab.startManaged();
    const yardstick = await startYardstick();
    try {
      await sleep(SETTLE_MS);
      const pids = [...lab.cluster.nodes.map(({ pid }) => pid), yardstick.pid];
      const before = pids.map(cpuMs);
      const startedMs = performance.now();
      await sleep(IDLE_MS);
      const passedMs = performance.now() - startedMs;
      const shares = pids.map((pid, at) => (cpuMs(pid) - before[at]) / passedMs);
      const bare = shares.pop();
      const { mark, text } = idleVerdict(shares, bare);
      assert.notEqual(mark, 'failed', text);
      return mark === 'short' ? { short: text } : text;
    } finally {
      await yardstick.close();
    }
  },
};

/** CPU time of all threads of a process. */
function cpuMs(pid) {
  // The name in parentheses can contain anything; user and system time are fields 14 and 15 of the line.
  const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ').at(-1).split(' ');
  return (Number(fields[11]) + Number(fields[12])) * CPU_TICK_MS;
}
