/** Many programs on one real node in memory, without sockets. Their traffic is counted, and can be cut off. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { startServer } from '@kvorum/server';
import { ADDRESS, ownClientDeps } from '@kvorum/server/internal/embedded/own-client.js';
import { createRealEnv } from '@kvorum/server/internal/env/real-env.js';
import { silentLog } from '@kvorum/server/internal/env/silent-log.js';
import { executeOf } from '@kvorum/server/internal/node/server.js';
import type { Channel } from '../base/deps.js';
import { type ClientOptions, resolveClientOptions } from '../base/options.js';
import { Client } from '../client.js';
import type { Kv } from '../kv-interface.js';
import { suite } from './suite-node.js';

export interface Programs {
  /** A new program. @param isCut whether its requests fail at the moment; without a session, writes then fail at once */
  readonly start: (options?: ClientOptions, isCut?: () => boolean) => Client;
  /** Of all programs so far: requests, and the bytes of requests and answers. */
  readonly traffic: { requests: number; bytes: number };
}

const UNAVAILABLE = 14;
const PATIENCE_MS = 60_000;

export async function programsOnNode(t: TestContext): Promise<Programs> {
  const env = createRealEnv({ log: silentLog });
  const node = await startServer({ storage: 'memory', clientAddress: 'off' }, { env });
  await node.ready();
  if (suite.keyspace === 'sharded') await node.cluster.keyspaces.create('sharded', { shards: 4 });
  const deps = ownClientDeps({ execute: executeOf(node), info: node, env });
  const own = deps.connections.open(ADDRESS);
  const clients: Client[] = [];
  const traffic = { requests: 0, bytes: 0 };
  t.after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await node.close();
  });
  const counted = (message: Uint8Array): Uint8Array => {
    traffic.bytes += message.length;
    return message;
  };
  const start: Programs['start'] = (options = {}, isCut = () => false) => {
    const sent = (request: Uint8Array): Uint8Array => {
      if (isCut()) throw Object.assign(new Error('connection lost'), { code: UNAVAILABLE, delivery: 'unknown' });
      traffic.requests += 1;
      return counted(request);
    };
    const channel: Channel = {
      unary: async (path, request, attempt) => counted(await own.unary(path, sent(request), attempt)),
      async *stream(path, request, attempt) {
        for await (const message of own.stream(path, sent(request), attempt)) yield counted(message);
      },
      close: () => own.close(),
    };
    const resolved = resolveClientOptions({ refreshMs: 3_600_000, keyspace: suite.keyspace, ...options });
    const client = new Client({ ...deps, connections: { open: () => channel } }, [ADDRESS], resolved);
    clients.push(client);
    return client;
  };
  return { start, traffic };
}

/** Resolves when this many keys have the prefix. Rejects if that takes more than a minute. */
export async function untilCount(kv: Kv, prefix: string, count: number): Promise<void> {
  const endMs = performance.now() + PATIENCE_MS;
  for (;;) {
    const found = await kv.count({ prefix });
    if (found === count) return;
    assert.ok(performance.now() < endMs, `after ${PATIENCE_MS} ms, ${prefix} has ${found} keys instead of ${count}`);
    await new Promise(setImmediate);
  }
}
