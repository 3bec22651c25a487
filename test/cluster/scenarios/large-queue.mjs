/** Workers, results and `clear` at a large size, in a sharded keyspace with rights. Callers have the default timeouts. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { LAST_RELEASE } from '../lib/old-version.mjs';
import { killLeader, PREFIX, requireQueueUnderKills, startQueueCluster } from '../lib/queue-kills.mjs';

const CALLER = fileURLToPath(new URL('../lib/queue-caller.mjs', import.meta.url));
const JOBS = 10_000;
const WAITERS = 5_000;
const MIB = 1024 * 1024;
/** For compiled code, and for samples that miss the peak. It is 12 bytes for each further job. */
const SLACK_BYTES = 2 * MIB;
/** From the end of the last job to the last result. */
const LATE_MS_MAX = 30_000;

const numbers = (length) => Array.from({ length }, (_, at) => at);
const seconds = (ms) => `${(ms / 1000).toFixed(1)} s`;
const mebibytes = (bytes) => `${(bytes / MIB).toFixed(1)} MiB`;

export const queueKills = {
  name: 'queue-kills',
  about: `workers of ${LAST_RELEASE} and this version share a queue, while they and the leaders are killed`,
  needs: [LAST_RELEASE],
  limitMs: ({ jobs }) => 240_000 + 5 * jobs,
  run: (lab, versions, { jobs }) => requireQueueUnderKills(lab, versions[LAST_RELEASE], jobs || JOBS),
};

export const queueResults = {
  name: 'queue-results',
  about: `${WAITERS} callers wait for the results of their jobs, while the leader is killed`,
  needs: [],
  limitMs: ({ jobs }) => 180_000 + 5 * jobs,
  async run(lab, _, { jobs }) {
    const waiters = jobs || WAITERS;
    const { kv, ...access } = await startQueueCluster(lab);
    const queue = kv.queue('jobs');
    await queue.addMany(numbers(waiters), { id: String });
    const stop = new AbortController();
    const signal = AbortSignal.any([stop.signal, lab.signal]);
    const untilSo = async (isSo) => {
      while (!(await isSo())) await sleep(100, undefined, { signal });
      return performance.now();
    };
    const work = async () => {
      const watchedMs = await untilSo(async () => (await watchesOf(lab)) >= waiters);
      let runs = 0;
      const run = async ({ value }) => {
        // The other jobs go on meanwhile.
        if (++runs === Math.ceil(waiters / 5)) await killLeader(lab);
        await sleep(50);
        return { of: value };
      };
      const errors = [];
      const options = { keep: '1h', concurrency: 100, signal, onError: (error) => errors.push(error) };
      const isEmpty = async () => (await kv.count({ prefix: `${PREFIX}jobs/` })) === 0;
      const doneMs = await Promise.race([queue.work(run, options), untilSo(isEmpty)]);
      assert.deepEqual([errors, runs], [[], waiters]);
      return { watchedMs, doneMs };
    };
    const beganMs = performance.now();
    try {
      const [{ peakBytes, cpuMs }, { watchedMs, doneMs }] = await Promise.all([
        call({ ...access, waiters }, signal),
        work(),
      ]);
      const lateMs = performance.now() - doneMs;
      assert.ok(
        lateMs < LATE_MS_MAX,
        `the last result came ${seconds(lateMs)} after the last job, with ${seconds(cpuMs)} of CPU in the caller`,
      );
      return `${waiters} callers were waiting after ${seconds(watchedMs - beganMs)}; the jobs and a leader kill took ${seconds(doneMs - watchedMs)}; all had their results ${seconds(lateMs)} later, with ${seconds(cpuMs)} of CPU and at most ${mebibytes(peakBytes)} resident`;
    } finally {
      stop.abort();
    }
  },
};

export const queueClear = {
  name: 'queue-clear',
  about: 'clearing 200,000 jobs needs no more memory than clearing 20,000',
  needs: [],
  limitMs: 600_000,
  async run(lab) {
    const { kv, ...access } = await startQueueCluster(lab);
    const clear = async (state, jobs) => {
      await kv.queue('jobs').addMany(numbers(jobs), state === 'delayed' ? { delay: '1h' } : {});
      const { cleared, peakBytes, ms } = await call({ ...access, state }, lab.signal);
      assert.deepEqual([cleared, await kv.count({ prefix: PREFIX })], [jobs, 0]);
      return { peakBytes, text: `${jobs} ${state} in ${seconds(ms)} with ${mebibytes(peakBytes)}` };
    };
    const texts = [];
    for (const state of ['waiting', 'delayed']) {
      const [few, many] = [await clear(state, 20_000), await clear(state, 200_000)];
      texts.push(`${few.text}, ${many.text}`);
      assert.ok(many.peakBytes <= few.peakBytes + SLACK_BYTES, `the memory grows: ${texts.join('; ')}`);
    }
    return `cleared ${texts.join('; ')} (peak of the live heap and buffers)`;
  },
};

async function call(task, signal) {
  const args = ['--expose-gc', CALLER, JSON.stringify(task)];
  return JSON.parse((await promisify(execFile)(process.execPath, args, { signal })).stdout);
}

/** Each watch is an open call. Reads share calls, so they add only a few. */
async function watchesOf(lab) {
  let sum = 0;
  for (const { address } of lab.cluster.nodes) {
    const { body } = await lab.http.send(address, { method: 'GET', path: '/metrics' });
    for (const [, count] of String(body).matchAll(/^kvorum_grpc_open_calls(?:\{.*\})? (\d+)$/gm)) sum += Number(count);
  }
  return sum;
}
