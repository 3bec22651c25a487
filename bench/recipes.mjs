/**
 * The recipes of one client in this process, with one node in another: jobs and rate-limit calls per
 * second, each at a usual size and at ten times that. For comparison: the client's plain writes, and BullMQ on a
 * `redis-server` that syncs every write, as the node does. Jobs do nothing, and are deleted when they are done.
 * Then the queue with 1, 4 and 16 worker processes; then the cost of its calls.
 * `npm run bench -- recipes [--jobs] [--calls] [--workers] [--sizes]` runs these parts, by default all. With
 * `--against FOLDER`, the node and the workers of another checkout take turns with these in `--workers`.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { root } from '../scripts/lib/root.mjs';
import { measureCalls } from './lib/calls.mjs';
import { AGAINST, readOptions } from './lib/comparison.mjs';
import { measureSizes, measureWorkers } from './lib/queues.mjs';
import { redisVersion, withRedis } from './lib/redis-server.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const CONCURRENCY = 50;
const LOAD_MS = 3_000;
/** Jobs that are timed in each case. */
const JOBS = 20_000;
const WARM_UP = { name: 'warm-up', waiting: JOBS, delayed: 0 };
const QUEUES = [
  { name: '20,000 waiting', waiting: JOBS, delayed: 0 },
  { name: '200,000 waiting', waiting: 200_000, delayed: 0 },
  { name: 'beside 20,000 delayed', waiting: JOBS, delayed: 20_000 },
  { name: 'beside 200,000 delayed', waiting: JOBS, delayed: 200_000 },
];
const LIMIT_NAMES = [1_000, 10_000];
const HOUR_MS = 3_600_000;
const value = { to: 'ann@example.org', text: 'x'.repeat(200) };

const PARTS = {
  jobs: async (folder, kv) => measureJobs(kv, await measureBull(folder)),
  calls: (_, kv) => measureLimits(kv),
  workers: (folder, _, node) =>
    against === undefined
      ? measureWorkers(folder, [node])
      : withNode(join(folder, 'other'), (_kv, other) => measureWorkers(folder, [node, other]), against),
  sizes: (_, kv, node) => measureSizes(kv, node),
};
const options = Object.fromEntries(Object.keys(PARTS).map((name) => [name, { type: 'boolean' }]));
const usage = [...Object.keys(PARTS).map((name) => `--${name}`), `--against ${AGAINST.usage}`];
const { chosen, against } = readOptions(usage, () => {
  const { against: folder, ...parts } = parseArgs({ options: { ...options, against: { type: 'string' } } }).values;
  return { chosen: Object.keys(parts), against: AGAINST.read(folder) };
});

for (const name of chosen.length > 0 ? chosen : Object.keys(PARTS))
  await inScratch((folder) => withNode(folder, (kv, node) => PARTS[name](folder, kv, node)));

async function withNode(folder, measure, checkout = root) {
  const urlOf = (path) => pathToFileURL(join(checkout, path)).href;
  const client = urlOf('packages/client/dist/index.js');
  const { connect } = await import(client);
  const { startCluster } = await import(urlOf('bench/lib/node-processes.mjs'));
  const cluster = await startCluster(folder, 1);
  try {
    const { child, port } = await cluster.leader();
    const address = `127.0.0.1:${port}`;
    const kv = await connect(address);
    await measure(kv, { address, pid: child.pid, kv, client }).finally(() => kv.close());
  } finally {
    await cluster.close();
  }
}

async function measureJobs(kv, bullRates) {
  const writes = await callsPerSecond((at) => kv.json.set(`plain/${at % 1_000}`, value));
  figure(`plain writes, ${CONCURRENCY} in flight`, writes, '/s');
  await jobsPerSecond(kv, WARM_UP);
  for (const size of QUEUES) {
    const bull = bullRates.get(size) ?? 0;
    const because = bull > writes / 5 ? 'BullMQ' : 'a fifth of plain writes';
    const target = { least: Math.max(bull, writes / 5), because };
    figure(`jobs, concurrency ${CONCURRENCY}, ${size.name}`, await jobsPerSecond(kv, size), '/s', target);
  }
}

/** The first call for a name creates its keys, so it is measured apart from later ones. */
async function measureLimits(kv) {
  const limit = (name) => kv.rateLimit(name, { limit: 1e9, per: '1h' });
  const load = { inFlight: CONCURRENCY, pids: [] };
  await measureCalls({ ...load, count: 60_000, call: (at) => limit(`warm-up/${at % 10_000}`) });
  await kv.deletePrefix('limit');
  for (const names of LIMIT_NAMES) {
    const call = (at) => limit(`${names}/${at % names}`);
    const first = await measureCalls({ ...load, count: names, call });
    figure(
      `first rate-limit calls, ${CONCURRENCY} in flight, ${names.toLocaleString('en-US')} names`,
      first.rate,
      '/s',
    );
    figure('  later calls', await callsPerSecond(call), '/s');
  }
}

/** The first second is a warm-up. */
async function callsPerSecond(call) {
  const load = { call, inFlight: CONCURRENCY, pids: [] };
  await measureCalls({ ...load, ms: 1_000 });
  return (await measureCalls({ ...load, ms: LOAD_MS })).rate;
}

async function jobsPerSecond(kv, { name, waiting, delayed }) {
  const queue = kv.queue(name);
  await queue.addMany(new Array(delayed).fill(value), { delay: HOUR_MS });
  await queue.addMany(new Array(waiting).fill(value));
  const stop = new AbortController();
  let runs = 0;
  const run = () => {
    runs += 1;
    if (runs === JOBS) stop.abort();
  };
  const started = performance.now();
  await queue.work(run, { concurrency: CONCURRENCY, signal: stop.signal });
  return perSecond(runs, started);
}

/** Resolves with the jobs per second for each of `QUEUES`; with none if there is no `redis-server`. */
async function measureBull(folder) {
  const rates = new Map();
  if (redisVersion() === undefined) {
    console.log('       BullMQ is skipped: redis-server is not installed');
    return rates;
  }
  const bull = await import('bullmq');
  await withRedis(folder, async (connection) => {
    await bullJobsPerSecond(bull, connection, WARM_UP);
    for (const size of QUEUES) {
      rates.set(size, await bullJobsPerSecond(bull, connection, size));
      figure(`BullMQ, jobs, concurrency ${CONCURRENCY}, ${size.name}`, rates.get(size), '/s');
    }
  });
  return rates;
}

async function bullJobsPerSecond({ Queue, Worker }, connection, { name, waiting, delayed }) {
  const queue = new Queue(name, { connection });
  const addAll = async (count, opts) => {
    const page = new Array(1_000).fill({ name: 'job', data: value, opts: { removeOnComplete: true, ...opts } });
    for (let added = 0; added < count; added += page.length) await queue.addBulk(page);
  };
  await addAll(delayed, { delay: HOUR_MS });
  await addAll(waiting, {});
  const worker = new Worker(name, async () => undefined, { connection, concurrency: CONCURRENCY, autorun: false });
  await worker.waitUntilReady();
  const started = performance.now();
  let completed = 0;
  await new Promise((resolve, reject) => {
    worker.on('completed', () => {
      completed += 1;
      if (completed === JOBS) resolve();
    });
    worker.on('error', reject);
    worker.run().catch(reject);
  });
  const rate = perSecond(JOBS, started);
  await worker.close();
  await queue.close();
  return rate;
}

function perSecond(count, started) {
  return (count / (performance.now() - started)) * 1_000;
}
