/**
 * The kinds of work in a soak. Each gets what `setUp` returns, with `ledgers` and a `signal`. It works at a fixed rate
 * until the signal aborts, checks every result, and resolves with a summary. Most names are new, so that
 * whatever is kept by name grows.
 */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from '@kvorum/client';
import { SHARDED } from './set-up.mjs';
import { isTimeout, LASTING_TTL_MS, PATIENCE_MS, pause, retry, STALL_MS } from './timeouts.mjs';

const TTL_MS = 5_000;
const KEYS_AT_ONCE = 84;
const JOBS_AT_ONCE = 6;
const GROUPS_AT_ONCE = 2;
const JOBS_OF_GROUP = 3;
const VALUE = 'v'.repeat(256);
/** The share of the planned steps that must have happened: a stalled load would not grow either. */
const STEPS_MIN = 0.8;
/** Replaces `STALL_MS` for a step that starts a program, and waits until its leases have expired. */
const VISIT_MS = 15_000;
/** The result of a step that has timed out or lost its short lease. */
const TIMED_OUT = 'timed out';

export const kindsOfWork = [
  ledgerWrites,
  expiringKeys,
  closingClients,
  firstPages,
  lockTurns,
  jobs,
  groupedJobs,
  unawaitedCalls,
  killedClients,
];

async function ledgerWrites(parts) {
  const { ledgers } = parts;
  const steps = await repeat('ledgers', 1_500, parts, (step) =>
    Promise.all(ledgers.map((ledger) => ledger.step(step))),
  );
  return `${steps * ledgers.length} writes and as many increments`;
}

/** A watch must see each key come once, and expire once, neither early nor late. */
async function expiringKeys(parts) {
  const { newClient, stalls } = parts;
  const client = await newClient();
  const open = new Map();
  const watch = client.watch({ prefix: 'ttl/' });
  await watch.started();
  const check = async () => {
    for await (const event of watch.events()) {
      const key = event.keyText();
      if (key === 'ttl/end') return;
      const known = open.get(key);
      assert.equal(event.type, known?.next, `the event of ${key}`);
      known.next = 'delete';
      if (event.type === 'put') assert.equal(event.kv.text(), VALUE, `the value of ${key}`);
      else assert.ok(open.delete(key) && event.expired && performance.now() >= known.dueMs, `${key} expires in time`);
      // The put has its own limit.
      void stalls.judge(`the wait for the overdue expiry of ${key}`, known.dueMs, 2 * STALL_MS);
    }
  };
  const put = (key) => {
    open.set(key, { next: 'put', dueMs: performance.now() + TTL_MS });
    return client.set(key, VALUE, { ttl: TTL_MS });
  };
  const write = async () => {
    const steps = await repeat('keys', 3_000, parts, (step) =>
      Promise.all(Array.from({ length: KEYS_AT_ONCE }, (_, n) => put(`ttl/${step}/${n}`))),
    );
    await retry(() => assert.equal(open.size, 0, 'keys that have not expired'));
    await client.set('ttl/end', '', { ttl: 1 });
    return steps;
  };
  const [steps] = await Promise.all([write(), check()]);
  await client.close();
  return `${steps * KEYS_AT_ONCE} keys expired`;
}

/**
 * A list with more rows than its limit delays compaction for five minutes, since its reader may ask for the next page.
 * A queue with a backlog makes such lists by chance. With one all the time, the history has a steady size.
 */
async function firstPages(parts) {
  const { newClient } = parts;
  const client = await newClient();
  const steps = await repeat('lists', 10_000, parts, () => client.list({ prefix: 'ttl/', limit: 1 }).toArray());
  await client.close();
  return `${steps} lists`;
}

/** Two clients read and write a counter under a lock: with two holders, it would miss a turn. */
async function lockTurns(parts) {
  const { newClient } = parts;
  const clients = [await newClient(), await newClient()];
  const turn = async (client, name) => {
    const lock = await client.lock(name, { ttl: LASTING_TTL_MS });
    const turns = (await client.json.get('turns'))?.value ?? 0;
    const txn = lock.guard(client.txn());
    await txn.json.set('turns', turns + 1).commit();
    await lock.release();
  };
  const steps = await repeat('locks', 10_000, parts, (step) =>
    Promise.all(clients.map((client) => turn(client, `turn-${step}`))),
  );
  assert.equal((await clients[0].json.get('turns')).value, steps * clients.length, 'the turns under locks');
  await clients[0].delete('turns');
  await Promise.all(clients.map((client) => client.close()));
  return `${steps * clients.length} lock turns`;
}

