/** A queue during a deployment: programs of released versions and of this one use it together. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../lib/until.mjs';
import {
  ENCRYPTION_COMMIT,
  KEYSPACES_COMMIT,
  LAST_RELEASE,
  QUOTAS_COMMIT,
  RECIPES_COMMIT,
  RESULTS_COMMIT,
  releasesFrom,
} from '../lib/old-version.mjs';
import { requireQueueUnderKills } from '../lib/queue-kills.mjs';
import { requireReplacementsBeside } from '../lib/queue-replacements.mjs';
import { requireResultsBeside } from '../lib/queue-results.mjs';

const SHARING = releasesFrom(RECIPES_COMMIT);
/** How many of these have workers that compete for jobs. */
const WITHOUT_CLAIMS = 2;
const JOBS = 150;
/** Enough delayed jobs that new workers follow changes with a watch, and no longer list them. */
const REMINDERS = 250;
const WAIT_MS = 60_000;

export const sharedQueue = {
  name: 'shared-queue',
  about: `producers and workers of ${SHARING.join(', ')} and this version share a queue, while the node is upgraded`,
  needs: SHARING,
  limitMs: ({ jobs }) => (jobs === 0 ? 240_000 : 420_000 + 5 * jobs),
  async run(lab, versions, { jobs }) {
    const old = versions[RECIPES_COMMIT];
    const [place, otherPlace] = await lab.places(2);
    const node = lab.addNode({ id: 1, place, flags: [], script: old.script });
    assert.ok(await node.start(), 'the node starts');
    await requireSharing(lab, versions, 'old-node');
    await storeEachState(await lab.client(old));
    await node.kill();
    node.change({ script: undefined });
    assert.ok(await node.start(), 'the upgraded node starts');
    await requireEachState(await lab.client());
    const counts = await requireSharing(lab, versions, 'new-node');
    const takenOver = [];
    for (const commit of releasesFrom(QUOTAS_COMMIT))
      takenOver.push(await requireWorkersOfBoth(lab, commit, versions[commit]));
    const replacements = [];
    for (const commit of releasesFrom(RESULTS_COMMIT))
      replacements.push(await requireReplacementsBeside(lab, commit, versions[commit]));
    const withoutResults = versions[ENCRYPTION_COMMIT];
    const onNewNode = await requireResultsBeside(lab, withoutResults, 'results');
    await lab.destroy(1);
    assert.ok(
      await lab.addNode({ id: 2, place: otherPlace, flags: [], script: withoutResults.script }).start(),
      'the node starts',
    );
    const onOldNode = await requireResultsBeside(lab, withoutResults, 'results');
    const summary = `every job done once, none held twice; ${counts.join(', ')} by the workers of each version, oldest first; ${takenOver.join('; ')}; ${replacements.join('; ')}; with results: ${onNewNode}; on a node of ${ENCRYPTION_COMMIT}: ${onOldNode}`;
    if (jobs === 0) return summary;
    await lab.destroy(2);
    const releases = { old: versions[KEYSPACES_COMMIT], last: versions[LAST_RELEASE] };
    return `${summary}; ${await requireQueueUnderKills(lab, releases, jobs)}`;
  },
};

/** The program ends while it holds a job. */
async function storeEachState(client) {
  const queue = client.queue('stored', { timeout: '1s' });
  for (const state of ['dead', 'retried', 'held', 'waiting']) await queue.add(state);
  await queue.add('delayed', { delay: '1s' });
  await (await queue.take()).bury('it failed');
  await (await queue.take()).retry({ delay: '1s' });
  await queue.take();
  await client.close();
}

async function requireEachState(client) {
  const queue = client.queue('stored');
  const [letter, ...others] = await queue.deadLetters();
  assert.deepEqual([letter.value, letter.error, others], ['dead', 'it failed', []]);
  await letter.retry();
  const attempts = {};
  for (let left = 5; left > 0; left -= 1) {
    const job = await queue.take({ wait: WAIT_MS });
    attempts[job.value] = job.attempt;
    await job.done();
  }
  assert.deepEqual(attempts, { dead: 1, retried: 2, held: 2, waiting: 1, delayed: 1 });
  assert.equal(await client.count({ prefix: 'queues/stored/' }), 0);
}

/**
 * `work` of a release, beside new workers with a rate and a repeating job that skips. Each version takes over the
 * jobs of the other one's crash, and its failed jobs and dead letters.
 */
