/**
 * The queue beside BullMQ on a `redis-server` that syncs every write, as the node does. Workers are processes. Jobs do
 * nothing, and are deleted when they are done. The CPU time is that of the server and all workers together.
 * `npm run bench -- queue [--against FOLDER]`; with that, the node and the workers of another checkout take turns, too.
 */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { AGAINST, medians, readCounts } from './lib/comparison.mjs';
import { cpuMicrosOf } from './lib/cpu.mjs';
import { checkouts, withNode } from './lib/nodes.mjs';
import { redisVersion, withRedis } from './lib/redis-server.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const PROCESSES = [1, 4, 16];
/** Of each process, with the number of jobs that are timed. The systems take turns; a figure is the median of the rounds. */
const LOADS = [
  { concurrency: 50, jobs: 20_000, rounds: 3 },
  { concurrency: 10, jobs: 20_000, rounds: 1 },
  { concurrency: 1, jobs: 3_000, rounds: 1 },
];
const value = { to: 'ann@example.org', text: 'x'.repeat(200) };

const { against } = readCounts({}, { against: AGAINST });
await inScratch((folder) => startAndMeasure(folder, checkouts(against), []));

/** Starts a node of each kind, and then Redis. `servers` are running already. */
function startAndMeasure(folder, [kind, ...others], servers) {
  if (kind !== undefined) {
    return withNode(kind, folder, ({ kv, address, pid }) => {
      const add = (name, values) => kv.queue(name).addMany(values);
      const server = { system: kind.name, client: kind.client, address, pid, add, workers: [] };
      return startAndMeasure(folder, others, [...servers, server]);
    });
  }
  if (redisVersion() !== undefined)
    return withRedis(folder, async (...redis) => measureSystems([...servers, await bullOn(...redis)]));
  console.log('       BullMQ is skipped: redis-server is not installed');
  return measureSystems(servers);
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
    workers.push(
      fork(new URL('./lib/queue-child.mjs', import.meta.url), [JSON.stringify({ system, address, client })]),
    );
    await once(workers.at(-1), 'message');
  }
  await drain(server, `warm-up-${processes}`, { concurrency: 10, jobs: 10_000 + 2_000 * processes });
}

/** Fills a queue, and measures from the start of the workers until its last job runs. */
async function drain({ pid, add, workers }, name, { concurrency, jobs }) {
  await add(name, [...new Array(jobs - 1).fill(value), { isLast: true }]);
  const pids = [pid, ...workers.map((worker) => worker.pid)];
  const [before, startedMs] = [cpuMicrosOf(...pids), performance.now()];
  const last = new Promise((resolve) => {
    for (const worker of workers)
      worker.removeAllListeners('message').on('message', (message) => message === 'last' && resolve());
  });
  await Promise.all([last, ...workers.map((worker) => ask(worker, { name, concurrency }))]);
  const result = {
    cpu: (cpuMicrosOf(...pids) - before) / jobs,
    rate: (1_000 * jobs) / (performance.now() - startedMs),
  };
  const answers = await Promise.all(workers.map((worker) => ask(worker, 'stop')));
  const runs = answers.reduce((sum, answer) => sum + answer.runs, 0);
  assert.ok(runs <= jobs && runs >= jobs - concurrency * workers.length, `${runs} runs of ${jobs} jobs`);
  return result;
}

async function ask(worker, question) {
  worker.send(question);
  const [answer] = await once(worker, 'message');
  return answer;
}