/** Old and new producers and workers share a queue. Some jobs are delayed and some fail once. Each succeeds once. */
async function jobs(parts) {
  const { lab, old, newClient } = parts;
  const clients = [await newClient(old), await newClient()];
  const queues = clients.map((client) => client.keyspace(SHARDED).queue('jobs', { timeout: LASTING_TTL_MS }));
  const open = new Set();
  const done = [0, 0];
  const planned = new Error('a planned failure');
  const end = new AbortController();
  const work = (queue, at) => {
    const run = ({ value, attempt }) => {
      if (value % 10 === 0 && attempt === 1) throw planned;
      if (!open.delete(value)) lab.problems.report('jobs', `job ${value} ran again`);
      done[at] += 1;
    };
    const onError = (error) => error === planned || lab.problems.report('jobs', error.stack);
    // With room for all jobs, the new worker would leave none to the old one.
    return queue.work(run, { concurrency: 2, signal: end.signal, onError });
  };
  const add = (queue, n) => {
    open.add(n);
    return queue.add(n, n % 10 === 5 ? { delay: '2s' } : {});
  };
  const produce = async () => {
    await repeat('jobs', 10_000, parts, (step) =>
      Promise.all(Array.from({ length: JOBS_AT_ONCE }, (_, n) => add(queues[step % 2], step * JOBS_AT_ONCE + n))),
    );
    await retry(() => assert.deepEqual([...open], []));
  };
  await Promise.all([produce().finally(() => end.abort()), ...queues.map(work)]);
  assert.deepEqual(await queues[1].counts(), { waiting: 0, delayed: 0, active: 0, dead: 0 });
  assert.ok(!done.includes(0), `jobs of the old and the new worker: ${done.join()}`);
  await Promise.all(clients.map((client) => client.close()));
  return `${done[0] + done[1]} jobs (${done[0]} by the old worker)`;
}

/** The adds of a step are not awaited one by one. Each group runs its jobs alone and in order, also after a failure. */
async function groupedJobs(parts) {
  const { lab, newClient } = parts;
  const clients = [await newClient(), await newClient()];
  const queues = clients.map((client) => client.keyspace(SHARDED).queue('groups', { timeout: LASTING_TTL_MS }));
  /** The number of the next job, for each group that has one. */
  const next = new Map();
  const running = new Set();
  const planned = new Error('a planned failure');
  const end = new AbortController();
  const run = async ({ group, value, attempt }) => {
    if (running.has(group) || next.get(group) !== value)
      lab.problems.report('groups', `job ${value} of ${group} ran out of turn; ${next.get(group)} was next`);
    running.add(group);
    await pause(20);
    running.delete(group);
    if (group.endsWith('-0') && value === 1 && attempt === 1) throw planned;
    if (value + 1 < JOBS_OF_GROUP) next.set(group, value + 1);
    else next.delete(group);
  };
  const onError = (error) => error === planned || lab.problems.report('groups', error.stack);
  const addGroup = (queue, group) => {
    next.set(group, 0);
    return Promise.all(Array.from({ length: JOBS_OF_GROUP }, (_, n) => queue.add(n, { group })));
  };
  const produce = async () => {
    const steps = await repeat('groups', 5_000, parts, (step) =>
      Promise.all(Array.from({ length: GROUPS_AT_ONCE }, (_, n) => addGroup(queues[step % 2], `group-${step}-${n}`))),
    );
    await retry(() => assert.deepEqual([...next], []));
    return steps;
  };
  const working = queues.map((queue) => queue.work(run, { concurrency: 2, signal: end.signal, onError }));
  const [steps] = await Promise.all([produce().finally(() => end.abort()), ...working]);
  assert.deepEqual(await queues[0].counts(), { waiting: 0, delayed: 0, active: 0, dead: 0 });
  await Promise.all(clients.map((client) => client.close()));
  return `${steps * GROUPS_AT_ONCE * JOBS_OF_GROUP} jobs in groups`;
}

