/**
 * Three nodes of kvorum beside three of etcd, if Go can build that. Each gets the same calls at its leader, through its
 * own gRPC API: one call for each key, with keys of 16 bytes in random order and values of 256. Each round has a new
 * cluster of each, one after the other, and each figure is the median of the rounds.
 * Pages are read through etcd's API in both, as Kubernetes lists: 500 keys, and the count of all from there on.
 * `npm run bench -- etcd [--rounds N] [--keys N] [--against FOLDER]`; the last adds the kvorum of another checkout.
 * Two checkouts take turns within each load, because a machine's speed varies more than theirs differs.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { kvMethods } from '../packages/protocol/dist/etcd/kv.js';
import { bytesOnDisk } from '../test/cluster/lib/scratch.mjs';
import { prepareEtcd } from '../test/oracles/etcd/server.mjs';
import { measureCalls, shuffledKeys } from './lib/calls.mjs';
import { AGAINST, loadTable, medians, quotient, readCounts, table } from './lib/comparison.mjs';
import { cpuMicrosOf, mainThreadMicrosOf } from './lib/cpu.mjs';
import { checkouts, etcd, Nodes } from './lib/nodes.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const USUAL_KEYS = 200_000;
const MANY_KEYS = 2_000_000;
const CONNECTIONS_MAX = 20;
/** Lets a new cluster finish its start. */
const SETTLE_MS = 2_000;
const SLICES = 20;
const PAGE_KEYS = 500;
const MEGABYTE = 1e6;
const options = readCounts(
  {
    rounds: { usual: 3, least: 1, most: 99 },
    keys: { usual: USUAL_KEYS, least: 1_000, most: 5_000_000 },
  },
  { against: AGAINST },
);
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
const PAGES = { verb: 'page', inFlight: 1, count: calls(60), warmUp: calls(20) };
const [MEMORY, RESTART] = ['memory of a node after the loads, MB', '`kill -9` of all nodes to the first read, s'];

const keys = shuffledKeys(options.keys);
const keyOf = (n) => Buffer.from(keys[n % keys.length]);
const value = randomBytes(256);

let lastTurn = Promise.resolve();

const { program, problem } = await prepareEtcd();
if (problem === undefined) await compare([...checkouts(options.against), etcd(program)]);
else console.log(`       skipped: ${problem}`);

async function compare(kinds) {
  const rounds = kinds.map(() => []);
  for (let round = 1; round <= options.rounds; round += 1) {
    const done = [...(await measureTogether(kinds.slice(0, -1))), ...(await measureTogether(kinds.slice(-1)))];
    for (const [at, result] of done.entries()) {
      rounds[at].push(result);
      const rates = Object.values(result.loads).map(({ rate }) => Math.round(rate));
      console.log(`       round ${round}, ${kinds[at].name}: ${rates.join(', ')} calls per second`);
    }
  }
  const results = rounds.map((all, at) => ({ ...medians(all), name: kinds[at].name }));
  const [ours, ...others] = results;
  for (const theirs of others) printPair(ours, theirs);
  printLeaders(results);
  judge(ours, others.at(-1));
}

function printPair(ours, theirs) {
  const title = `${ours.name} / ${theirs.name}`;
  const rows = Object.keys(ours.costs).map((name) => [name, quotient(ours.costs[name], theirs.costs[name])]);
  console.log(`\n${title}, ${keys.length.toLocaleString('en-US')} keys, medians of ${options.rounds} rounds:\n`);
  console.log(`${loadTable(ours.loads, theirs.loads)}\n\n${table(['what', title], rows)}\n`);
}

