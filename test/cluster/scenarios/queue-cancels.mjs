/**
 * Writers feed groups with `addTo`, and store each group's state in the same transaction. Another user cancels running
 * jobs, while workers of the last release and this version, and leaders, are killed.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../lib/until.mjs';
import { LAST_RELEASE } from '../lib/old-version.mjs';
import { killLeader, PREFIX, startQueueCluster } from '../lib/queue-kills.mjs';
import { eventsOf, forkWorker, nowMs } from '../lib/queue-workers.mjs';
import { tokenIn } from '../lib/rights.mjs';

const GROUPS = 200;
/** These get a third of the commits, so that commits race. */
const HOT_GROUPS = 5;
const WRITERS = 6;
/** The open transactions of each writer. */
const LANES = 3;
const JOBS = 3_000;
/** Between `addTo` and `commit`. */
const PAUSE_MS_MAX = 30;
/** Those with an even number are of the last release. */
const WORKERS = 4;
/** Each kills a worker. Every second one also kills the leader. */
const ROUNDS = 8;
const HANG_EVERY = 40;
/** A handler of the last release is not told of a cancel, so it ends by itself. */
const HANG_MS = { old: 1_000, current: 30_000 };
/** It has the queue's tag, so a transaction can write both. */
const STATES = 'orders/{jobs}/';
/** Longer than the leases of killed workers. */
const LEFTOVERS_MS = 15_000;

const numbers = (length) => Array.from({ length }, (_, at) => at);

export const queueCancels = {
  name: 'queue-cancels',
  about: `${GROUPS} groups run in the order of their commits, while jobs are cancelled, and workers and leaders killed`,
  needs: [LAST_RELEASE],
  limitMs: ({ jobs }) => 240_000 + 40 * (jobs || JOBS),
  async run(lab, versions, { jobs }) {
    const { kv, asRoot, ...access } = await startQueueCluster(lab, [STATES]);
    const connect = async (token) => (await lab.client(undefined, { token, timeoutMs: 60_000 })).keyspace('work');
    await asRoot('user add support --role shop --no-password');
    const support = await connect(tokenIn(await asRoot('token create support --for support')));
    const writers = await Promise.all(numbers(WRITERS).map(() => connect(access.token)));
    const all = [];
    const startWorker = (at) => {
      const old = at % 2 === 0 ? versions[LAST_RELEASE] : undefined;
      const hang = { every: HANG_EVERY, ms: old ? HANG_MS.old : HANG_MS.current };
      return forkWorker(lab, all, old, { ...access, concurrency: 20, hang });
    };
    try {
      const marks = await watchMarks(kv);
      const { commits, removed } = await work(lab, { support, writers, startWorker, jobs: jobs || JOBS });
      const [events, locks] = [eventsOf(all), await marks.stop()];
      const states = await kv.list({ prefix: STATES }).toArray();
      requireOrder(events, commits, removed, new Map(states.map((row) => [row.keyText(), row.json()])));
      const cancels = requireCancels(events, locks, removed);
      await requireNoLeftovers(kv);
      const ran = Map.groupBy(
        events.filter(({ event }) => event === 'succeeded'),
        ({ isOld }) => isOld,
      );
      assert.equal(ran.size, 2, 'workers of both versions have run jobs');
      return [
        `${commits.length} commits, ${overtaken(commits)} of them after one of their group that began later`,
        `${ran.get(true).length} jobs ran on old workers, and ${ran.get(false).length} on new ones`,
        cancels,
        `${ROUNDS} workers and ${ROUNDS / 2} leaders killed`,
      ].join('; ');
    } finally {
      for (const { child } of all) child.kill('SIGKILL');
    }
  },
};