/** Calls on one key are made without waiting for each other, and take effect in that order. */
async function unawaitedCalls(parts) {
  const client = await parts.newClient();
  const inOrder = async (kv, key) => {
    const text = () => kv.get(key).then((row) => row?.text());
    const calls = [
      kv.set(key, '1'),
      text(),
      kv.increment(key),
      text(),
      kv.set(key, '7'),
      text(),
      kv.delete(key),
      text(),
    ];
    const reads = (await Promise.all(calls)).filter((_, at) => at % 2 === 1);
    assert.deepEqual(reads, ['1', '2', '7', undefined], `the reads of ${key}`);
  };
  const steps = await repeat('unawaited calls', 1_000, parts, (step) =>
    Promise.all([client, client.keyspace(SHARDED)].map((kv) => inOrder(kv, `in-order/${step}`))),
  );
  await client.close();
  return `${2 * steps} series of calls that were not awaited`;
}

/** Each closes with an open watch, and leaves its lease to expire. */
async function closingClients(parts) {
  const { lab, clientOptions } = parts;
  const steps = await repeat('closing clients', 10_000, parts, async (step) => {
    const client = await connect(lab.anyAddress(), clientOptions);
    try {
      const key = `guests/${step}`;
      const watch = client.watch({ key });
      await watch.started();
      const { revision } = await client.set(key, 'here', { lease: await client.lease({ ttl: TTL_MS }) });
      const { value } = await watch[Symbol.asyncIterator]().next();
      assert.equal(value.events[0].kv.modRevision, revision, `the event of ${key}`);
      return undefined;
    } catch (error) {
      if (!isTimeout(error)) throw error;
      return TIMED_OUT;
    } finally {
      await client.close();
    }
  });
  return `${steps} clients closed`;
}

/** The lock, the job and the keys of a killed program must become free. */
async function killedClients(parts) {
  const { lab, clientOptions, newClient } = parts;
  const heir = await newClient();
  const queue = heir.queue('abandoned', { timeout: LASTING_TTL_MS });
  const steps = await repeat('killed clients', 30_000, { ...parts, stallMs: VISIT_MS }, async (step) => {
    const name = `visitor-${step}`;
    await queue.add(step, { id: name });
    const args = [lab.anyAddress(), name, JSON.stringify(clientOptions)];
    const child = fork(new URL('visitor.mjs', import.meta.url), args);
    const exited = once(child, 'exit');
    const [held] = await Promise.race([once(child, 'message'), exited.then((end) => [end])]);
    child.kill('SIGKILL');
    await exited;
    assert.ok(held === name || held === null, `the visitor ended with ${held}, and does not hold its job`);
    await (await heir.lock(name, { ttl: LASTING_TTL_MS, wait: PATIENCE_MS })).release();
    const job = await queue.take({ wait: PATIENCE_MS });
    assert.equal(job?.id, name, 'the job of a killed worker');
    await job.done();
    if (held === null) return TIMED_OUT;
    assert.ok(job.attempt > 1, 'the attempt of a killed worker counts');
    return undefined;
  });
  await heir.close();
  return `${steps} programs killed`;
}

/** Runs one step after the other, on average one each `everyMs`. Resolves with the number of those that count. */
async function repeat(name, everyMs, { lab, faults, stalls, signal, stallMs }, step) {
  const startMs = performance.now();
  let steps = 0;
  for (let n = 0; !signal.aborted; n += 1) {
    const beganMs = performance.now();
    try {
      if ((await step(n)) !== TIMED_OUT) steps += 1;
      else if (faults.anySince(beganMs)) console.log(`  soak, ${name}: step ${n} timed out in a fault`);
      else lab.problems.report(name, `step ${n} timed out or lost its lease outside faults`);
      await stalls.judge(`step ${n} of ${name}`, beganMs, stallMs);
    } catch (error) {
      lab.problems.report(name, `step ${n}: ${error.stack}`);
      await pause(everyMs, signal);
    }
    await pause(startMs + steps * everyMs - performance.now(), signal);
  }
  const planned = Math.floor((performance.now() - startMs) / everyMs);
  if (steps < planned * STEPS_MIN) lab.problems.report(name, `only ${steps} of ${planned} steps were done`);
  return steps;
}
