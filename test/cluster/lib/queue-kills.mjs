/**
 * Eight worker processes empty a queue in a sharded keyspace with rights, while processes are killed. Two are of the
 * last release, and two new ones have a rate.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { placedShards } from './placement.mjs';
import { eventsOf, forkWorker } from './queue-workers.mjs';
import { closeCluster } from './rights.mjs';

const WORKERS = 8;
const OLD_WORKERS = 2;
const CONCURRENCY = 20;
/** Each adds its part of the jobs, and kills a worker. Every second one also kills the leader. */
const ROUNDS = 8;
const RATE = { limit: 100, per: 200 };
const TICK_MS = 1_000;
export const PREFIX = 'queues/{jobs}/';

/** Resolves with a summary. */
export async function requireQueueUnderKills(lab, old, jobs) {
  const { addresses, token, kv } = await startQueueCluster(lab);
  const queue = kv.queue('jobs');
  const all = [];
  const startWorker = (at) => {
    const task = { addresses, token, concurrency: CONCURRENCY, rate: at >= WORKERS - 2 ? RATE : undefined };
    return forkWorker(lab, all, at < OLD_WORKERS ? old : undefined, task);
  };
  const untilCounts = async (isSo) => {
    while (!isSo(await queue.counts())) await sleep(50, undefined, { signal: lab.signal });
  };
  try {
    const workers = Array.from({ length: WORKERS }, (_, at) => startWorker(at));
    const ticks = await startTicks(kv, queue);
    const values = Array.from({ length: jobs }, (_, value) => value);
    for (let round = 0; round < ROUNDS; round += 1) {
      const part = values.splice(0, Math.ceil(jobs / ROUNDS));
      const own = round % 4 === 2 ? { attempts: 99 } : {};
      await queue.addMany(part.splice(0, part.length / 2), own);
      const adding = queue.addMany(part, own);
      const at = (round * 3) % WORKERS;
      workers[at].child.kill('SIGKILL');
      workers[at] = startWorker(at);
      await Promise.all([adding, round % 2 === 1 && killLeader(lab)]);
      await untilCounts(({ waiting }) => waiting <= part.length);
    }
    const tickCount = await ticks.stop();
    await untilCounts(({ waiting, delayed, active }) => waiting + delayed + active === 0);
    assert.deepEqual(await queue.deadLetters(), []);
    for (const { child } of workers) child.kill('SIGTERM');
    for (const { ended, path } of workers) assert.deepEqual(await ended, [0, null], `the end of ${path}`);
    return `${requireRuns(all, jobs, tickCount)}, with ${ROUNDS} workers and ${ROUNDS / 2} leaders killed`;
  } finally {
    for (const { child } of all) child.kill('SIGKILL');
  }
}

/** Three nodes with the sharded keyspace `work`, and a user who has only the keys of its queue `jobs`, and `prefixes`. */
export async function startQueueCluster(lab, prefixes = []) {
  const places = await lab.startManaged();
  const addresses = places.map(({ host, ports }) => `${host}:${ports.client}`).join();
  const { token, asRoot } = await closeCluster(lab, {
    keyspace: 'work --shards 4',
    grants: [PREFIX, ...prefixes].map((prefix) => `readwrite --keyspace work --prefix ${prefix}`),
  });
  const kv = (await lab.client(undefined, { token, timeoutMs: 60_000 })).keyspace('work');
  return { addresses, token, kv, asRoot };
}

/** Only the queue's shard has data. */
export async function killLeader(lab) {
  for (;;) {
    const [shard] = (await placedShards(lab))?.toSorted((a, b) => b.bytes - a.bytes) ?? [];
    const [id] = [...(await lab.nodeIds())].find(([, nodeId]) => nodeId === shard?.leader) ?? [];
    if (id !== undefined && shard.bytes > 0) {
      await lab.node(id).kill();
      return assert.ok(await lab.node(id).start(), `node ${id} starts again`);
    }
    await sleep(100, undefined, { signal: lab.signal });
  }
}

/** Each tick stores the time of the next one. `stop` resolves with the number of ticks. */
async function startTicks(kv, queue) {
  const watch = kv.watch({ key: `${PREFIX}repeat/clock` });
  await watch.started();
  await queue.repeat('clock', 'tick', { every: TICK_MS });
  const stored = [];
  const read = async () => {
    for await (const { events } of watch) {
      for (const event of events) if (event.type === 'put') stored.push(event.kv.text());
      if (events.at(-1)?.type === 'delete') break;
    }
  };
  // An unread watch would fall behind the compaction. `stop` throws its error.
  const reading = read();
  reading.catch(() => undefined);
  const stop = async () => {
    await queue.removeRepeating('clock');
    await reading;
    assert.equal(new Set(stored).size, stored.length, 'a tick was added twice');
    return stored.length - 1;
  };
  return { stop };
}

/** The runs of each job, by id. A run has the time of each of its events. */
function runsOf(workers) {
  const jobs = new Map();
  for (const worker of workers) {
    const last = new Map();
    for (const { event, id, ms, value, attempt } of eventsOf([worker])) {
      if (event === 'began') {
        last.set(id, { worker, value, attempt });
        jobs.set(id, [...(jobs.get(id) ?? []), last.get(id)]);
      }
      if (last.has(id)) last.get(id)[event] = ms;
    }
  }
  return jobs;
}

function requireRuns(workers, jobs, ticks) {
  const values = [];
  const unreported = [];
  let byOld = 0;
  for (const [id, runs] of runsOf(workers)) {
    runs.sort((a, b) => a.began - b.began);
    assert.ok(
      runs.some(({ succeeded }) => succeeded !== undefined),
      `job ${id} is gone, but never succeeded`,
    );
    for (const [at, run] of runs.slice(0, -1).entries()) {
      assert.ok((run.held ?? 0) < runs[at + 1].began, `job ${id} was held twice`);
      if (run.failed === undefined) unreported.push(run.worker);
    }
    values.push(runs[0].value);
    if (runs.at(-1).worker.isOld) byOld += 1;
  }
  for (const worker of workers) {
    const count = unreported.filter((one) => one === worker).length;
    const allowed = worker.child.signalCode === 'SIGKILL' ? CONCURRENCY : 0;
    assert.ok(count <= allowed, `${count} jobs of ${worker.path} ran again, although it saw no error`);
  }
  const numbers = values.filter((value) => value !== 'tick');
  assert.deepEqual([numbers.length, new Set(numbers).size, values.length - numbers.length], [jobs, jobs, ticks]);
  assert.ok(ticks > 0 && byOld > 0, `${ticks} ticks, and ${byOld} jobs by old workers`);
  return `${jobs} jobs and ${ticks} ticks, ${byOld} by old workers, ${unreported.length} repeated after a kill`;
}
