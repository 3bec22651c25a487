/** The pipeline of docs/patterns.md, as printed, with workers that crash, repeated steps and approvals at any moment. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { runInThisContext } from 'node:vm';
import { transformSync } from 'esbuild';
import * as fc from 'fast-check';
import { startNode } from 'kvorum';
import { connect } from 'kvorum/client';
import { requireSoon } from '../lib/until.mjs';
import { snippetsOf } from './snippets.mjs';

const { code } = snippetsOf('patterns').find(({ heading }) => heading === 'A pipeline');
const compile = (source) =>
  runInThisContext(`(kv) => { ${transformSync(source, { loader: 'ts' }).code} return { record, runSteps, steps }; }`);
const pipelineOf = compile(code);

const PARTS = Array.from({ length: 10 }, (_, index) => `part-${index}`);
const STEPS = ['split', ...PARTS, 'merge', 'publish'];
const needsOf = (step) => ({ split: ['upload'], merge: PARTS, publish: ['merge', 'approval'] })[step] ?? ['split'];

const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
after(() => node.close());
await node.cluster.keyspaces.create('sharded', { shards: 4 });

const soon = (probe, what) => requireSoon(probe, what, { timeoutMs: 60_000, pollMs: 5 });
const isEmpty = async (queue) => Object.values(await queue.counts()).every((count) => count === 0);

/** Ends the jobs that wait, without recording them, and returns their steps. */
async function takeAll(steps) {
  const taken = [];
  while (!(await isEmpty(steps))) {
    const job = await steps.take();
    taken.push(job.value.step);
    await job.done();
  }
  return taken;
}

/** Runs the page's worker until `signal` aborts. `around` wraps each job, and a new client follows each crash. */
async function work({ viewOf, run, around, signal }) {
  while (!signal.aborted) {
    const client = await connect(node.clientAddress);
    const { runSteps, steps } = pipelineOf(viewOf(client));
    let hasCrashed = false;
    const crash = () => {
      hasCrashed = true;
      return client.close({ timeoutMs: 0 });
    };
    const realWork = steps.work.bind(steps);
    steps.work = (handler, options) =>
      realWork((job) => around(job, () => handler(job), crash), { ...options, onError: () => undefined });
    await runSteps(run, signal).catch((error) => assert.ok(hasCrashed, error));
    await client.close();
  }
}

/** The page's queue retries at once, and a crash costs a second. */
const withShortWaits = (kv) => ({
  json: kv.json,
  txn: () => kv.txn(),
  queue: (name) => kv.queue(name, { backoff: () => 0, attempts: 100, timeout: '1s' }),
});

const FAULTS = ['fails before', 'fails after', 'crashes before', 'crashes after', 'runs twice', 'comes again late'];
const plans = fc.record({
  workers: fc.integer({ min: 2, max: 4 }),
  faults: fc.array(fc.record({ step: fc.constantFrom(...STEPS), fault: fc.constantFrom(...FAULTS) }), { maxLength: 8 }),
  // These approvals come before the upload, or race with a step's own event. One more comes when no job is left.
  approvals: fc.array(fc.oneof(fc.constantFrom('first', 'merge'), fc.constantFrom(...STEPS)), { maxLength: 2 }),
});
let runs = 0;

async function play(keyspace, { workers, faults, approvals }) {
  const prefix = `run-${++runs}/`;
  const viewOf = (kv) => withShortWaits(kv.keyspace(keyspace).prefix(prefix));
  const { record, steps } = pipelineOf(viewOf(node));
  const [left, late, early] = [[...faults], [], []];
  /** @type {Promise<void>[]} */
  const calls = [];
  const [happened, ids] = [new Set(), new Map(STEPS.map((step) => [step, new Set()]))];
  const report = (event) => {
    happened.add(event);
    calls.push(record('cat', event));
  };
  const approveAt = (moment) => approvals.filter((at) => at === moment).forEach(() => report('approval'));
  const run = async ({ step }) => {
    if (!needsOf(step).every((need) => happened.has(need))) early.push(step);
    happened.add(step);
    approveAt(step);
  };
  const around = async ({ id, value: { step } }, handle, crash) => {
    ids.get(step).add(id);
    const at = left.findIndex((planned) => planned.step === step);
    const fault = at < 0 ? 'none' : left.splice(at, 1)[0].fault;
    if (!fault.endsWith('before')) await Promise.all(fault === 'runs twice' ? [handle(), handle()] : [handle()]);
    if (fault === 'comes again late') late.push(step);
    if (fault.startsWith('crashes')) await crash();
    if (fault.startsWith('fails')) throw new Error(fault);
  };
  const settle = async () => {
    await soon(() => isEmpty(steps), 'the end of the jobs');
    if (calls.length > 0) await Promise.all(calls.splice(0)).then(settle);
  };
  const stop = new AbortController();
  const working = Promise.all(
    Array.from({ length: workers }, () => work({ viewOf, run, around, signal: stop.signal })),
  );
  try {
    approveAt('first');
    await settle();
    for (const _ of [1, 2]) report('upload');
    await settle();
    assert.equal(happened.has('publish'), happened.has('approval'));
    report('approval');
    await settle();
    late.forEach(report);
    await settle();
  } finally {
    stop.abort();
    await working;
  }
  assert.deepEqual(early, []);
  const added = Object.fromEntries(STEPS.map((step) => [step, ids.get(step).size]));
  assert.deepEqual(added, Object.fromEntries(STEPS.map((step) => [step, 1])));
}

test('each step is added once, and runs only after all that it waits for', { timeout: 180_000 }, async () => {
  // Several videos share the seconds that their crashes cost.
  const videos = fc.array(plans, { minLength: 6, maxLength: 6 });
  const playAll = async (all) =>
    void (await Promise.all(all.map((plan, at) => play(at % 2 ? 'sharded' : 'default', plan))));
  await fc.assert(fc.asyncProperty(videos, playAll), { numRuns: 3, endOnFailure: true });
});

test('an approval adds the last step once at each place among the events, and only for its own video', async () => {
  const { record, steps } = pipelineOf(node.prefix('order/'));
  const order = ['upload', 'split', ...PARTS, 'merge'];
  for (let place = 0; place <= order.length; place++) {
    const added = [];
    for (const event of order.toSpliced(place, 0, 'approval')) {
      for (const _ of [1, 2]) await record(`a/${place}`, event);
      added.push(await takeAll(steps));
    }
    assert.deepEqual([added.flat(), added.at(-1)], [STEPS, ['publish']]);
  }
});

test('a missing video and an unknown event are refused, and write nothing', async () => {
  const kv = node.prefix('wrong/');
  const message = /^record needs a video and one of: .*approval/;
  for (const args of [[undefined, 'upload'], ['', 'upload'], ['cat', 'approve'], ['cat', 'constructor'], ['cat']]) {
    await assert.rejects(pipelineOf(kv).record(...args), { message });
  }
  assert.equal(await kv.count(), 0);
});

test('25 steps can follow one event, also with the options of a queue', async () => {
  const kv = node.keyspace('sharded').prefix('wide/');
  const queue = (name) => kv.queue(name, { attempts: 3, backoff: '1s' });
  const { record, steps } = compile(code.replace('length: 10', 'length: 25'))({ ...withShortWaits(kv), queue });
  await record('cat', 'split');
  assert.equal((await steps.counts()).waiting, 25);
});