/** Resolves with the commits, and by id with the times at which `remove` resolved with true. */
async function work(lab, { support, writers, startWorker, jobs }) {
  const { chance, signal } = lab;
  const queue = support.queue('jobs');
  const [commits, removed] = [[], new Map()];
  let values = 0;
  const commit = async (kv, group, value) => {
    const txn = kv.txn().set(STATES + group, String(value));
    const id = await kv.queue('jobs').addTo(txn, value, { group });
    const placedMs = nowMs();
    await sleep(chance.below(PAUSE_MS_MAX), undefined, { signal });
    commits.push({ group, value, id, placedMs, revision: (await txn.commit()).revision });
  };
  const feed = async (kv, valuesMax) => {
    while (values < valuesMax)
      await commit(kv, `g${chance.below(chance.isHit(1 / 3) ? HOT_GROUPS : GROUPS)}`, ++values);
  };
  let isEmpty = false;
  const cancel = async () => {
    for (; !isEmpty; await sleep(100, undefined, { signal })) {
      for (const { id, value, cancelled } of (await queue.list('active')).jobs) {
        const isWanted = !cancelled && value <= jobs && (value % HANG_EVERY === 0 || chance.isHit(0.02));
        if (isWanted && (await queue.remove(id, { force: true }))) removed.set(id, nowMs());
      }
    }
  };
  const workers = numbers(WORKERS).map(startWorker);
  const kill = async (round) => {
    while (values < (jobs * (round + 0.5)) / ROUNDS) await sleep(10, undefined, { signal });
    workers[round % WORKERS].child.kill('SIGKILL');
    workers[round % WORKERS] = startWorker(round % WORKERS);
    if (round % 2 === 1) await killLeader(lab);
  };
  const add = async () => {
    for (let round = 0; round < ROUNDS; round += 1) {
      const lanes = writers.flatMap((kv) =>
        numbers(LANES).map(() => feed(kv, Math.ceil((jobs * (round + 1)) / ROUNDS))),
      );
      await Promise.all([...lanes, kill(round)]);
    }
    // Two writers race for the last job of each group. Their odd values are above `jobs`, so nobody cancels these jobs.
    const last = (at, other) => commit(writers[(at + other) % WRITERS], `g${at}`, 2 * ++values + 1);
    await Promise.all(numbers(GROUPS).flatMap((at) => [last(at, 0), last(at, 1)]));
    const hasJobs = async () => (await support.count({ prefix: `${PREFIX}groups/` })) > 0;
    while (await hasJobs()) await sleep(250, undefined, { signal });
    isEmpty = true;
  };
  await Promise.all([add(), cancel()]);
  assert.deepEqual(await queue.deadLetters(), []);
  for (const { child } of workers) child.kill('SIGTERM');
  for (const { ended, path } of workers) assert.deepEqual(await ended, [0, null], `the end of ${path}`);
  return { commits, removed };
}

/** `stop` resolves with the writes of each job's lock, by id. A take creates the lock, and a cancel writes it again. */
async function watchMarks(kv) {
  const [prefix, locks] = [`${PREFIX}marks/`, new Map()];
  const watch = kv.watch({ prefix });
  await watch.started();
  const read = async () => {
    for await (const { type, kv: row } of watch.events()) {
      if (type !== 'put') continue;
      if (row.keyText() === prefix) return locks;
      // The mark of a backoff has no token.
      if (!/^\d+\.\d/.test(row.text())) continue;
      const [, id] = /:(\w+)%:/.exec(row.keyText());
      // The token of the last release has no start and no host.
      locks.getOrInsert(id, []).push({ isCancel: row.version > 1, isOld: row.text().split('.').length === 2 });
    }
    throw new Error('the watch of the marks has ended');
  };
  // An unread watch would fall behind the compaction. `stop` throws its error.
  const reading = read();
  reading.catch(() => undefined);
  return { stop: () => kv.set(prefix, '', { ttl: '1s' }).then(() => reading) };
}

