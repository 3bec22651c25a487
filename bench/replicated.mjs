/**
 * Three nodes beside peers that also hold each write on two servers before it counts: Valkey with two replicas and
 * `WAIT`, and for jobs, BullMQ on that Valkey and pg-boss on PostgreSQL with a synchronous standby. All clients and
 * workers are in this process. The systems take turns, and each figure is the median of the rounds.
 * `npm run bench -- replicated [--only PART,…] [--rounds N] [--keys N] [--ms N]`; a quick run is `--rounds 1 --ms 100`.
 */
import assert from 'node:assert/strict';
import { measureCalls, shuffledKeys } from './lib/calls.mjs';
import { loadTable, medians, quotient, readCounts, someOf, table } from './lib/comparison.mjs';
import { checkouts, Nodes } from './lib/nodes.mjs';
import { postgresVersion, startPostgres } from './lib/postgres.mjs';
import { bossQueues, bullQueues, kvorumQueues } from './lib/queues.mjs';
import { redisLocks, redisVersion } from './lib/redis-server.mjs';
import { inScratch } from './lib/scratch.mjs';
import { startValkey } from './lib/valkey.mjs';

const VALUE = 'v'.repeat(256);
const JOB = { to: 'ann@example.org', text: 'x'.repeat(200) };
const IN_FLIGHT = [1, 50];
/** The concurrency of a worker, and the jobs that it gets for each 100 ms of `--ms`. */
const WORKERS = [
  [1, 25],
  [50, 400],
  [500, 600],
];
/** The loads on keys: a title, and call number `n` to a system. */
const CALLS = {
  sets: ['sets', (system, n) => system.set(keyOf(n))],
  gets: ['gets', async (system, n) => assert.equal(await system.get(keyOf(n)), VALUE)],
  locks: ['free locks', (system, n) => system.lockAndRelease(`free-${n}`)],
};

const options = readCounts(
  {
    rounds: { usual: 3, least: 1, most: 20 },
    keys: { usual: 20_000, least: 1, most: 1_000_000 },
    ms: { usual: 1_500, least: 100, most: 10_000 },
  },
  { only: someOf([...Object.keys(CALLS), 'jobs']) },
);
const keys = shuffledKeys(options.keys);
const keyOf = (n) => keys[n % keys.length];
const calls = options.only.filter((part) => part !== 'jobs').map((part) => CALLS[part]);
const hasJobs = options.only.includes('jobs');
let queuesMade = 0;

const versions = { valkey: redisVersion('valkey-server'), postgres: hasJobs ? postgresVersion() : undefined };
if (versions.valkey === undefined)
  console.log('       Valkey and BullMQ are skipped: valkey-server is not on the PATH');
if (hasJobs && versions.postgres === undefined)
  console.log("       pg-boss is skipped: PostgreSQL's initdb is not on the PATH");
if (versions.valkey !== undefined || versions.postgres !== undefined) await inScratch(compare);

async function compare(folder) {
  await using stack = new AsyncDisposableStack();
  const { kv, pids } = await startKvorum(folder, stack);
  const queues = { kvorum: kvorumQueues(kv) };
  if (versions.valkey !== undefined) {
    const valkey = await startValkey(folder, stack);
    if (calls.length > 0) await compareKeys(kv, pids, valkey);
    queues[`BullMQ on Valkey ${versions.valkey}`] = bullQueues(valkey.redis);
  }
  if (versions.postgres !== undefined) {
    const { url } = await startPostgres(folder, stack);
    queues[`pg-boss on PostgreSQL ${versions.postgres}`] = await bossQueues(url, stack);
  }
  if (hasJobs) await compareJobs(queues);
}

async function startKvorum(folder, stack) {
  const [kind] = checkouts();
  const nodes = stack.adopt(await Nodes.create(kind, folder), (started) => started.kill());
  await nodes.start(kind.put, { key: Buffer.from('first'), value: Buffer.alloc(0) });
  return { kv: stack.use(await (await import(kind.client)).connect(nodes.addresses)), pids: nodes.pids };
}

async function compareKeys(kv, pids, { redis, servers }) {
  const systems = [
    {
      pids,
      set: (key) => kv.set(key, VALUE),
      get: async (key) => (await kv.get(key))?.text(),
      lockAndRelease: async (name) => (await kv.lock(name)).release(),
    },
    {
      pids: servers.map(({ pid }) => pid),
      set: (key) => redis.set(key, VALUE),
      get: (key) => redis.get(key),
      lockAndRelease: redisLocks(redis),
    },
  ];
  for (const { set } of systems)
    await measureCalls({ pids: [], call: (n) => set(keyOf(n)), inFlight: 1_000, count: keys.length });
  const loads = calls.flatMap(([title, call]) =>
    IN_FLIGHT.map((inFlight) => [
      `${title}, ${inFlight} in flight`,
      (system) => measureCalls({ pids: system.pids, call: (n) => call(system, n), inFlight, ms: options.ms }),
    ]),
  );
  print(`kvorum / Valkey ${versions.valkey} with WAIT`, loadTable(...(await measureInTurns(systems, loads))));
}

async function compareJobs(queues) {
  const adds = IN_FLIGHT.map((inFlight) => [
    `adds, ${inFlight} in flight`,
    onNewQueue(
      async ({ add }) => (await measureCalls({ pids: [], call: () => add(JOB), inFlight, ms: options.ms })).rate,
    ),
  ]);
  const runs = WORKERS.map(([concurrency, jobs]) => [
    `one worker, concurrency ${concurrency}`,
    onNewQueue((queue) => drain(queue, concurrency, jobs * Math.round(options.ms / 100))),
  ]);
  const [ours, ...others] = await measureInTurns(Object.values(queues), [...adds, ...runs]);
  const [, ...peers] = Object.keys(queues);
  const rows = Object.keys(ours).map((load) => [load, ...others.map((theirs) => quotient(ours[load], theirs[load]))]);
  print('Jobs per second', table(['load', ...peers.map((peer) => `kvorum / ${peer}`)], rows));
}

function onNewQueue(measure) {
  return async (open) => {
    const queue = await open(`jobs-${queuesMade++}`);
    try {
      return await measure(queue);
    } finally {
      await queue.close?.();
    }
  };
}

/** Fills a queue, and resolves with the jobs per second from the run of the first job to that of the last. */
async function drain(queue, concurrency, jobs) {
  // The first jobs are all taken before the clock starts, so they do not count.
  const all = concurrency + jobs;
  await queue.fill(new Array(all).fill(JOB));
  const last = Promise.withResolvers();
  let runs = 0;
  let firstMs;
  const stop = queue.work(concurrency, async () => {
    runs += 1;
    if (runs === concurrency) firstMs = performance.now();
    if (runs === all) last.resolve(performance.now());
  });
  const lastMs = await last.promise;
  await stop();
  assert.equal(runs, all, 'each job runs once');
  return (1_000 * jobs) / (lastMs - firstMs);
}

/** Resolves with each system's medians, by the title of the load. */
async function measureInTurns(systems, loads) {
  const rounds = [];
  // The first round only warms up the servers and the clients.
  for (let round = 0; round <= options.rounds; round += 1) {
    const results = systems.map(() => ({}));
    for (const [title, measure] of loads)
      for (const [at, system] of systems.entries()) results[at][title] = await measure(system);
    rounds.push(results);
  }
  return systems.map((_, at) => medians(rounds.slice(1).map((results) => results[at])));
}

function print(title, markdown) {
  console.log(`\n${title}, medians of ${options.rounds} rounds:\n\n${markdown}\n`);
}
