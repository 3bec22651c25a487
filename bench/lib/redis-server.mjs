/** A `redis-server` that syncs every write before it answers, as a node does, and the usual lock for it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { ServerProcess } from '../../test/lib/server-process.mjs';

const DURABLE = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
/** The default of kvorum's locks. */
const LOCK_TTL_MS = 10_000;
/** Redis has no line of waiters, so each tries again after this time. */
const LOCK_RETRY_MS = 5;
const UNLOCK = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0";

/** Undefined if the program is not installed. */
export function redisVersion(program = 'redis-server') {
  return /v=(\S+)/.exec(spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout ?? '')?.[1];
}

export function redisCommand(program, { host, port }, folder) {
  return [program, '--bind', host, '--port', `${port}`, '--dir', folder, ...DURABLE];
}

/** Runs `work({ host, port }, pid)` while the server runs, with its data in `folder`. */
export async function withRedis(folder, work) {
  const address = { host: '127.0.0.1', port: (await freePorts(1))[0] };
  const server = new ServerProcess(redisCommand('redis-server', address, folder));
  try {
    await server.untilPrinted(/ready to accept connections/i);
    return await work(address, server.pid);
  } finally {
    await server.kill();
  }
}

/** Returns a function that takes a lock and releases it, as Redlock does on one server. */
export function redisLocks(redis) {
  redis.defineCommand('unlock', { numberOfKeys: 1, lua: UNLOCK });
  return async (name) => {
    const token = randomUUID();
    while ((await redis.set(name, token, 'PX', LOCK_TTL_MS, 'NX')) === null) await sleep(LOCK_RETRY_MS);
    assert.equal(await redis.unlock(name, token), 1);
  };
}
