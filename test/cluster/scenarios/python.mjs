/**
 * Programs with the Python module and with the client for Node.js share a queue, a lock and a rate limit, in a sharded
 * keyspace with TLS and the narrowest rights, while they and the leader are killed.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { PYTHON, pythonEnvironment } from '../../lib/python.mjs';
import { killLeader } from '../lib/queue-kills.mjs';
import { eventsOf, nowMs } from '../lib/queue-workers.mjs';
import { closeCluster, useTls } from '../lib/rights.mjs';

const IN_PYTHON = new URL('../lib/python-program.py', import.meta.url);
const IN_NODE = new URL('../lib/python-partner.mjs', import.meta.url);
const JOBS = 1_200;
const GROUPS = 40;
/** Those with an even number are in Python. */
const PROGRAMS = 4;
/** Each kills a worker. Every second one also kills the leader. */
const ROUNDS = 6;
const COUNT = 1_000;
const COUNTER = '{counter}/value';
const LIMIT = 100;
/** Of each program. */
const CALLS = 75;
const CANCEL_MS_MAX = 5_000;
const GRANTS = ['queues/', 'locks/{counter}/', 'lock-order/{counter}/', COUNTER, 'limits/', 'limit-periods/'];

const numbers = (length) => Array.from({ length }, (_, at) => at);
const named = (events, name) => events.filter(({ event }) => event === name);

export const python = {
  name: 'python',
  about: 'Python and Node.js share groups of jobs, a lock and a rate limit, while they and leaders are killed',
  needs: ['linux', 'python'],
  limitMs: ({ jobs }) => 360_000 + 40 * (jobs || JOBS),
  async run(lab, _versions, { jobs }) {
    const { ca, caFile, flags } = await useTls(lab);
    const places = await lab.startManaged({ flags });
    const { token, asRoot } = await closeCluster(lab, {
      // With one shard, each kill of its leader hits the queue, the lock and the limit.
      keyspace: 'work --shards 1',
      grants: GRANTS.map((prefix) => `readwrite --keyspace work --prefix ${prefix}`),
      flags: ['--ca', caFile],
    });
    const kv = (await lab.client(undefined, { token, tls: { ca }, timeoutMs: 60_000 })).keyspace('work');
    const programs = new Programs(lab, {
      KVORUM_ENDPOINTS: places.map(({ host, ports }) => `${host}:${ports.client}`).join(),
      KVORUM_AUTH_TOKEN: token,
      KVORUM_CA: caFile,
      KVORUM_KEYSPACE: 'work',
    });
    try {
      return [
        await shareQueue(lab, programs, kv.queue('jobs'), jobs || JOBS),
        await countUnderLock(lab, programs, kv),
        await shareLimit(lab, programs, false),
        await shareLimit(lab, programs, true),
        await cancelAndDeny(programs, kv.queue('endless'), asRoot),
      ].join('; ');
    } finally {
      programs.killAll();
    }
  },
};

class Programs {
  #lab;
  #env;
  #all = [];

  constructor(lab, variables) {
    this.#lab = lab;
    this.#env = pythonEnvironment(variables);
  }

