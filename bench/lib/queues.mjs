/**
 * The queue beside BullMQ on a `redis-server` that syncs every write, as the node does. Workers are processes. Jobs do
 * nothing, and are deleted when they are done. The CPU time is that of the server and all workers together.
 */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { medians } from './comparison.mjs';
import { ask, cpuMicrosOf } from './node-processes.mjs';
import { redisVersion, withRedis } from './redis-server.mjs';
import { figure } from './report.mjs';

const PROCESSES = [1, 4, 16];
/** Of each process, with the number of jobs that are timed. The systems take turns; a figure is the median of the rounds. */
const LOADS = [
  { concurrency: 50, jobs: 20_000, rounds: 3 },
  { concurrency: 10, jobs: 20_000, rounds: 1 },
  { concurrency: 1, jobs: 3_000, rounds: 1 },
];
const SIZES = [20_000, 200_000];
const CALLS = 1_000;
const value = { to: 'ann@example.org', text: 'x'.repeat(200) };

/** @param nodes that of this checkout, and perhaps of another */
export async function measureWorkers(folder, nodes) {
  const ours = nodes.map(({ kv, ...node }, at) => ({
    ...node,
    system: at === 0 ? 'kvorum' : 'the other checkout',
    add: (name, values) => kv.queue(name).addMany(values),
    workers: [],
  }));
  if (redisVersion() === undefined) await measureSystems(ours);
  else await withRedis(folder, async (...redis) => measureSystems([...ours, await bullOn(...redis)]));
}

function report(processes, { concurrency }, [{ cpu, rate }, ...others]) {
  const other = others.find(({ system }) => system === 'BullMQ');
  const name = `${concurrency}, ${processes} worker ${processes === 1 ? 'process' : 'processes'}`;
  const most = other && processes > 1 ? { most: 0.7 * other.cpu, because: '0.7 of BullMQ' } : undefined;
  const least = other && processes === 1 ? { least: 0.8 * other.rate, because: '0.8 of BullMQ' } : undefined;
  figure(`CPU per job, concurrency ${name}`, cpu, 'µs', most);
  for (const each of others) figure(`  the same with ${each.system}`, each.cpu, 'µs');
  figure(`jobs, concurrency ${name}`, rate, '/s', least);
  for (const each of others) figure(`  the same with ${each.system}`, each.rate, '/s');
}

/** Half of the jobs are delayed, and come first, so that each claim has to get past them. */
export async function measureSizes(kv, { pid }) {
  const usual = new Map();
  for (const size of SIZES) {
    const queue = kv.queue(`size-${size}`);
    await queue.addMany(new Array(size / 2).fill(0), { delay: '1h', priority: 1 });
    await queue.addMany(new Array(size / 2).fill(0));
    const calls = { 'counts()': () => queue.counts(), 'take() and done()': async () => (await queue.take()).done() };
    for (const [name, call] of Object.entries(calls)) {
      await cpuPerCall(call, pid);
      const cpu = await cpuPerCall(call, pid);
      const target = usual.has(name)
        ? { most: 1.25 * usual.get(name), because: 'as with a tenth, plus noise' }
        : undefined;
      figure(`CPU of ${name}, ${size.toLocaleString('en-US')} jobs`, cpu, 'µs', target);
      usual.set(name, cpu);
    }
  }
}

async function cpuPerCall(call, pid) {
  const before = cpuOf([pid, process.pid]);
  for (let at = 0; at < CALLS; at += 1) await call();
  return (cpuOf([pid, process.pid]) - before) / CALLS;
}

async function bullOn(address, pid) {
  const { Queue } = await import('bullmq');
  const add = async (name, values) => {
    const queue = new Queue(name, { connection: address });
    const jobs = values.map((data) => ({ name: 'job', data, opts: { removeOnComplete: true } }));
    while (jobs.length > 0) await queue.addBulk(jobs.splice(0, 1_000));
    await queue.close();
  };
  return { system: 'BullMQ', address, pid, add, workers: [] };
}

async function measureSystems(servers) {
  try {
    for (const processes of PROCESSES) {
      for (const server of servers) await warmUp(server, processes);
      for (const load of LOADS) {
        const results = servers.map(() => []);
        for (let round = 0; round < load.rounds; round += 1) {
          const name = `jobs-${processes}-${load.concurrency}-${round}`;
          for (const [at, server] of servers.entries()) results[at].push(await drain(server, name, load));
        }
        report(
          processes,
          load,
          servers.map(({ system }, at) => ({ system, ...medians(results[at]) })),
        );
      }
    }
  } finally {
    for (const worker of servers.flatMap(({ workers }) => workers)) worker.disconnect();
  }
}

async function warmUp(server, processes) {
  const { system, address, client, workers } = server;
  while (workers.length < processes) {
    workers.push(fork(new URL('./queue-child.mjs', import.meta.url), [JSON.stringify({ system, address, client })]));
    await once(workers.at(-1), 'message');
  }
  await drain(server, `warm-up-${processes}`, { concurrency: 10, jobs: 10_000 + 2_000 * processes });
}

/** Fills a queue, and measures from the start of the workers until its last job runs. */
async function drain({ pid, add, workers }, name, { concurrency, jobs }) {
  await add(name, [...new Array(jobs - 1).fill(value), { isLast: true }]);
  const pids = [pid, ...workers.map((worker) => worker.pid)];
  const [before, startedMs] = [cpuOf(pids), performance.now()];
  const last = new Promise((resolve) => {
    for (const worker of workers)
      worker.removeAllListeners('message').on('message', (message) => message === 'last' && resolve());
  });
  await Promise.all([last, ...workers.map((worker) => ask(worker, { name, concurrency }))]);
  const result = { cpu: (cpuOf(pids) - before) / jobs, rate: (1_000 * jobs) / (performance.now() - startedMs) };
  const answers = await Promise.all(workers.map((worker) => ask(worker, 'stop')));
  const runs = answers.reduce((sum, answer) => sum + answer.runs, 0);
  assert.ok(runs <= jobs && runs >= jobs - concurrency * workers.length, `${runs} runs of ${jobs} jobs`);
  return result;
}

function cpuOf(pids) {
  return pids.reduce((sum, pid) => sum + cpuMicrosOf(pid), 0);
}
