/**
 * Workers over HTTP beside the others, on three nodes, with jobs that do nothing. Each way takes its turn in each round,
 * and a figure is the median of the rounds. The CPU time is that of all nodes, the worker and the programs that it starts.
 * `npm run bench -- workers [--rounds N]`
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeEnvironment, SCRIPT } from '../test/lib/node-process.mjs';
import { PYTHON, pythonEnvironment, pythonProblem } from '../test/lib/python.mjs';
import { medians, readCounts } from './lib/comparison.mjs';
import { cpuMicrosOf, endedChildrenMicrosOf } from './lib/cpu.mjs';
import { checkouts, Nodes } from './lib/nodes.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const CONCURRENCY = 50;
/** Of the jobs of a turn, this share runs first, and is not timed. */
const WARM_UP = 0.25;
const value = { to: 'ann@example.org', text: 'x'.repeat(200) };

const { rounds } = readCounts({ rounds: { usual: 3, least: 1, most: 20 } });
await inScratch(async (folder) => {
  const [kind] = checkouts();
  const nodes = await Nodes.create(kind, folder);
  try {
    await nodes.start(kind.put, { key: Buffer.from('first'), value: Buffer.alloc(0) });
    await using kv = await (await import(kind.client)).connect(nodes.addresses);
    await measure(nodes, kv, waysOf(kind, folder));
  } finally {
    await nodes.kill();
  }
});

function waysOf({ client }, folder) {
  const child = [process.execPath, join(import.meta.dirname, 'lib', 'workers-child.mjs')];
  const inNode = {
    http: { jobs: 8_000, words: [...child, 'http', `${CONCURRENCY}`] },
    work: { jobs: 30_000, words: [...child, client, `${CONCURRENCY}`] },
  };
  if (pythonProblem !== undefined) return inNode;
  const empty = join(folder, 'empty.py');
  writeFileSync(empty, '');
  return {
    ...inNode,
    module: { jobs: 1_500, words: [PYTHON, '-c', 'import kvorum; kvorum.Client().work("module", lambda job: None)'] },
    command: { jobs: 400, words: [process.execPath, SCRIPT, 'queue', 'work', 'command', '--', PYTHON, empty] },
  };
}

async function measure(nodes, kv, ways) {
  const results = [];
  // The first round only warms up the nodes.
  for (let round = 0; round <= rounds; round += 1) {
    const result = {};
    for (const [name, way] of Object.entries(ways)) result[name] = await drain(nodes, kv.queue(name), name, way);
    results.push(result);
  }
  const { http, work, module, command } = medians(results.slice(1));
  figure(`${CONCURRENCY} workers over HTTP`, http.rate, 'jobs/s');
  figure(`one work with a concurrency of ${CONCURRENCY}`, work.rate, 'jobs/s');
  figure('rate over HTTP, against work', http.rate / work.rate, '', { least: 0.15, because: 'the aim is 0.4' });
  figure('CPU per job over HTTP', http.cpu, 'µs');
  figure('  the same with work', work.cpu, 'µs');
  if (module === undefined) return console.log(`       Python is skipped: it ${pythonProblem}`);
  figure('CPU per job with the Python module', module.cpu, 'µs');
  figure('  of that, in Python', module.own, 'µs');
  figure('  the same with queue work -- python3', command.cpu, 'µs');
  figure('CPU with the module, against queue work', module.cpu / command.cpu, '', {
    most: 0.3,
    because: 'the aim is 0.1',
  });
}

/** Fills a queue, and measures from the end of a job that ends the warm-up to the end of the last one. */
async function drain(nodes, queue, name, { jobs, words: [program, ...args] }) {
  const ids = await queue.addMany(new Array(jobs).fill(value));
  const first = Math.round(jobs * WARM_UP);
  // Each worker begins at the leader, which the client for Node.js finds by itself.
  const leader = await nodes.onLeader(0, (_, pid) => nodes.pids.indexOf(pid));
  const variables = { KVORUM_ENDPOINTS: [nodes.addresses[leader], ...nodes.addresses.toSpliced(leader, 1)].join() };
  const env = name === 'module' ? pythonEnvironment(variables) : nodeEnvironment(variables);
  const worker = spawn(program, args, { env, stdio: ['ignore', 'ignore', name === 'command' ? 'ignore' : 'inherit'] });
  const ended = once(worker, 'exit');
  const atEndOf = async (id) => {
    // Polling would add to the CPU time of the nodes. A job that ends without a result is not found.
    const gone = queue.result(id).catch((error) => assert.equal(error.code, 'JOB_NOT_FOUND'));
    await Promise.race([gone, ended]);
    assert.equal(worker.exitCode, null, `the worker "${name}" has ended`);
    const own = cpuMicrosOf(worker.pid) + endedChildrenMicrosOf(worker.pid);
    return { ms: performance.now(), own, cpu: own + cpuMicrosOf(...nodes.pids) };
  };
  try {
    const [before, after] = [await atEndOf(ids[first - 1]), await atEndOf(ids.at(-1))];
    worker.kill('SIGTERM');
    assert.deepEqual(await ended, [0, null]);
    const { waiting, delayed, active, dead } = await queue.counts();
    assert.equal(waiting + delayed + active + dead, 0, 'all jobs are done');
    const perJob = (field) => (after[field] - before[field]) / (jobs - first);
    return { cpu: perJob('cpu'), own: perJob('own'), rate: 1_000 / perJob('ms') };
  } finally {
    worker.kill('SIGKILL');
  }
}
