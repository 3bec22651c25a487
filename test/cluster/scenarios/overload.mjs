/** Three nodes with little CPU, TLS and rights get more calls than they can serve. See ../README.md. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { root } from '../../../scripts/lib/root.mjs';
import { until } from '../../lib/until.mjs';
import { withCpuLimit } from '../dull/cpu-limit.mjs';
import { Burst, lateRate, secondsToRecover } from '../lib/burst.mjs';
import { kvorum } from '../lib/commands.mjs';
import { closeCluster, tokenIn, useTls } from '../lib/rights.mjs';

const CORES = 0.2;
const SECONDS = { warmUp: 10, burst: 20 };
/** Multiples of the capacity. */
const CALM_LOAD = 0.3;
const TOP_MS_MAX = 5_000;
/** A node logs the end of an overload 10 s after its last refusal. The calm load can be over by then. */
const END_LOGGED_MS_MAX = 10_000;
/** The bystander's writes: the pause between them, their limit, and the share that must meet it. */
const WRITES = { everyMs: 200, timeoutMs: 2_000, inTimeMin: 0.7 };

export const overload = scenario({
  ...{ name: 'overload', about: 'three times the puts and gets that the nodes can serve' },
  ...{ load: 3, goodputMin: 0.3, recoverySecondsMax: 10, isApplication: false },
});

/** The client's calls have 10 s, so the backlog lasts longer, and a leader may change. */
export const overloadOfApplication = scenario({
  ...{ name: 'overload-application', about: "twice the calls of an application's mix that the nodes can serve" },
  ...{ load: 2, goodputMin: 0.25, recoverySecondsMax: 20, isApplication: true },
});

function scenario(kind) {
  const { name, about } = kind;
  return {
    name,
    about,
    needs: ['cgroups'],
    limitMs: 240_000,
    run: (lab) => run(kind, lab),
  };
}

async function run(kind, lab) {
  const { flags, ca, caFile } = await useTls(lab);
  await lab.startStatic({ flags });
  const rights = { keyspace: 'other', grants: ['readwrite --all'], flags: ['--ca', caFile] };
  const { token, asRoot } = await closeCluster(lab, rights);
  const operator = tokenIn(await asRoot('token create operator --for root'));
  const tokenFile = join(lab.root, 'token');
  writeFileSync(tokenFile, operator, { mode: 0o600 });
  const asOperator = (...words) =>
    kvorum([...words, '--ca', caFile, '--token-file', tokenFile], { endpoint: lab.anyAddress() });
  lab.http.headers = { Authorization: `Bearer ${operator}` };
  const client = kind.isApplication ? pathToFileURL(join(root, 'lib', 'client.js')).href : undefined;
  const burst = new Burst({ addresses: lab.cluster.nodes.map(({ address }) => address), ca, token, client });
  try {
    await burst.waiting(512, SECONDS.warmUp);
    const bystander = await lab.client(undefined, { tls: { ca }, token });
    let printed;
    const pids = lab.cluster.nodes.map(({ pid }) => pid);
    await withCpuLimit(pids, CORES, async () => {
      printed = await runBurst(kind, lab, burst, bystander, asOperator);
    });
    await lab.requireEqualReplicas();
    return printed;
  } finally {
    burst.close();
  }
}

async function runBurst({ load, goodputMin, recoverySecondsMax, isApplication }, lab, burst, bystander, asOperator) {
  const capacity = await burst.capacity();
  const held = [await bystander.lock('bystander', { ttl: '10s' }), await bystander.lease({ ttl: '10s' })];
  const termsBefore = await termsOf(lab);
  const [during, inTime, warnings, top] = await Promise.all([
    burst.send(load * capacity, SECONDS.burst),
    shareInTime(bystander),
    sleep(SECONDS.burst * 750).then(() => warningsOf(lab)),
    sleep(SECONDS.burst * 600).then(() => busiestCaller(asOperator)),
  ]);
  const recoverySeconds = secondsToRecover(await burst.send(CALM_LOAD * capacity, recoverySecondsMax + 5));
  const goodput = lateRate(during, 'answered') / capacity;
  const require = (isRight, text) => isRight || lab.problems.report('overload', text);
  require(lateRate(during, 'sent') >= 0.9 * load * capacity, 'the load was too slow: this machine is busy');
  require(goodput >= goodputMin, `the goodput was ${percent(goodput)} of the capacity`);
  require(inTime >= WRITES.inTimeMin, `${percent(inTime)} of the bystander's writes were in time`);
  require(recoverySeconds <= recoverySecondsMax, `calls were still slow after ${recoverySeconds} s`);
  require(!held.some(({ signal }) => signal.aborted), 'the bystander has lost its lock or its lease');
  require(isApplication || String(await termsOf(lab)) === String(termsBefore), 'there was an election');
  require(warnings.includes('OVERLOADED'), `no node warned of the overload: ${warnings.join()}`);
  const readLog = () => lab.cluster.ids.flatMap((id) => lab.logLines(id)).join('\n');
  await until(END_LOGGED_MS_MAX, () => readLog().includes('the overload has ended') || undefined);
  const log = readLog();
  require(log.includes('this node is overloaded'), 'no node logged the start of the overload');
  require(log.includes('the overload has ended'), 'no node logged its end');
  require(/busiestCallers.{1,4}shop \(token test\) at 127/.test(log), 'no node logged the busiest caller');
  require(top.user === 'shop' && top.refusedPerS > 0 && top.ms <= TOP_MS_MAX, `top: ${JSON.stringify(top)}`);
  return `${percent(goodput)} of ${capacity} calls a second were served, and ${percent(inTime)} of a bystander's writes; quick again after ${recoverySeconds} s; top took ${top.ms} ms`;
}

async function busiestCaller(asOperator) {
  const startMs = performance.now();
  const { rows, notCounted } = JSON.parse(await asOperator('top', '--by', 'caller', '--json'));
  assert.deepEqual(notCounted, []);
  return { ...rows[0], ms: Math.round(performance.now() - startMs) };
}

async function shareInTime(client) {
  const { everyMs, timeoutMs } = WRITES;
  const writes = [];
  for (const endMs = performance.now() + SECONDS.burst * 1_000; performance.now() < endMs; await sleep(everyMs)) {
    const write = client.set(`bystander/${writes.length}`, '', { timeoutMs });
    writes.push(write.then(Boolean, () => false));
  }
  return (await Promise.all(writes)).filter(Boolean).length / writes.length;
}

async function termsOf(lab) {
  const statuses = [...(await lab.cluster.statuses()).values()];
  assert.ok(statuses.length > 0, 'no node answers');
  return [0, 1].map((at) => Math.max(...statuses.map(({ shards }) => shards[at].term)));
}

async function warningsOf(lab) {
  return [...(await lab.cluster.statuses()).values()].flatMap(({ problems }) => problems.map(({ code }) => code));
}

function percent(share) {
  return `${Math.round(100 * share)} %`;
}
