/** A cluster of real nodes in memory, and clients of it. All are closed when the test ends. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { startCluster } from '@kvorum/server/internal/testing/cluster.js';
import type { ClientDeps } from '../base/deps.js';
import { type ClientOptions, resolveClientOptions } from '../base/options.js';
import type { Client } from '../client.js';
import { createClient } from '../connect.js';
import { createNodeDeps } from '../node/node-deps.js';

/** Resolves when the cluster has a leader. */
export async function realCluster(
  t: TestContext,
  size: number,
  timings: { readonly heartbeatMs: number; readonly electionTimeoutMs: number },
  deps?: Parameters<typeof startCluster>[2],
) {
  const cluster = await startCluster(
    size,
    {
      storage: 'memory',
      clientAddress: '127.0.0.1:0',
      drainTimeoutMs: 0,
      ...timings,
    },
    deps,
  );
  const clients: Client[] = [];
  t.after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await cluster.close();
  });
  await cluster.leader();
  const nodeOf = (id: number) => cluster.nodes.get(id) ?? assert.fail(`node ${id}`);
  /** @param replace returns what the client uses instead of its real connections or clock */
  const connectTo = (
    seed: string,
    options: ClientOptions,
    replace: (real: ClientDeps) => Partial<ClientDeps>,
  ): Client => {
    const deps = createNodeDeps({ ...resolveClientOptions(options), seeds: [seed], tls: undefined });
    const client = createClient(seed, options, { ...deps, ...replace(deps) });
    clients.push(client);
    return client;
  };
  return { cluster, nodeOf, connectTo };
}
