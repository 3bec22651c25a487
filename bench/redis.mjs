/**
 * One node of kvorum beside one of Redis with `appendfsync always`, so both sync each write before they answer:
 * `kvorum/client` against ioredis, on 100,000 keys with texts of 256 bytes. Both clients send the calls of one turn
 * together, which ioredis does with `enableAutoPipelining`. The servers take turns, and each figure is the median of the
 * rounds. `npm run bench -- redis [--only PART,…] [--rounds N] [--keys N] [--ms N]`
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { mustRun } from '../scripts/lib/run.mjs';
import { nodeEnvironment, SCRIPT } from '../test/lib/node-process.mjs';
import { measureCalls, shuffledKeys } from './lib/calls.mjs';
import { loadTable, medians, readCounts, someOf } from './lib/comparison.mjs';
import { checkouts, withNode } from './lib/nodes.mjs';
import { redisLocks, redisVersion, withRedis } from './lib/redis-server.mjs';
import { inScratch } from './lib/scratch.mjs';

const VALUE = 'v'.repeat(256);
const FEW = Array.from({ length: 20 }, (_, n) => `few/${n}`);
/** The keys of one `getMany` or `SCAN`. */
const MANY = 1_000;

const options = readCounts(
  {
    rounds: { usual: 3, least: 1, most: 99 },
    keys: { usual: 100_000, least: 1, most: 5_000_000 },
    ms: { usual: 1_500, least: 100, most: 60_000 },
  },
  { only: someOf(['sets', 'gets', 'lists', 'locks', 'imports']) },
);
const keys = shuffledKeys(options.keys);
const keyOf = (n) => keys[n % keys.length];
const manyKeysOf = (n) => Array.from({ length: MANY }, (_, at) => keyOf(n * MANY + at));
const text = (number) => number.toLocaleString('en-US');

/** The loads of each part: a title, the numbers of calls in flight, and call number `n` to a server. */
const PARTS = {
  sets: [['sets', [1, 50, 1_000], (server, n) => server.set(keyOf(n))]],
  gets: [['gets', [1, 50, 1_000], async (server, n) => assert.equal(await server.get(keyOf(n)), VALUE)]],
  lists: [
    [`lists of ${FEW.length}`, [50], async (server) => requireValues(await server.listFew(), FEW.length)],
    [`counts of ${FEW.length}`, [50], async (server) => assert.equal(await server.countFew(), FEW.length)],
    [`lists of ${text(keys.length)}`, [1], async (server) => requireValues(await server.listAll(), keys.length)],
    [
      `\`getMany\` of ${text(MANY)}`,
      [1],
      async (server, n) => requireValues(await server.getMany(manyKeysOf(n)), MANY),
    ],
  ],
  locks: [
    ['free locks', [1, 50], (server, n) => server.lockAndRelease(`free-${n}`)],
    ['one contended lock', [10], (server) => server.lockAndRelease('contended')],
  ],
  imports: [[`imports of ${text(keys.length)}`, [1], (server) => server.importAll()]],
};

const version = redisVersion();
if (version === undefined) console.log('       skipped: redis-server is not installed');
else await inScratch((folder) => withRedis(folder, (address, pid) => compare(folder, address, pid)));

async function compare(folder, address, pid) {
  const redis = new Redis({ ...address, enableAutoPipelining: true });
  try {
    const [ours, theirs] = await withNode(checkouts()[0], folder, async (node) =>
      measureInTurns([
        await prepareKvorum(node, join(folder, 'keys.jsonl')),
        await prepareRedis(redis, { ...address, pid }, join(folder, 'keys.resp')),
      ]),
    );
    console.log(`\nkvorum / Redis ${version}, medians of ${options.rounds} rounds:\n\n${loadTable(ours, theirs)}\n`);
  } finally {
    redis.disconnect();
  }
}

/** `file` gets the source of the imports. */
async function prepareKvorum({ kv, address, pid }, file) {
  await kv.setMany(FEW.map((key) => [key, VALUE]));
  writeLines(file, (key) => `${JSON.stringify({ key, value: VALUE })}\n`);
  const env = nodeEnvironment({ KVORUM_ENDPOINTS: address });
  // ioredis decodes every key and value, so this does, too.
  const list = async (prefix) => {
    const values = [];
    for await (const row of kv.list({ prefix })) values.push(row.keyText() && row.text());
    return values;
  };
  return {
    pids: [pid],
    set: (key) => kv.set(key, VALUE),
    get: async (key) => (await kv.get(key))?.text(),
    listFew: () => list('few/'),
    countFew: () => kv.count({ prefix: 'few/' }),
    listAll: () => list('key/'),
    getMany: async (some) => (await kv.getMany(some)).map((row) => row?.text()),
    lockAndRelease: async (name) => (await kv.lock(name)).release(),
    importAll: () => mustRun(process.execPath, [SCRIPT, 'import', file], { env }),
  };
}

/** A short list is a hash. */
async function prepareRedis(redis, { host, port, pid }, file) {
  await redis.hset('few', ...FEW.flatMap((key) => [key, VALUE]));
  const bulk = (word) => `$${word.length}\r\n${word}\r\n`;
  writeLines(file, (key) => `*3\r\n${['SET', key, VALUE].map(bulk).join('')}`);
  return {
    pids: [pid],
    set: (key) => redis.set(key, VALUE),
    get: (key) => redis.get(key),
    listFew: async () => Object.values(await redis.hgetall('few')),
    countFew: () => redis.hlen('few'),
    async listAll() {
      const values = [];
      for await (const some of redis.scanStream({ match: 'key/*', count: MANY }))
        if (some.length > 0) values.push(...(await redis.mget(some)));
      return values;
    },
    getMany: (some) => redis.mget(some),
    lockAndRelease: redisLocks(redis),
    importAll: () => mustRun('sh', ['-c', `redis-cli -h ${host} -p ${port} --pipe < "$0"`, file]),
  };
}

/** Resolves with the medians of each server. */
async function measureInTurns(servers) {
  for (const { pids, set } of servers)
    await measureCalls({ pids, call: (n) => set(keyOf(n)), inFlight: 1_000, count: keys.length });
  // A warm-up.
  await measureRound(servers);
  const rounds = [];
  for (let round = 0; round < options.rounds; round += 1) rounds.push(await measureRound(servers));
  return servers.map((_, at) => medians(rounds.map((results) => results[at])));
}

async function measureRound(servers) {
  const results = servers.map(() => ({}));
  for (const [title, inFlights, call] of options.only.flatMap((part) => PARTS[part])) {
    for (const inFlight of inFlights) {
      for (const [at, server] of servers.entries()) {
        const load = { pids: server.pids, call: (n) => call(server, n), inFlight, ms: options.ms };
        results[at][`${title}, ${text(inFlight)} in flight`] = await measureCalls(load);
      }
    }
  }
  return results;
}

/** In pieces, because all lines together can be longer than a string may be. */
function writeLines(file, lineOf) {
  for (let at = 0; at < keys.length; at += MANY)
    writeFileSync(
      file,
      keys
        .slice(at, at + MANY)
        .map(lineOf)
        .join(''),
      { flag: 'a' },
    );
}

function requireValues(values, count) {
  assert.equal(values.filter((value) => value === VALUE).length, count);
}