/** Each job succeeds or is removed before the next commit's job begins, and no earlier job begins or is held after that. */
function requireOrder(events, commits, removed, states) {
  const lines = Map.groupBy(
    commits.toSorted((a, b) => a.revision - b.revision),
    ({ group }) => group,
  );
  const eventsByGroup = Map.groupBy(events, ({ group }) => group);
  assert.equal(lines.size, GROUPS);
  for (const [group, line] of lines) {
    const succeeded = new Set();
    const places = new Map(line.map(({ id }, at) => [id, at]));
    let [current, lastValue] = [0, undefined];
    for (const { event, id, value } of eventsByGroup.get(group)) {
      if (event === 'succeeded') succeeded.add(id);
      if (event === 'held') assert.equal(id, line[current].id, `two jobs of ${group} were held at once`);
      if (event !== 'began') continue;
      assert.ok(places.get(id) >= current, `in ${group}, job ${value} began after job ${line[current].value}`);
      for (const before of line.slice(current, places.get(id))) {
        const hasEnded = succeeded.has(before.id) || removed.has(before.id);
        assert.ok(hasEnded, `in ${group}, job ${value} began before job ${before.value}, which was committed earlier`);
      }
      [current, lastValue] = [places.get(id), value];
    }
    assert.ok(succeeded.has(line.at(-1).id), `the last job of ${group} has not succeeded`);
    assert.equal(lastValue, states.get(STATES + group), `the last job of ${group} does not have the stored state`);
  }
}

/** An attempt that was claimed before the cancel may still begin, so the starts are compared with the takes. */
function requireCancels(events, locks, removed) {
  const eventsById = Map.groupBy(events, ({ id }) => id);
  const counts = { old: 0, current: 0, told: 0, slowestMs: 0 };
  for (const [id, writes] of locks)
    assert.ok(removed.has(id) || !writes.some(({ isCancel }) => isCancel), `job ${id} was cancelled without a call`);
  for (const [id, removedMs] of removed) {
    const [writes, own] = [locks.get(id), eventsById.get(id) ?? []];
    const starts = own.filter(({ event }) => event === 'began');
    const takes = writes.findIndex(({ isCancel }) => isCancel);
    const isOver =
      takes < 0 ? starts.every(({ ms }) => ms < removedMs) : takes === writes.length - 1 && starts.length <= takes;
    assert.ok(isOver, `job ${id} started again after it was cancelled`);
    if (takes < 0) continue;
    counts[writes[takes].isOld ? 'old' : 'current'] += 1;
    const told = own.find(({ event, code }) => event === 'aborted' && code === 'JOB_CANCELLED');
    if (told !== undefined) counts.told += 1;
    counts.slowestMs = Math.max(counts.slowestMs, (told?.ms ?? 0) - removedMs);
  }
  const untold = events.find(({ event, isOld }) => event === 'hung' && !isOld);
  assert.equal(untold, undefined, `the handler of job ${untold?.id} was not told of its cancel`);
  const { old, current, told, slowestMs } = counts;
  const summary = `${old} running jobs cancelled on old workers, and ${current} on new ones, where ${told} handlers were told, at most ${Math.round(slowestMs)} ms later`;
  assert.ok(old > 0 && told > 0, summary);
  return summary;
}

/** The commits that would have run too early if `addTo` alone had chosen their place. */
function overtaken(commits) {
  const groups = Map.groupBy(commits, ({ group }) => group);
  const isOvertaken = ({ group, placedMs, revision }) =>
    groups.get(group).some((other) => other.placedMs > placedMs && other.revision < revision);
  const count = commits.filter(isOvertaken).length;
  assert.ok(count > 0, 'no commits have raced');
  return count;
}

async function requireNoLeftovers(kv) {
  let left;
  await until(LEFTOVERS_MS, async () => {
    const rows = await kv.list({ prefix: PREFIX, lifetimes: true }).toArray();
    left = rows
      .filter(({ expiresAtMs, hasLease }) => hasLease || expiresAtMs === undefined)
      .map((row) => row.keyText());
    return left.length === 0 || undefined;
  });
  assert.deepEqual(left, [], `keys without a ttl are left: ${left.slice(0, 10).join(', ')}`);
}
