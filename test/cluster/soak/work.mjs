/**
 * The kinds of work in a soak. Each gets `{ lab, newClient, signal }`, works at a fixed rate until the signal aborts,
 * checks every result, and resolves with what it has done, in words. All names are new, so that whatever is kept by name
 * grows.
 */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { until } from '../../crash/lib/cluster.mjs';
import { isTimeout, PATIENCE_MS, PATIENT } from './timeouts.mjs';

const TTL_MS = 5_000;
const KEYS_AT_ONCE = 84;
const JOBS_AT_ONCE = 6;
const VALUE = 'v'.repeat(256);
/** The share of the planned steps that must have happened: a stalled load would not grow either. */
const STEPS_MIN = 0.8;
/** The result of a step that does not count. */
const TIMED_OUT = 'timed out';

export const kindsOfWork = [expiringKeys, firstPages, lockTurns, jobs, closingClients, killedClients];

/** A watch must see each key come once, and expire once, but not early. */
async function expiringKeys({ newClient, signal }) {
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
    }
  };
  const put = (key) => {
    open.set(key, { next: 'put', dueMs: performance.now() + TTL_MS });
    return client.set(key, VALUE, { ttl: TTL_MS });
  };
  const write = async () => {
    const steps = await repeat('keys', 1_000, signal, (step) =>
      Promise.all(Array.from({ length: KEYS_AT_ONCE }, (_, n) => put(`ttl/${step}/${n}`))),
    );
    await eventually('all keys expire', () => open.size === 0);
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
async function firstPages({ newClient, signal }) {
  const client = await newClient();
  const steps = await repeat('lists', 5_000, signal, () => client.list({ prefix: 'ttl/', limit: 1 }).toArray());
  await client.close();
  return `${steps} lists`;
}

/** Two clients read and write a counter under a lock: with two holders, it would miss a turn. */
async function lockTurns({ newClient, signal }) {
  const clients = [await newClient(), await newClient()];
  const turn = async (client, name) => {
    const lock = await client.lock(name, { ttl: PATIENCE_MS });
    const turns = (await client.json.get('turns'))?.value ?? 0;
    const txn = lock.guard(client.txn());
    await txn.json.set('turns', turns + 1).commit();
    await lock.release();
  };
  const steps = await repeat('locks', 3_000, signal, (step) =>
    Promise.all(clients.map((client) => turn(client, `turn-${step}`))),
  );
  assert.equal((await clients[0].json.get('turns')).value, steps * clients.length, 'the turns under locks');
  await clients[0].delete('turns');
  await Promise.all(clients.map((client) => client.close()));
  return `${steps * clients.length} lock turns`;
}

/** Some jobs are delayed and some fail once. Each must succeed once. */
async function jobs({ lab, newClient, signal }) {
  const [producer, worker] = [await newClient(), await newClient()];
  const open = new Set();
  const run = ({ value, attempt }) => {
    if (value % 10 === 0 && attempt === 1) throw new Error('a planned failure');
    if (!open.delete(value)) lab.problems.report('queue', `job ${value} ran again`);
  };
  const end = new AbortController();
  const queue = producer.queue('jobs');
  const add = (n) => {
    open.add(n);
    return queue.add(n, n % 10 === 5 ? { delay: '2s' } : {});
  };
  const produce = async () => {
    const steps = await repeat('jobs', 3_000, signal, (step) =>
      Promise.all(Array.from({ length: JOBS_AT_ONCE }, (_, n) => add(step * JOBS_AT_ONCE + n))),
    );
    await eventually('all jobs are done', () => open.size === 0);
    end.abort();
    return steps;
  };
  const working = worker
    .queue('jobs', { timeout: PATIENCE_MS })
    .work(run, { concurrency: JOBS_AT_ONCE, signal: end.signal, onError: () => undefined });
  const [steps] = await Promise.all([produce(), working]);
  assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, dead: 0 });
  await Promise.all([producer.close(), worker.close()]);
  return `${steps * JOBS_AT_ONCE} jobs`;
}

/** Each closes with an open watch, and leaves its lease to expire. */
async function closingClients({ lab, signal }) {
  const steps = await repeat('closing clients', 2_000, signal, async (step) => {
    const client = await connect(lab.anyAddress(), PATIENT);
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
async function killedClients({ lab, newClient, signal }) {
  const heir = await newClient();
  const queue = heir.queue('abandoned', { timeout: PATIENCE_MS });
  const steps = await repeat('killed clients', 10_000, signal, async (step) => {
    const name = `visitor-${step}`;
    await queue.add(step, { id: name });
    const child = fork(new URL('visitor.mjs', import.meta.url), [lab.anyAddress(), name]);
    const exited = once(child, 'exit');
    const [held] = await Promise.race([once(child, 'message'), exited.then((end) => [end])]);
    child.kill('SIGKILL');
    await exited;
    assert.ok(held === name || held === null, `the visitor ended with ${held}, and does not hold its job`);
    await (await heir.lock(name, { ttl: PATIENCE_MS, wait: PATIENCE_MS })).release();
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
async function repeat(name, everyMs, signal, step) {
  const startMs = performance.now();
  let steps = 0;
  for (let n = 0; !signal.aborted; n += 1) {
    if ((await step(n)) === TIMED_OUT) console.log(`  soak, ${name}: step ${n} timed out`);
    else steps += 1;
    await sleep(Math.max(0, startMs + steps * everyMs - performance.now()));
  }
  const planned = Math.floor((performance.now() - startMs) / everyMs);
  assert.ok(steps >= planned * STEPS_MIN, `${name}: only ${steps} of ${planned} steps were done`);
  return steps;
}

async function eventually(what, isSo) {
  assert.ok(await until(PATIENCE_MS, () => isSo() || undefined), `${what} within ${PATIENCE_MS} ms`);
}
