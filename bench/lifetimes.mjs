/**
 * The cost of expiring keys, transactions and leases compared with plain puts, on whole nodes: first three nodes with
 * h2load on the leader, with alternating kinds of calls, then one node while 100,000 leases with a key each expire
 * within a minute. `node bench/lifetimes.mjs [requests]`; build first. h2load is in Debian's nghttp2-client.
 */
import {
  bytesCodec,
  createRealClock,
  createRuntime,
  GrpcClient,
  socketConnector,
} from '../packages/grpc/dist/index.js';
import { decodeBatchResponse, encodeBatchRequest } from '../packages/protocol/dist/kvorum/v1/batch.js';
import {
  decodeListLeasesResponse,
  encodeGrantLeaseRequest,
  encodeKeepAliveLeaseRequest,
} from '../packages/protocol/dist/kvorum/v1/lease.js';
import { encodeTxnRequest } from '../packages/protocol/dist/kvorum/v1/txn.js';
import { encodeSetRequest } from '../packages/protocol/dist/kvorum/v1/write.js';
import { framed, h2load, h2loadProblem } from './lib/h2load.mjs';
import { ask, cpuMicrosOf, startCluster } from './lib/node-processes.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const requests = Number(process.argv[2] ?? 50_000);
const ROUNDS = 5;
const LEASES = 100_000;
/** The first lease ends after all have their keys. */
const FIRST_END_MS = 20_000;
const SPREAD_MS = 60_000;
const LEASE = 7n;
const NOT_EQUAL = 3;
const key = new Uint8Array(8).fill(0x6b);
const value = new Uint8Array(256).fill(0x76);
const runtime = createRuntime(createRealClock());

const problem = h2loadProblem();
if (problem === undefined) await inScratch(measureCalls);
else console.log(`       skipped: ${problem}`);
await inScratch(measureKeepAlives);
await inScratch(measureEnds);

/**
 * Alternates between the kinds and returns the lowest cost of each, since other work on the machine can only add to it.
 */
async function measureCalls(folder) {
  const cluster = await startCluster(folder, 3);
  try {
    const { port, child } = await cluster.leader();
    const client = connect(port);
    await client.unary(method('GrantLease'), encodeGrantLeaseRequest({ lease: LEASE, ttlMs: 3_600_000 }));
    await client.close();
    const txn = { compares: [{ key, result: NOT_EQUAL, version: 0 }], success: [{ set: { key, value } }] };
    const calls = {
      put: ['Set', encodeSetRequest({ key, value })],
      ttl: ['Set', encodeSetRequest({ key, value, ttlMs: 3_600_000 })],
      txn: ['Txn', encodeTxnRequest({ txn })],
      keepAlive: ['KeepAliveLease', encodeKeepAliveLeaseRequest({ lease: LEASE })],
    };
    const least = {};
    for (let round = 0; round <= ROUNDS; round += 1) {
      for (const [name, [path, message]] of Object.entries(calls)) {
        const load = {
          url: `http://127.0.0.1:${port}/kvorum.v1.KV/${String(path)}`,
          file: framed(folder, name, message),
        };
        const before = { all: cluster.cpuMicros(), leader: cpuMicrosOf(child.pid) };
        await h2load({ ...load, connections: 100, streams: 10, requests });
        const all = (cluster.cpuMicros() - before.all) / requests;
        const leader = (cpuMicrosOf(child.pid) - before.leader) / requests;
        // The first round warms up.
        const { all: leastAll = all, leader: leastLeader = leader } = round > 1 ? least[name] : {};
        least[name] = { all: Math.min(all, leastAll), leader: Math.min(leader, leastLeader) };
      }
    }
    const { put, ttl, txn: transaction, keepAlive } = least;
    figure('three nodes, put', put.all, 'µs CPU of all nodes');
    figure('three nodes, put with a ttl, compared with a plain put', ttl.all / put.all, '× CPU', { most: 1.3 });
    figure('three nodes, comparison and put, compared with a plain put', transaction.all / put.all, '× CPU', {
      most: 1.5,
    });
    const because = '100,000 a second';
    figure('three nodes, keep-alive of a lease, leader', keepAlive.leader, 'µs CPU', { most: 10, because });
  } finally {
    await cluster.close();
  }
}

