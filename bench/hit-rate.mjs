/**
 * The hit rate of a cache beside that of Redis with `allkeys-lru`, with room for a tenth of the keys. All get the same
 * Zipf-distributed reads at the same time, and a miss writes the key with one of three ttls. Redis's `maxmemory` is
 * adjusted so that it holds as many keys. Its LRU is approximate, and its clock counts seconds, so the reads are paced,
 * and an exact LRU is computed, too. `npm run bench -- hit-rate [--keys N] [--reads N]`
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { connect } from '../packages/client/dist/index.js';
import { readCounts } from './lib/comparison.mjs';
import { startCluster } from './lib/node-processes.mjs';
import { redisVersion, withRedis } from './lib/redis-server.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

/** The first is that of the YCSB benchmark. With the second, reads are spread more widely. */
const EXPONENTS = [0.99, 0.8];
const TTLS_MS = [300_000, 3_600_000, 86_400_000];
const VALUE = 'v'.repeat(256);
const IN_FLIGHT = 200;
const READS_PER_SECOND_MAX = 5_000;
const RATIO_MIN = 0.85;
const options = readCounts({
  keys: { usual: 50_000, least: 10_000, most: 5_000_000 },
  reads: { usual: 105_000, least: 10_000, most: 100_000_000 },
});
const room = Math.floor(options.keys / 10);
const keyOf = (rank) => `key/${String(rank).padStart(8, '0')}`;
const ttlOf = (rank) => TTLS_MS[rank % TTLS_MS.length];

const version = redisVersion();
if (version === undefined) console.log('       skipped: redis-server is not installed');
else await inScratch((folder) => withRedis(folder, (address) => compare(folder, address)));

async function compare(folder, address) {
  const cluster = await startCluster(folder, 1);
  const redis = new Redis({ ...address, enableAutoPipelining: true });
  let client;
  try {
    const node = `127.0.0.1:${(await cluster.leader()).port}`;
    client = await connect(node);
    for (const [at, exponent] of EXPONENTS.entries()) {
      const caches = {
        'evict-oldest': await kvorumCache(client, node, `oldest-${at}`, 'evict-oldest'),
        evict: await kvorumCache(client, node, `soonest-${at}`, 'evict'),
        [`Redis ${version}`]: await redisCache(redis),
        'exact LRU': exactLru(),
      };
      report(`Zipf ${exponent}`, await measure(caches, zipf(exponent)));
    }
  } finally {
    redis.disconnect();
    await client?.close();
    await cluster.close();
  }
}

/** The first third of the reads fills the caches, and does not count. */
async function measure(caches, nextRank) {
  const results = Object.entries(caches).map(([name, cache]) => ({ name, cache, hits: 0, keys: 0 }));
  const steps = Math.ceil(options.reads / IN_FLIGHT);
  const warmSteps = Math.floor(steps / 3);
  for (let step = 0; step < steps; step += 1) {
    const ranks = Array.from({ length: IN_FLIGHT }, nextRank);
    const read = async (result) => {
      const { has, set, size } = result.cache;
      const found = await Promise.all(ranks.map(has));
      await Promise.all(ranks.filter((_, at) => !found[at]).map(set));
      const keys = await size();
      if (step < warmSteps) return;
      result.hits += found.filter(Boolean).length / IN_FLIGHT / (steps - warmSteps);
      result.keys += keys / (steps - warmSteps);
    };
    await Promise.all([...results.map(read), sleep((1000 * IN_FLIGHT) / READS_PER_SECOND_MAX)]);
  }
  return results;
}

function report(load, results) {
  const [ours, , redis, lru] = results;
  for (const { name, hits, keys } of results)
    figure(`${load}: hits of ${name}, with ${Math.round(keys)} keys`, 100 * hits, '%');
  figure(`${load}: keys of evict-oldest / keys of Redis`, ours.keys / redis.keys, '', { most: 1.01 });
  for (const other of [redis, lru])
    figure(`${load}: hits of evict-oldest / hits of ${other.name}`, ours.hits / other.hits, '', { least: RATIO_MIN });
}

async function kvorumCache(client, node, name, whenFull) {
  const ask = async (method, query = '') => {
    const response = await fetch(`http://${node}/keyspaces/${name}${query}`, { method });
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  };
  const kv = client.keyspace(name);
  const set = (rank) => kv.set(keyOf(rank), VALUE, { ttl: ttlOf(rank) });
  await ask('PUT', '?replicas=1');
  await set(0);
  await ask('POST', `?maxBytes=${room * (await ask('GET')).bytes}&whenFull=${whenFull}`);
  await kv.delete(keyOf(0));
  return { set, has: async (rank) => (await kv.get(keyOf(rank))) !== undefined, size: () => kv.count() };
}

async function redisCache(redis) {
  const info = async (field) => Number(new RegExp(`^${field}:(\\d+)`, 'm').exec(await redis.info())[1]);
  await redis.config('SET', 'maxmemory', 0, 'maxmemory-policy', 'allkeys-lru', 'appendonly', 'no');
  await redis.flushall();
  await redis.config('RESETSTAT');
  let maxBytes;
  let evicted = 0;
  /** Buffers and tables count as memory, too, so no fixed limit gives a known number of keys. */
  const size = async () => {
    const keys = await redis.dbsize();
    if (maxBytes === undefined && keys < room) return keys;
    maxBytes ??= await info('used_memory');
    const before = evicted;
    evicted = await info('evicted_keys');
    if (keys > room || evicted > before) maxBytes += (room - keys) * (VALUE.length / 2);
    await redis.config('SET', 'maxmemory', maxBytes);
    return keys;
  };
  const set = (rank) => redis.set(keyOf(rank), VALUE, 'PX', ttlOf(rank));
  return { set, has: async (rank) => (await redis.get(keyOf(rank))) !== null, size };
}

function exactLru() {
  /** In the order of their last use. */
  const ranks = new Set();
  const set = (rank) => {
    ranks.add(rank);
    if (ranks.size > room) ranks.delete(ranks.values().next().value);
  };
  return { set, has: (rank) => ranks.delete(rank) && ranks.add(rank).has(rank), size: () => ranks.size };
}

/** Draws ranks from 0 on, each with a chance of 1 / (rank + 1) ** exponent. The same in every run. */
function zipf(exponent) {
  const sums = new Float64Array(options.keys);
  for (let rank = 0; rank < sums.length; rank += 1) sums[rank] = (sums[rank - 1] ?? 0) + (rank + 1) ** -exponent;
  let state = 1;
  return () => {
    state = (state * 48_271) % 2_147_483_647;
    const wanted = (state / 2_147_483_647) * sums.at(-1);
    let [low, high] = [0, sums.length - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (sums[middle] < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}
