/** Groups of jobs in a sharded keyspace with rights: under kills, with workers of the last release and this version. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { LAST_RELEASE } from '../lib/old-version.mjs';
import { killLeader, PREFIX, startQueueCluster } from '../lib/queue-kills.mjs';
import { eventsOf, forkWorker } from '../lib/queue-workers.mjs';

const GROUPS = 200;
const LARGE_JOBS = 50_000;
const SMALL_JOBS = 50;
const WORKERS = 4;
/** Each kills a worker. Every second one also kills the leader. */
const ROUNDS = 8;

const numbers = (length, from = 0) => Array.from({ length }, (_, at) => from + at);

export const queueGroups = {
  name: 'queue-groups',
  about: `${GROUPS} groups keep their order, one with ${LARGE_JOBS} jobs, while workers and leaders are killed`,
  needs: [LAST_RELEASE],
  limitMs: ({ jobs }) => 240_000 + 30 * (jobs || LARGE_JOBS),
  async run(lab, versions, { jobs }) {
    const { kv, ...access } = await startQueueCluster(lab);
    const summary = await requireOrder(lab, kv.queue('jobs'), access, jobs || LARGE_JOBS, versions[LAST_RELEASE]);
    assert.equal(await kv.count({ prefix: `${PREFIX}ids/` }), 0, 'no id is left');
    return summary;
  },
};

async function requireOrder(lab, queue, access, largeJobs, old) {
  const all = [];
  const startWorker = (at) =>
    forkWorker(lab, all, at === 0 ? old : undefined, { ...access, concurrency: 20, slowEvery: 5_000 });
  const untilLeft = async (jobsMax) => {
    const left = ({ waiting, delayed, active }) => waiting + delayed + active;
    while (left(await queue.counts()) > jobsMax) await sleep(250, undefined, { signal: lab.signal });
  };
  const added = new Map(numbers(GROUPS).map((at) => [`tenant/${at}`, 0]));
  const add = (group, count) => {
    const values = numbers(count, added.get(group));
    added.set(group, added.get(group) + count);
    return queue.addMany(values, { group });
  };
  try {
    const [large, ...small] = added.keys();
    await add(large, largeJobs);
    const workers = numbers(WORKERS).map(startWorker);
    for (let round = 0; round < ROUNDS; round += 1) {
      // So each kill meets many groups at work.
      await Promise.all(small.map((group) => add(group, Math.ceil(SMALL_JOBS / ROUNDS))));
      workers[round % WORKERS].child.kill('SIGKILL');
      workers[round % WORKERS] = startWorker(round % WORKERS);
      if (round % 2 === 1) await killLeader(lab);
      await untilLeft(largeJobs * (1 - (round + 1) / ROUNDS));
    }
    assert.deepEqual(await queue.deadLetters(), []);
    for (const { child } of workers) child.kill('SIGTERM');
    for (const { ended, path } of workers) assert.deepEqual(await ended, [0, null], `the end of ${path}`);
    return `${requireRuns(all, added)}, with ${ROUNDS} workers and ${ROUNDS / 2} leaders killed`;
  } finally {
    for (const { child } of all) child.kill('SIGKILL');
  }
}

/** A job begins only after the one before it has succeeded, and no earlier one begins or is held after that. */
function requireRuns(workers, added) {
  const current = new Map([...added.keys()].map((group) => [group, { value: -1, hasSucceeded: true }]));
  let attempts = 0;
  for (const { event, id, group, value } of eventsOf(workers)) {
    const job = current.get(group);
    if (event === 'began') {
      attempts += 1;
      const isNext = value === job.value + 1 && job.hasSucceeded;
      assert.ok(isNext || value === job.value, `in ${group}, job ${value} began after job ${job.value}`);
      if (isNext) current.set(group, { id, value, hasSucceeded: false });
    } else if (event === 'held') assert.equal(id, job.id, `two jobs of ${group} were held at once`);
    else if (event === 'succeeded' && id === job.id) job.hasSucceeded = true;
  }
  let jobs = 0;
  for (const [group, count] of added) {
    const { value, hasSucceeded } = current.get(group);
    assert.deepEqual([value, hasSucceeded], [count - 1, true], `the last job of ${group}`);
    jobs += count;
  }
  return `${jobs} jobs of ${added.size} groups ran in order, in ${attempts} attempts`;
}