/** Renews each of many leases in turn, in batches. */
async function measureKeepAlives(folder) {
  const cluster = await startCluster(folder, 3);
  try {
    const { port, child } = await cluster.leader();
    const client = connect(port);
    await inParallel(LEASES, 1_000, (n) =>
      client.unary(method('GrantLease'), encodeGrantLeaseRequest({ lease: BigInt(n + 1), ttlMs: 3_600_000 })),
    );
    const batches = Array.from({ length: LEASES / 1_000 }, (_, batch) => {
      const operation = (_, at) => ({ keepAliveLease: { lease: BigInt(batch * 1_000 + at + 1) } });
      return encodeBatchRequest({ operations: Array.from({ length: 1_000 }, operation) });
    });
    const renew = async (n) => {
      const { results } = decodeBatchResponse(await client.unary(method('Batch'), batches[n % batches.length]));
      const failed = results.find(({ code }) => code !== 0);
      if (failed !== undefined) throw new Error(`a keep-alive failed: ${failed.message}`);
    };
    await inParallel(batches.length, 4, renew);
    const before = { ms: performance.now(), micros: cpuMicrosOf(child.pid) };
    await inParallel(ROUNDS * batches.length, 4, renew);
    const count = ROUNDS * LEASES;
    const name = 'three nodes, keep-alives of 100,000 leases in batches';
    const rate = (count * 1_000) / (performance.now() - before.ms);
    figure(`${name}, renewed`, rate, '/s', { least: 100_000 });
    figure(`${name}, leader`, (cpuMicrosOf(child.pid) - before.micros) / count, 'µs CPU', { most: 10 });
    await client.close();
  } finally {
    await cluster.close();
  }
}

async function measureEnds(folder) {
  const cluster = await startCluster(folder, 1);
  try {
    const [{ child, port }] = cluster.nodes;
    const client = connect(port);
    const startMs = performance.now();
    await inParallel(LEASES, 1_000, (n) => {
      const endMs = startMs + FIRST_END_MS + (n / LEASES) * SPREAD_MS;
      const ttlMs = Math.ceil(endMs - performance.now());
      return client.unary(method('GrantLease'), encodeGrantLeaseRequest({ lease: BigInt(n + 1), ttlMs }));
    });
    await inParallel(LEASES / 1_000, 4, (batch) => {
      const operations = Array.from({ length: 1_000 }, (_, at) => {
        const n = batch * 1_000 + at;
        return { set: { key: Buffer.from(`node/${n}`), value: Buffer.from('here'), lease: BigInt(n + 1) } };
      });
      return client.unary(method('Batch'), encodeBatchRequest({ operations }));
    });
    const isInTime = performance.now() < startMs + FIRST_END_MS;
    await sleepUntil(startMs + FIRST_END_MS);
    await ask(child, 'begin');
    await sleepUntil(startMs + FIRST_END_MS + SPREAD_MS + 1_000);
    const { delay } = await ask(child, 'end');
    const { leases } = decodeListLeasesResponse(await client.unary(method('ListLeases'), new Uint8Array(0)));
    await client.close();
    const name = '100,000 leases with a key each end within a minute';
    if (!isInTime) console.log(`       ${name}: this machine was too busy to create them in time`);
    figure(`${name}: longest pause of the loop`, delay.longestMs, 'ms of own work (CPU)', { most: 20 });
    figure(`${name}: not expired a second later`, leases.length, 'leases', { most: 0 });
  } finally {
    await cluster.close();
  }
}

function connect(port) {
  return new GrpcClient({ runtime, connector: socketConnector({ host: '127.0.0.1', port }) });
}

function method(name) {
  return { path: `/kvorum.v1.KV/${name}`, request: bytesCodec, response: bytesCodec };
}

/** Runs `run(n)` for each n below `count`, `atOnce` at a time. */
async function inParallel(count, atOnce, run) {
  let next = 0;
  const work = async () => {
    while (next < count) {
      const n = next;
      next += 1;
      await run(n);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
}

function sleepUntil(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms - performance.now()));
}
