/**
 * Three nodes of kvorum beside three of etcd, if Go can build that. Each gets the same calls at its leader, through its
 * own gRPC API: one call for each key, with keys of 16 bytes in random order and values of 256. Each round has a new
 * cluster of each, one after the other, and each figure is the median of the rounds.
 * `npm run bench -- etcd [--rounds N] [--keys N]`
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { bytesOnDisk } from '../test/cluster/lib/scratch.mjs';
import { prepareEtcd } from '../test/oracles/etcd/server.mjs';
import { measureCalls, shuffledKeys } from './lib/calls.mjs';
import { loadTable, medians, quotient, readCounts, table } from './lib/comparison.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';
import { etcd, kvorum, ThreeNodes } from './lib/three-nodes.mjs';

const USUAL_KEYS = 200_000;
const MANY_KEYS = 2_000_000;
const CONNECTIONS_MAX = 20;
/** Lets a new cluster finish its start. */
const SETTLE_MS = 2_000;
const MEGABYTE = 1e6;
const options = readCounts({
  rounds: { usual: 3, least: 1, most: 99 },
  keys: { usual: USUAL_KEYS, least: 1_000, most: 5_000_000 },
});
/** With fewer keys, the loads are shorter, too. */
const calls = (usual) => Math.ceil(usual * Math.min(1, options.keys / USUAL_KEYS));

/** Counts instead of times, so that both servers end with the same data and history. */
const LOADS = {
  'new keys, 1,000 in flight': { verb: 'put', inFlight: 1_000, count: options.keys },
  'puts, 1,000 in flight': { verb: 'put', inFlight: 1_000, count: calls(100_000) },
  'puts, 16 in flight': { verb: 'put', inFlight: 16, count: calls(20_000) },
  'puts, 1 in flight': { verb: 'put', inFlight: 1, count: calls(3_000), warmUp: calls(2_000) },
  'gets, 1,000 in flight': { verb: 'get', inFlight: 1_000, count: calls(150_000), warmUp: calls(30_000) },
  'gets, 1 in flight': { verb: 'get', inFlight: 1, count: calls(5_000) },
};
const [MEMORY, RESTART] = ['memory of a node after the loads, MB', '`kill -9` of all nodes to the first read, s'];

const keys = shuffledKeys(options.keys);
const keyOf = (n) => Buffer.from(keys[n % keys.length]);
const value = randomBytes(256);

const { program, problem } = await prepareEtcd();
if (problem === undefined) await compare([kvorum, etcd(program)]);
else console.log(`       skipped: ${problem}`);

async function compare(kinds) {
  const rounds = kinds.map(() => []);
  for (let round = 1; round <= options.rounds; round += 1) {
    for (const [at, kind] of kinds.entries()) {
      const result = await inScratch((folder) => measure(kind, folder));
      rounds[at].push(result);
      const rates = Object.values(result.loads).map(({ rate }) => Math.round(rate));
      console.log(`       round ${round}, ${kind.name}: ${rates.join(', ')} calls per second`);
    }
  }
  const [ours, theirs] = rounds.map(medians);
  const title = kinds.map(({ name }) => name).join(' / ');
  const rows = Object.keys(ours.costs).map((name) => [name, quotient(ours.costs[name], theirs.costs[name])]);
  console.log(`\n${title}, ${keys.length.toLocaleString('en-US')} keys, medians of ${options.rounds} rounds:\n`);
  console.log(`${loadTable(ours.loads, theirs.loads)}\n\n${table(['what', title], rows)}\n`);
  judge(ours, theirs);
}

/** Ratios within one run show when a change has made kvorum slower. Two sizes have targets. */
function judge(ours, theirs) {
  const load = (name, field, target) =>
    figure(`${name}: ${field} / etcd's`, ours.loads[name][field] / theirs.loads[name][field], '×', target);
  const cost = (name, target) => figure(`${name} / etcd's`, ours.costs[name] / theirs.costs[name], '×', target);
  if (options.keys === MANY_KEYS) cost(RESTART, { most: 0.2 });
  if (options.keys !== USUAL_KEYS) return;
  load('new keys, 1,000 in flight', 'rate', { least: 4 });
  load('puts, 1,000 in flight', 'rate', { least: 4.5 });
  load('puts, 16 in flight', 'rate', { least: 3 });
  load('puts, 1 in flight', 'p50', { most: 0.6 });
  load('gets, 1,000 in flight', 'rate', { least: 5 });
  cost(MEMORY, { most: 1.2 });
  cost(RESTART, { most: 0.5 });
  for (const name of ['puts, 1,000 in flight', 'gets, 1,000 in flight'])
    figure(`${name} to kvorum: the load generator`, ours.loads[name].ownCpu, 'µs CPU');
}

async function measure(kind, folder) {
  const cluster = await ThreeNodes.create(kind, folder);
  const perNode = (bytes) => bytes / cluster.servers.length / MEGABYTE;
  const memory = () => perNode(cluster.servers.reduce((sum, server) => sum + server.residentBytes, 0));
  try {
    await cluster.start(kind.put, { key: keyOf(0), value });
    await sleep(SETTLE_MS);
    const costs = { 'memory of an empty node, MB': memory() };
    const loads = {};
    for (const [name, load] of Object.entries(LOADS)) loads[name] = await measureLoad(kind, cluster, load);
    costs[MEMORY] = memory();
    await cluster.kill();
    costs['disk of a node after the loads, MB'] = perNode(bytesOnDisk(folder));
    const startMs = performance.now();
    requireValue(await cluster.start(kind.get, { key: keyOf(keys.length - 1) }));
    costs[RESTART] = (performance.now() - startMs) / 1_000;
    return { loads, costs };
  } finally {
    await cluster.kill();
  }
}

function measureLoad(kind, cluster, { verb, inFlight, count, warmUp }) {
  return cluster.onLeader(Math.min(inFlight, CONNECTIONS_MAX), async (clients) => {
    const { put, get } = kind;
    const call = {
      put: (n) => clients[n % clients.length].unary(put, { key: keyOf(n), value }),
      get: (n) => clients[n % clients.length].unary(get, { key: keyOf(n) }).then(requireValue),
    }[verb];
    const load = { call, inFlight, pids: cluster.servers.map(({ pid }) => pid) };
    if (warmUp !== undefined) await measureCalls({ ...load, count: warmUp });
    return measureCalls({ ...load, count });
  });
}

function requireValue(answer) {
  if (answer.length < value.length) throw new Error('a get has not found its key');
}
