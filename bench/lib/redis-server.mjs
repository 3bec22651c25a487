/** A `redis-server` that syncs every write before it answers, as a node does. */
import { spawnSync } from 'node:child_process';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { ServerProcess } from '../../test/lib/server-process.mjs';

const DURABLE = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];

/** Undefined if the program is not installed. */
export function redisVersion() {
  return /v=(\S+)/.exec(spawnSync('redis-server', ['--version'], { encoding: 'utf8' }).stdout ?? '')?.[1];
}

/** Runs `work({ host, port }, pid)` while the server runs, with its data in `folder`. */
export async function withRedis(folder, work) {
  const address = { host: '127.0.0.1', port: (await freePorts(1))[0] };
  const args = ['--bind', address.host, '--port', `${address.port}`, '--dir', folder, ...DURABLE];
  const server = new ServerProcess(['redis-server', ...args]);
  try {
    await server.untilPrinted(/ready to accept connections/i);
    return await work(address, server.pid);
  } finally {
    await server.kill();
  }
}
