/** A Valkey primary with two replicas, and a client whose writes count only when a replica has them, too. */
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { ServerProcess } from '../../test/lib/server-process.mjs';
import { redisCommand } from './redis-server.mjs';

const HOST = '127.0.0.1';
/** Valkey never rewrites its log, which would take time from the load, and sends a new replica its copy at once. */
const TUNING = ['--auto-aof-rewrite-percentage', '0', '--repl-diskless-sync-delay', '0'];
/** BullMQ writes only with scripts. */
const WRITES = new Set(['set', 'eval', 'evalsha']);

/**
 * Resolves with a client and the servers, the primary first.
 * @param stack an `AsyncDisposableStack` that ends them
 */
export async function startValkey(folder, stack) {
  const ports = await freePorts(3);
  const servers = ports.map((port, at) => {
    const command = redisCommand('valkey-server', { host: HOST, port }, mkdtempSync(join(folder, 'valkey-')));
    const role = at === 0 ? [] : ['--replicaof', HOST, `${ports[0]}`];
    return stack.adopt(new ServerProcess([...command, ...TUNING, ...role]), (server) => server.kill());
  });
  await servers[0].untilPrinted(/ready to accept connections/i);
  // BullMQ requires that calls are retried without a limit.
  const redis = new WaitingRedis({ host: HOST, port: ports[0], maxRetriesPerRequest: null });
  stack.defer(() => redis.disconnect());
  await servers[1].until(async () => assert.equal((await redis.info('replication')).match(/state=online/g).length, 2));
  return { redis, servers };
}

/**
 * Sends the calls of one turn of the event loop together, and one `WAIT 1` behind them if any is a write. This saves a
 * round trip, because `enableAutoPipelining` would hold the `WAIT` back until the writes are answered.
 *
 * `WAITAOF` would also promise that the replica has synced. With it, Valkey's rate varies tenfold between rounds.
 */
class WaitingRedis extends Redis {
  #turn;

  sendCommand(command, stream) {
    if (command.name === 'wait' || this.status !== 'ready') return super.sendCommand(command, stream);
    this.#turn ??= this.#beginTurn();
    const reply = super.sendCommand(command, stream);
    if (!WRITES.has(command.name)) return reply;
    this.#turn.replicated ??= Promise.withResolvers();
    return Promise.all([reply, this.#turn.replicated.promise]).then(([result]) => result);
  }

  #beginTurn() {
    const { stream } = this;
    stream.cork();
    setImmediate(() => {
      this.#turn.replicated?.resolve(this.wait(1, 0));
      this.#turn = undefined;
      stream.uncork();
    });
    return {};
  }
}
