/**
 * Ordinary trouble, on the queue and on BullMQ with a `redis-server` that syncs every write: a killed worker, a slow
 * repeating job, a pause, and a rate limit with failing jobs. Jobs only sleep, so the figures show rules, not speed.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireSoon } from '../test/lib/until.mjs';
import { startCluster } from './lib/node-processes.mjs';
import { openQueue, TIMEOUT_MS } from './lib/queue-systems.mjs';
import { redisVersion, withRedis } from './lib/redis-server.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const WAIT_MS_MAX = 60_000;
const WAIT = { timeoutMs: WAIT_MS_MAX, pollMs: 10 };
const TROUBLES = {
  [`a worker is killed in 20 jobs of 2 s; its locks last ${TIMEOUT_MS / 1_000} s`]: killWorker,
  'a job repeats every 200 ms, and takes 1 s': repeatSlowJob,
  'a queue with 100 jobs, and one that repeats every 200 ms, is paused for 5 s': pauseQueue,
  'two workers share 10 jobs per second; 30 jobs fail 3 times, and 30 good ones follow': limitFailingJobs,
};
const numbers = (length) => Array.from({ length }, (_, at) => at);
const secondsSince = (startedMs) => (performance.now() - startedMs) / 1_000;

await inScratch(async (folder) => {
  const cluster = await startCluster(folder, 1);
  try {
    const ours = { system: 'kvorum', address: `127.0.0.1:${(await cluster.leader()).port}` };
    if (redisVersion() !== undefined)
      return await withRedis(folder, (address) => compare([ours, { system: 'BullMQ', address }]));
    console.log('       BullMQ is skipped: redis-server is not installed');
    await compare([ours]);
  } finally {
    await cluster.close();
  }
});

async function compare(servers) {
  for (const [title, trouble] of Object.entries(TROUBLES)) {
    console.log(`       ${title}`);
    const results = [];
    for (const server of servers) {
      const queue = await openQueue(server, trouble.name);
      results.push(await trouble(queue, server).finally(() => queue.close()));
    }
    for (const [at, [name, , unit]] of results[0].entries())
      for (const [of, { system }] of servers.entries()) figure(`  ${name}, ${system}`, results[of][at][1], unit);
  }
}

async function killWorker(queue, server) {
  await queue.add(numbers(20));
  const child = fork(new URL('./lib/queue-stuck-child.mjs', import.meta.url), [
    JSON.stringify({ server, name: killWorker.name, concurrency: 20 }),
  ]);
  await once(child, 'message', { signal: AbortSignal.timeout(WAIT_MS_MAX) }).finally(() => child.kill('SIGKILL'));
  const killedMs = performance.now();
  let [running, most, done, firstMs] = [0, 0, 0, undefined];
  const run = async () => {
    firstMs ??= performance.now();
    running += 1;
    most = Math.max(most, running);
    await sleep(2_000);
    [running, done] = [running - 1, done + 1];
  };
  await queue.work(run, { concurrency: 20 });
  await requireSoon(() => done === 20, 'all jobs', WAIT);
  return [
    ['from the kill until all are done', secondsSince(killedMs), 's'],
    ['from the first new start until then', secondsSince(firstMs), 's'],
    ['most jobs at once', most, ''],
  ];
}

async function repeatSlowJob(queue) {
  let [ticks, hasMailed] = [0, false];
  await queue.repeat(200);
  await queue.work(async (value) => {
    if (value === 'mail') hasMailed = true;
    else await sleep(1_000).then(() => (ticks += 1));
  });
  await sleep(10_000);
  const [runs, { waiting }] = [ticks, await queue.counts()];
  const addedMs = performance.now();
  await queue.add(['mail']);
  await requireSoon(() => hasMailed, 'the mail', WAIT);
  return [
    ['runs in 10 s', runs, ''],
    ['jobs that wait by then', waiting, ''],
    ['until another job starts', secondsSince(addedMs), 's'],
  ];
}

async function pauseQueue(queue) {
  const starts = [];
  await queue.repeat(200);
  await queue.work((value) => starts.push({ value, ms: performance.now() }), { concurrency: 10 });
  await requireSoon(() => starts.length > 0, 'the first job', WAIT);
  await queue.pause();
  await queue.add(numbers(100));
  starts.length = 0;
  await sleep(5_000);
  const [during, { waiting }] = [starts.length, await queue.counts()];
  const resumedMs = performance.now();
  await queue.resume();
  await requireSoon(() => starts.filter(({ value }) => value !== 'tick').length === 100, 'all jobs', WAIT);
  return [
    ['jobs that start in the pause', during, ''],
    ['ticks that wait at its end', waiting - 100, ''],
    ['from its end until the 100 have run', starts.findLast(({ value }) => value !== 'tick').ms - resumedMs, 'ms'],
  ];
}

async function limitFailingJobs(queue) {
  await queue.add(numbers(60), { attempts: 3, backoff: 500 });
  const [starts, good] = [[], []];
  const run = (value) => {
    starts.push(performance.now());
    if (value < 30) throw new Error('the service refuses this job');
    good.push(performance.now());
  };
  await Promise.all([1, 2].map(() => queue.work(run, { concurrency: 10, perSecond: 10 })));
  await requireSoon(
    async () => good.length === 30 && (await queue.counts()).dead === 30,
    'all jobs to be done or dead',
    WAIT,
  );
  return [
    ['until the good jobs are done', (good.at(-1) - starts[0]) / 1_000, 's'],
    ['until all have ended', (starts.at(-1) - starts[0]) / 1_000, 's'],
    ['runs of the failing jobs', starts.length - good.length, ''],
    [
      'most starts within 0.9 s',
      Math.max(...starts.map((ms) => starts.filter((at) => at >= ms && at < ms + 900).length)),
      '',
    ],
  ];
}