/** With enough cores, the leader's main thread limits kvorum. etcd, which comes last, spreads its work over threads. */
function printLeaders(results) {
  const columns = [
    ...results.slice(0, -1).map(({ name, loads }) => [`${name}, main thread`, loads, 'leaderMain']),
    ...results.map(({ name, loads }) => [`${name}, all threads`, loads, 'leaderAll']),
  ];
  const rowOf = (load) => [load, ...columns.map(([, loads, field]) => loads[load][field].toFixed(1))];
  const headings = ['CPU of the leader per call, µs', ...columns.map(([heading]) => heading)];
  console.log(`${table(headings, Object.keys(results[0].loads).map(rowOf))}\n`);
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

async function measureTogether(kinds) {
  const all = kinds.map((kind) => inScratch((folder) => measure(kind, folder, kinds.length > 1 ? SLICES : 1)));
  await Promise.allSettled(all);
  return Promise.all(all);
}

function inTurn(work) {
  lastTurn = lastTurn.then(work);
  return lastTurn;
}

async function measure(kind, folder, slices) {
  const cluster = await Nodes.create(kind, folder);
  const perNode = (bytes) => bytes / cluster.servers.length / MEGABYTE;
  const memory = () => perNode(cluster.servers.reduce((sum, server) => sum + server.residentBytes, 0));
  try {
    await inTurn(() => cluster.start(kind.put, { key: keyOf(0), value }).then(() => sleep(SETTLE_MS)));
    const costs = { 'memory of an empty node, MB': memory() };
    const loads = {};
    for (const [name, load] of Object.entries(LOADS)) loads[name] = await measureLoad(kind, cluster, load, slices);
    costs[MEMORY] = memory();
    loads['pages of 500 with count, no writes'] = await measureLoad(kind, cluster, PAGES, slices);
    await cluster.kill();
    costs['disk of a node after the loads, MB'] = perNode(bytesOnDisk(folder));
    await inTurn(async () => {
      const startMs = performance.now();
      requireValue(await cluster.start(kind.get, { key: keyOf(keys.length - 1) }));
      costs[RESTART] = (performance.now() - startMs) / 1_000;
      await cluster.kill();
    });
    return { loads, costs };
  } finally {
    await cluster.kill();
  }
}

function measureLoad(kind, cluster, { verb, inFlight, count, warmUp }, slices) {
  return cluster.onLeader(Math.min(inFlight, CONNECTIONS_MAX), async (clients, leader) => {
    const { put, get } = kind;
    const call = {
      put: (n) => clients[n % clients.length].unary(put, { key: keyOf(n), value }),
      get: (n) => clients[n % clients.length].unary(get, { key: keyOf(n) }).then(requireValue),
      page: (n) => readPage(clients[0], keyOf(n)),
    }[verb];
    const load = { call, inFlight, pids: cluster.pids };
    if (warmUp !== undefined) await inTurn(() => measureCalls({ ...load, count: warmUp }));
    const [main, all] = [mainThreadMicrosOf(leader), cpuMicrosOf(leader)];
    return {
      ...(await measureInTurns(load, count, slices)),
      leaderMain: (mainThreadMicrosOf(leader) - main) / count,
      leaderAll: (cpuMicrosOf(leader) - all) / count,
    };
  });
}

/** The CPU time includes what the servers do between their turns. */
async function measureInTurns(load, count, slices) {
  const before = cpuMicrosOf(...load.pids);
  let [made, seconds, last] = [0, 0, undefined];
  const slice = { ...load, latencies: [], call: () => load.call(made++) };
  for (let left = slices; left > 0; left -= 1) {
    const share = Math.ceil((count - made) / left);
    last = await inTurn(() => measureCalls({ ...slice, count: share }));
    if (share > 0) seconds += share / last.rate;
  }
  return { ...last, rate: count / seconds, cpu: (cpuMicrosOf(...load.pids) - before) / count };
}

/** From a random key, so it counts half of all on average, like the pages of a whole list. */
async function readPage(client, key) {
  const { kvs, count } = await client.unary(kvMethods.range, { key, rangeEnd: Buffer.from('key0'), limit: PAGE_KEYS });
  const left = keys.length - Number(key.toString().slice('key/'.length));
  if (count !== left || kvs.length !== Math.min(left, PAGE_KEYS))
    throw new Error(`a page has ${kvs.length} keys and counts ${count}, but ${left} are left`);
}

function requireValue(answer) {
  if (answer.length < value.length) throw new Error('a get has not found its key');
}