async function requireWorkersOfBoth(lab, commit, release) {
  const name = `both-${commit}`;
  const rate = { limit: 20, per: 200 };
  const [oldQueue, newQueue] = [(await lab.client(release)).queue(name), (await lab.client()).queue(name)];
  /** The signal of each job's latest run. It aborts before another worker may get the job. */
  const running = new Map();
  const [done, problems] = [[], []];
  const by = { old: 0, new: 0 };
  const stop = new AbortController();
  const workers = [];
  const start = async (version, run) => {
    const client = await lab.client(version === 'old' ? release : undefined);
    const checked = async (job) => {
      if (running.get(job.id)?.aborted === false) problems.push(`job ${job.id} is held twice`);
      running.set(job.id, job.signal);
      await run(job, version).finally(() => running.delete(job.id));
    };
    const onError = (error) => error.message === 'it failed' || problems.push(error);
    const options = { concurrency: 5, signal: stop.signal, onError, ...(version === 'new' && { rate }) };
    const working = client.queue(name, { timeout: '3s', attempts: 6, backoff: 50 }).work(checked, options);
    return { client, working };
  };
  let areAllGood = false;
  const run = async ({ value, attempt }, version) => {
    await sleep(20);
    if (value === 'tick') return;
    if (!areAllGood && (value % 50 === 1 || (value % 7 === 0 && attempt < 4))) throw new Error('it failed');
    done.push(value);
    by[version] += 1;
  };
  const all = Array.from({ length: 2 * JOBS }, (_, value) => value);
  await oldQueue.addMany(all.slice(0, JOBS));
  await newQueue.addMany(all.slice(JOBS));
  // The first five jobs are in both crashes.
  for (const version of ['old', 'new']) {
    let begun = 0;
    const { client } = await start(version, () => new Promise(() => (begun += 1)));
    await untilSo(() => begun === 5);
    await client.close();
    await untilSo(async () => (await newQueue.counts()).waiting === all.length);
  }
  await newQueue.repeat('tick', 'tick', { every: 100, overlap: 'skip' });
  try {
    workers.push(await start('new', run), await start('new', run));
    await untilSo(() => by.new > 0);
    workers.push(await start('old', run));
    const dead = all.filter((value) => value % 50 === 1);
    await untilSo(async () => done.length + (await newQueue.counts()).dead >= all.length);
    for (const queue of [oldQueue, newQueue]) {
      const letters = (await queue.deadLetters()).map(({ value, error }) => [value, error]);
      assert.deepEqual(
        letters,
        dead.map((value) => [value, 'it failed']),
      );
    }
    areAllGood = true;
    assert.equal(await oldQueue.retryAll(), dead.length);
    await untilSo(() => done.length >= all.length);
    assert.equal((await newQueue.repeating())[0].overlap, 'skip', 'old workers keep the option');
    assert.ok(await oldQueue.removeRepeating('tick'));
    await untilSo(async () => Object.values(await newQueue.counts()).every((count) => count === 0));
  } finally {
    stop.abort();
    await Promise.all(workers.map(({ working }) => working));
  }
  assert.deepEqual([done.toSorted((a, b) => a - b), problems], [all, []]);
  assert.ok(by.old > 0, 'the old worker has worked');
  return `after a crash of each, ${by.old} by a worker of ${commit} and ${by.new} by new ones with a rate`;
}

async function untilSo(isSo) {
  assert.ok(await until(WAIT_MS, async () => (await isSo()) || undefined), `not so in time: ${isSo}`);
}

/** Some jobs are delayed, some have an id, some fail once, and some become dead letters. */
async function requireSharing(lab, versions, name) {
  const queueOf = async (version) => (await lab.client(version)).queue(name);
  const queues = await Promise.all([...SHARING.map((commit) => versions[commit]), undefined].map(queueOf));
  const [oldQueue, ...laterQueues] = queues;
  const newQueue = queues.at(-1);
  for (let at = 0; at < REMINDERS; at += 1) await oldQueue.add('reminder', { delay: '1h' });
  const held = new Set();
  const ended = [];
  const counts = queues.map(() => 0);
  const stop = new AbortController();
  const workLoop = async (queue, at) => {
    // A claim wins almost every race, so older workers get a head start.
    if (at >= WITHOUT_CLAIMS) await until(WAIT_MS, () => !counts.slice(0, at).includes(0) || undefined);
    while (!stop.signal.aborted) {
      const job = await queue.take({ wait: 100 });
      if (job === undefined) continue;
      assert.ok(!held.has(job.value), `job ${job.value} is held twice`);
      held.add(job.value);
      await sleep(20);
      held.delete(job.value);
      if (job.value % 7 === 0 && job.attempt === 1) await job.retry(job.value % 2 === 0 ? { delay: 50 } : {});
      else {
        await (job.value % 50 === 1 ? job.bury('it failed') : job.done());
        ended.push(job.value);
        counts[at] += 1;
      }
    }
  };
  const loops = [1, 2, 3].flatMap(() => queues.map(workLoop));
  const working = Promise.all(loops).finally(() => stop.abort());
  const producing = async () => {
    for (let value = 0; value < JOBS; value += 1) {
      const options = value % 5 === 0 ? { delay: 100 } : {};
      const withIds = laterQueues[Math.floor(value / 6) % laterQueues.length];
      if (value % 2 === 0) await oldQueue.add(value, options);
      else await withIds.add(value, value % 3 === 0 ? { ...options, id: `job/${value}` } : options);
    }
    await until(WAIT_MS, () => ended.length >= JOBS || stop.signal.aborted || undefined);
  };
  await Promise.all([working, producing().finally(() => stop.abort())]);
  const all = Array.from({ length: JOBS }, (_, value) => value);
  const sorted = (values) => values.toSorted((a, b) => a - b);
  assert.deepEqual(sorted(ended), all);
  const dead = all.filter((value) => value % 50 === 1);
  for (const queue of queues) {
    assert.deepEqual(sorted((await queue.deadLetters()).map(({ value }) => value)), dead);
  }
  assert.deepEqual(await newQueue.counts(), { waiting: 0, delayed: REMINDERS, active: 0, dead: dead.length });
  assert.ok(
    counts.every((count) => count > 0),
    'all versions have worked',
  );
  return counts;
}