  start(at, task) {
    const isPython = at % 2 === 0;
    const path = join(this.#lab.root, `program-${this.#all.length}.jsonl`);
    writeFileSync(path, '');
    const [command, file] = isPython ? [PYTHON, IN_PYTHON] : [process.execPath, IN_NODE];
    const log = openSync(`${path}.log`, 'a');
    const args = [fileURLToPath(file), JSON.stringify({ ...task, path })];
    const child = spawn(command, args, { env: this.#env, stdio: ['pipe', log, log] });
    closeSync(log);
    this.#all.push({ child, path, task, isPython, ended: once(child, 'exit') });
    return this.#all.at(-1);
  }

  /** The events of all programs that were started with this task, in the order of their times. */
  events(task) {
    return this.#all
      .filter((program) => program.task === task)
      .flatMap((program) => eventsOf([program]).map((event) => ({ ...event, isPython: program.isPython })))
      .sort((a, b) => a.ms - b.ms);
  }

  /** Fails at once if a program has failed. */
  async until(isSo) {
    while (!(await isSo())) {
      await this.requireEnd(this.#all.filter(({ child }) => child.exitCode > 0));
      await sleep(50, undefined, { signal: this.#lab.signal });
    }
  }

  async requireEnd(programs) {
    for (const { ended, path } of programs)
      assert.deepEqual(await ended, [0, null], readFileSync(`${path}.log`, 'utf8'));
  }

  /** Kills one of `running`, and starts another in its place. */
  replace(running, at) {
    running[at].child.kill('SIGKILL');
    running[at] = this.start(at, running[at].task);
  }

  killAll() {
    for (const { child } of this.#all) child.kill('SIGKILL');
  }
}

async function shareQueue(lab, programs, queue, jobs) {
  const task = { role: 'work', queue: 'jobs' };
  const lines = Map.groupBy(numbers(jobs), () => `g${lab.chance.below(GROUPS)}`);
  for (const [group, values] of lines) await queue.addMany(values, { group });
  const workers = numbers(PROGRAMS).map((at) => programs.start(at, task));
  for (const round of numbers(ROUNDS)) {
    await programs.until(() => named(programs.events(task), 'succeeded').length >= (jobs * (round + 1)) / (ROUNDS + 1));
    programs.replace(workers, round % PROGRAMS);
    if (round % 2 === 1) await killLeader(lab);
  }
  await programs.until(async () => {
    const { waiting, delayed, active } = await queue.counts();
    return waiting + delayed + active === 0;
  });
  assert.deepEqual(await queue.deadLetters(), []);
  for (const { child } of workers) child.kill('SIGTERM');
  await programs.requireEnd(workers);

  const events = programs.events(task);
  const eventsByGroup = Map.groupBy(events, ({ group }) => group);
  for (const [group, line] of lines) requireOrder(group, line, eventsByGroup.get(group) ?? []);
  const done = named(events, 'succeeded');
  return `${jobs} jobs in order, ${byLanguage(done)}, with ${ROUNDS} workers and ${ROUNDS / 2} leaders killed`;
}

/** A job begins only after the one before it has succeeded, and no earlier one is held after that. */
function requireOrder(group, line, events) {
  let [at, hasSucceeded] = [0, false];
  for (const { event, value } of events) {
    if (event === 'began' && hasSucceeded && value === line[at + 1]) [at, hasSucceeded] = [at + 1, false];
    assert.equal(value, line[at], `in ${group}, job ${value} ${event} in the turn of job ${line[at]}`);
    hasSucceeded ||= event === 'succeeded';
  }
  assert.deepEqual([at, hasSucceeded], [line.length - 1, true], `a job of ${group} is lost`);
}

/** Each program reads the counter and writes the next number, so without the lock, two would write the same one. */
async function countUnderLock(lab, programs, kv) {
  const task = { role: 'count', key: COUNTER, end: COUNT };
  await kv.set(COUNTER, '0');
  const counters = numbers(PROGRAMS).map((at) => programs.start(at, task));
  const reaches = (value) => programs.until(async () => (await kv.get(COUNTER)).json() >= value);
  for (const at of [0, 1]) {
    await reaches(COUNT * (0.2 + 0.4 * at));
    programs.replace(counters, at);
    await reaches(COUNT * (0.4 + 0.4 * at));
    await killLeader(lab);
  }
  await programs.requireEnd(counters);
  const row = await kv.get(COUNTER);
  assert.deepEqual([row.json(), row.version], [COUNT, COUNT + 1], 'each write has raised the counter by one');
  const counted = named(programs.events(task), 'counted');
  assert.equal(new Set(counted.map(({ value }) => value)).size, counted.length, 'a number was counted twice');
  return `counted to ${COUNT}, ${byLanguage(counted)}, with 2 programs and 2 leaders killed`;
}

async function shareLimit(lab, programs, kills) {
  const task = { role: 'limit', name: `calls-${kills}`, limit: LIMIT, calls: CALLS };
  const callers = numbers(PROGRAMS).map((at) => programs.start(at, task));
  const seen = (name) => named(programs.events(task), name);
  await programs.until(() => seen('ready').length === PROGRAMS);
  for (const { child } of callers) child.stdin.end('\n');
  if (kills) {
    await programs.until(() => seen('passed').length >= LIMIT / 10);
    await killLeader(lab);
  }
  await programs.requireEnd(callers);
  const passed = seen('passed');
  assert.equal(passed.length + seen('refused').length, PROGRAMS * CALLS);
  assert.ok(
    kills ? passed.length <= LIMIT : passed.length === LIMIT,
    `${passed.length} calls passed a limit of ${LIMIT}`,
  );
  return `${passed.length} of ${PROGRAMS * CALLS} calls passed ${kills ? 'with' : 'without'} a kill, ${byLanguage(passed)}`;
}

async function cancelAndDeny(programs, queue, asRoot) {
  const task = { role: 'work', queue: 'endless' };
  const worker = programs.start(0, task);
  const [endless] = await queue.addMany(['endless', 1], { group: 'g' });
  await programs.until(async () => (await queue.get(endless)).progress === 'running');
  assert.ok(await queue.remove(endless, { force: true }));
  const cancelledMs = nowMs();
  await programs.until(
    async () => (await queue.counts()).active === 0 && named(programs.events(task), 'succeeded').length > 0,
  );
  const events = programs.events(task);
  assert.deepEqual(
    events.map(({ event, value }) => `${value} ${event}`),
    ['endless began', 'endless told', '1 began', '1 held', '1 succeeded'],
  );
  const toldMs = Math.round(events[1].ms - cancelledMs);
  assert.ok(toldMs <= CANCEL_MS_MAX, `the job was told of its cancel after ${toldMs} ms`);

  await asRoot('token revoke test');
  assert.deepEqual(await worker.ended, [1, null]);
  assert.match(readFileSync(`${worker.path}.log`, 'utf8'), /kvorum\.Error: UNAUTHENTICATED: .*\n$/);
  return `a cancel stopped a Python job after ${toldMs} ms`;
}

function byLanguage(events) {
  const inPython = events.filter(({ isPython }) => isPython).length;
  const text = `${inPython} by Python and ${events.length - inPython} by Node.js`;
  assert.ok(inPython > 0 && inPython < events.length, text);
  return text;
}
