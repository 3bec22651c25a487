/** Two real nodes with little memory for answers. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Server } from '../../node/server.js';
import { actingAs } from '../../rights/testing/closed-node.js';
import { operations } from '../../service/operations/operations.js';
import { startCluster } from '../../testing/cluster.js';

export const MIB = 1024 * 1024;
export const KEYS = [0, 1, 2, 3, 4, 5];
export const prefix = Buffer.from('k');

/** Two nodes, each with 8 MiB for answers and nothing to lend. Resolves with the one that has no replica of `plain`. */
export async function smallNodes(t: TestContext) {
  const options = { clientAddress: '127.0.0.1:0', memoryBytes: '64MiB', drainTimeoutMs: 0, electionTimeoutMs: 2_000 };
  const cluster = await startCluster(2, options);
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  await leader.cluster.keyspaces.create('sharded', { shards: 4, replicas: 1 });
  await leader.cluster.keyspaces.create('plain', { replicas: 1 });
  const { voters = [] } = (await actingAs(leader, 'local', 'plain')(operations.findKeyspace, {})) ?? {};
  return [...cluster.nodes].find(([id]) => !voters.includes(id))?.[1] ?? assert.fail('no node without a replica');
}

/** Every second value is small. Each begins with its number, which is found also in base64. */
export async function write(node: Server, keyspace: string): Promise<void> {
  for (const number of KEYS) {
    const value = Buffer.alloc(number % 2 === 0 ? MIB : 10, 'x').fill(`<<${number}>>>`, 0, 6);
    await actingAs(node, 'local', keyspace)(operations.put, { key: Buffer.from(`k${number}`), value, options: {} });
  }
}
