/**
 * One node of kvorum beside one of Redis with `appendfsync always`, so both sync each write before they answer:
 * `kvorum/client` against ioredis, on 100,000 keys with texts of 256 bytes. Both clients send the calls of one turn
 * together, which ioredis does with `enableAutoPipelining`. The servers take turns, and each figure is the median of the
 * rounds. `npm run bench -- redis [--rounds N] [--keys N] [--ms N]`
 */
import { Redis } from 'ioredis';
import { connect } from '../packages/client/dist/index.js';
import { measureCalls, shuffledKeys } from './lib/calls.mjs';
import { loadTable, medians, readCounts } from './lib/comparison.mjs';
import { startCluster } from './lib/node-processes.mjs';
import { redisVersion, withRedis } from './lib/redis-server.mjs';
import { inScratch } from './lib/scratch.mjs';

const IN_FLIGHT = [1, 50, 1_000];
const VALUE = 'v'.repeat(256);
const options = readCounts({
  rounds: { usual: 3, least: 1, most: 99 },
  keys: { usual: 100_000, least: 1, most: 5_000_000 },
  ms: { usual: 1_500, least: 100, most: 60_000 },
});
const keys = shuffledKeys(options.keys);
const keyOf = (n) => keys[n % keys.length];

const version = redisVersion();
if (version === undefined) console.log('       skipped: redis-server is not installed');
else await inScratch((folder) => withRedis(folder, (address, pid) => compare(folder, address, pid)));

async function compare(folder, address, pid) {
  const cluster = await startCluster(folder, 1);
  const redis = new Redis({ ...address, enableAutoPipelining: true });
  let kv;
  try {
    const { port, child } = await cluster.leader();
    kv = await connect(`127.0.0.1:${port}`);
    const [ours, theirs] = await measureInTurns([
      {
        pids: [child.pid],
        sets: (n) => kv.set(keyOf(n), VALUE),
        gets: async (n) => requireValue((await kv.get(keyOf(n)))?.text()),
      },
      {
        pids: [pid],
        sets: (n) => redis.set(keyOf(n), VALUE),
        gets: async (n) => requireValue(await redis.get(keyOf(n))),
      },
    ]);
    console.log(`\nkvorum / Redis ${version}, medians of ${options.rounds} rounds:\n\n${loadTable(ours, theirs)}\n`);
  } finally {
    redis.disconnect();
    await kv?.close();
    await cluster.close();
  }
}

/** Resolves with the medians of each server. */
async function measureInTurns(servers) {
  for (const { pids, sets } of servers) await measureCalls({ pids, call: sets, inFlight: 1_000, count: keys.length });
  await measureRound(servers, options.ms / 3);
  const rounds = [];
  for (let round = 0; round < options.rounds; round += 1) rounds.push(await measureRound(servers, options.ms));
  return servers.map((_, at) => medians(rounds.map((results) => results[at])));
}

async function measureRound(servers, ms) {
  const results = servers.map(() => ({}));
  for (const verb of ['sets', 'gets']) {
    for (const inFlight of IN_FLIGHT) {
      const name = `${verb}, ${inFlight.toLocaleString('en-US')} in flight`;
      for (const [at, server] of servers.entries())
        results[at][name] = await measureCalls({ pids: server.pids, call: server[verb], inFlight, ms });
    }
  }
  return results;
}

function requireValue(text) {
  if (text !== VALUE) throw new Error(`a get has returned ${text}`);
}
