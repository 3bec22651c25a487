/** Three nodes under a light, steady load of everything that comes and goes: nothing may keep growing. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { until } from '../../crash/lib/cluster.mjs';
import { growthOf } from '../soak/growth.mjs';
import { PATIENCE_MS, PATIENT } from '../soak/timeouts.mjs';
import { heldBy, RESOURCES, usageOf } from '../soak/usage.mjs';
import { kindsOfWork } from '../soak/work.mjs';

const SAMPLES = 30;
/** With the defaults, history, log and caches would still be filling at the end. These are full after six minutes. */
const HISTORY = '10s';
const FLAGS = [
  ...['--wal-segment-bytes', '256KiB', '--log-retain-bytes', '2MiB', '--log-retain-bytes-node', '4MiB'],
  ...['--log-window-bytes', '1MiB', '--ring-bytes', '4MiB'],
];

export const soak = {
  name: 'soak',
  about: 'keys with a ttl, watches, locks, a queue, and clients that close or are killed',
  needs: ['linux'],
  isLong: true,
  limitMs: ({ minutes }) => (minutes + 10) * 60_000,
  async run(lab, _versions, { minutes }) {
    await lab.startManaged({ flags: FLAGS, script: fileURLToPath(new URL('../soak/node.mjs', import.meta.url)) });
    await lab.change(`/cluster/settings?history=${HISTORY}`, { patienceMs: PATIENCE_MS });
    const newClient = () => lab.client(undefined, PATIENT);
    const client = await newClient();
    const end = new AbortController();
    const [samples, ...done] = await Promise.all([
      sample(lab, client, minutes, end),
      ...kindsOfWork.map((work) => work({ lab, newClient, signal: end.signal })),
    ]).finally(() => end.abort());
    const lines = Object.keys(RESOURCES).map((resource) => judge(lab, resource, samples));
    await requireNothingLeft(lab, client);
    await lab.requireEqualReplicas();
    return [`${done.join(', ')}; each node's median in the second and last third:`, ...lines].join('\n');
  },
};

/** Resolves with the usage of all nodes at even times, and then ends the work. */
async function sample(lab, client, minutes, end) {
  const startMs = performance.now();
  const samples = [];
  for (let n = 1; n <= SAMPLES; n += 1) {
    const dueMs = startMs + (n * minutes * 60_000) / SAMPLES;
    await sleep(Math.max(0, dueMs - performance.now()), undefined, { signal: end.signal });
    const usages = [];
    for (const node of lab.cluster.nodes) usages.push(await usageOf(lab, node, client));
    samples.push(usages);
    const most = Object.keys(RESOURCES).map((key) => `${key} ${round(Math.max(...usages.map((each) => each[key])))}`);
    console.log(`  soak ${n}/${SAMPLES}, the most on a node: ${most.join(', ')}`);
  }
  end.abort();
  return samples;
}

/** Reports each node on which the resource grows. Returns a line with the figures. */
function judge(lab, resource, samples) {
  const { name, growthMax } = RESOURCES[resource];
  const figures = lab.cluster.ids.map((id, at) => {
    const series = samples.map((usages) => usages[at][resource]);
    const { before, after, growth } = growthOf(series);
    const text = `${name} on node ${id}: ${round(growth)} more, allowed are ${growthMax}: ${series.map(round).join(' ')}`;
    if (growth > growthMax) lab.problems.report('grows', text);
    return `${round(before)} to ${round(after)}`;
  });
  return `  ${name}: ${figures.join(', ')}`;
}

/** All clients have gone, except `client` with at most one connection to each node. */
async function requireNothingLeft(lab, client) {
  const nothing = { keys: 0, leases: 0, calls: 0, connections: 0 };
  for (const node of lab.cluster.nodes) {
    let left;
    await until(PATIENCE_MS, async () => {
      const held = await heldBy(node, client);
      left = { ...held, connections: Math.max(0, held.connections - 1) };
      return isDeepStrictEqual(left, nothing) || undefined;
    });
    const keys = (await client.list({ keysOnly: true, limit: 5 }).toArray()).map((row) => row.keyText());
    assert.deepEqual(left, nothing, `left on node ${node.id}: ${JSON.stringify(left)} ${keys.join(' ')}`);
  }
}

function round(number) {
  return Math.round(number * 10) / 10;
}
