/**
 * What keyspaces cost: memory and CPU of replicas that are empty and idle, the CPU of a forwarded write, and the latency
 * of writes while a replica moves. `node bench/keyspaces.mjs [section…]`; sections: idle, forward, move. Build first.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeSetRequest } from '../packages/protocol/dist/kvorum/v1/write.js';
import { framed, h2load, h2loadProblem, succeeded } from './lib/h2load.mjs';
import { closedLoop, coresDuring, cpuInTurns, keyOf, request, settled, VALUE, withCluster } from './lib/keyspaces.mjs';
import { ask } from './lib/node-processes.mjs';
import { latencySummary, openLoop } from './lib/open-loop.mjs';
import { figure } from './lib/report.mjs';

const REPLICAS = 128;
/** Leaders send fewer heartbeats after 10 s without a write. */
const IDLE_AFTER_MS = 11_000;
const IDLE_MS = 6_000;
const FORWARDED = { turns: 3, writes: 30_000 };
const MOVE = { megabytes: 100, valueBytes: 10_000, rate: 500, quietSeconds: 6 };

const sections = { idle: [3, measureIdle], forward: [4, measureForwarding], move: [4, measureMove] };
for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(sections))
  await withCluster(...sections[name]);

async function measureIdle({ cluster }) {
  const [node] = cluster.nodes;
  // The empty node is not measured before it has stopped compiling: that would make the replicas look cheaper.
  const empty = await idleCost(cluster);
  const startMs = performance.now();
  await closedLoop(REPLICAS, REPLICAS, (n) => request(node, 'PUT', `/keyspaces/k${n}?timeout=60000`));
  figure(`${REPLICAS} keyspaces created at once`, (performance.now() - startMs) / 1000, 's');
  const full = await idleCost(cluster);
  const each = (what) => Math.max(...full[what].map((cost, at) => cost - empty[what][at])) / REPLICAS;
  figure(`one of ${REPLICAS} empty replicas: memory`, each('bytes') / 1e6, 'MB', { most: 1.5 });
  figure(`one of ${REPLICAS} empty replicas: CPU`, each('cores') * 100, '% of a core', { most: 0.05 });
}

async function idleCost(cluster) {
  await sleep(IDLE_AFTER_MS);
  const cores = await coresDuring(cluster, () => sleep(IDLE_MS));
  const bytes = await Promise.all(cluster.nodes.map(async ({ child }) => (await ask(child, 'memory')).residentBytes));
  return { cores, bytes };
}

/** With h2load, because kvorum's own client goes to the leader by itself. */
async function measureForwarding({ cluster, folder }) {
  const problem = h2loadProblem();
  if (problem !== undefined) return console.log(`       forwarding skipped: ${problem}`);
  const { leader, replicas } = await createOne(cluster);
  const file = framed(folder, 'put', encodeSetRequest({ keyspace: 'a', key: Buffer.from(keyOf(0)), value: VALUE }));
  const nodes = [({ id }) => id === leader, ({ id }) => !replicas.includes(id)].map((is) => cluster.nodes.find(is));
  const urls = nodes.map(({ port }) => `http://127.0.0.1:${port}/kvorum.v1.KV/Set`);
  const loads = urls.map((url) => (requests) => h2load({ url, file, requests, connections: 100, streams: 10 }));
  const [direct, forwarded] = await cpuInTurns(cluster, FORWARDED, loads);
  figure('a write to the leader, 1,000 in flight, all nodes', direct, 'µs CPU');
  figure('a write to a node without a replica, all nodes', forwarded, 'µs CPU');
  figure('CPU of a forwarded write / a direct one', forwarded / direct, '×', { most: 1.5 });
  const done = (await succeeded(urls[0])) + (await succeeded(urls[1]));
  figure('these writes, failed', 2 * (FORWARDED.turns + 1) * FORWARDED.writes - done, 'requests', { most: 0 });
}

/** A follower's replica moves, and then the leader's. */
async function measureMove({ cluster, client }) {
  const [node] = cluster.nodes;
  const { megabytes, valueBytes, rate, quietSeconds } = MOVE;
  // Otherwise all four nodes are needed as voters, and none can be demoted.
  await request(node, 'PUT', '/cluster/wanted-voters?voters=3');
  const { leader, replicas } = await createOne(cluster);
  const kv = client.keyspace('a');
  const large = randomBytes(valueBytes);
  await closedLoop((megabytes * 1e6) / valueBytes, 100, (n) => kv.set(`data/${n}`, large));
  const write = (count) => openLoop({ rate, count, send: (n) => kv.set(keyOf(n), VALUE) });
  // Lets the nodes finish background work from storing the data.
  await write(rate * quietSeconds);
  const before = latencySummary((await write(rate * quietSeconds)).latenciesMs);
  figure(`writes at ${rate}/s before a move, p99`, before.p99Ms, 'ms');
  const follower = replicas.find((id) => id !== leader);
  for (const [whose, id] of Object.entries({ follower, leader })) {
    const startMs = performance.now();
    let seconds;
    const moved = request(node, 'PUT', `/cluster/demote?node=${id}`).finally(() => {
      seconds = (performance.now() - startMs) / 1000;
    });
    const latenciesMs = [];
    const writing = async () => {
      while (seconds === undefined) latenciesMs.push(...(await write(rate)).latenciesMs);
    };
    await Promise.all([moved, writing()]);
    const during = latencySummary(latenciesMs);
    const name = `the ${whose}'s replica of ${megabytes} MB moves`;
    figure(`${name}: time`, seconds, 's');
    figure(`${name}: slowest write`, during.maxMs, 'ms');
    figure(`${name}: p99 of writes during it / before`, during.p99Ms / before.p99Ms, '×', { most: 2 });
    await request(node, 'PUT', `/cluster/unpin?node=${id}`);
  }
}

/** Resolves with the shard of a new keyspace `a`. */
async function createOne(cluster) {
  await request(cluster.nodes[0], 'PUT', '/keyspaces/a');
  return (await settled(cluster, 'a'))[0];
}
