/** The node of a test suite that also runs in a sharded keyspace; see `adapters/sharded.slow.test.ts`. */
import type { TestContext } from 'node:test';
import { type KvorumNode, startNode } from '@kvorum/server/internal/embedded/index.js';
import type { Kv } from '../kv-interface.js';

/** Set before a suite is imported. */
export const suite: { keyspace: 'default' | 'sharded' } = { keyspace: 'default' };

/** Creates the keyspace `sharded`. */
export async function shardedKeyspace(node: KvorumNode): Promise<Kv> {
  await node.cluster.keyspaces.create('sharded', { shards: 4 });
  return node.keyspace('sharded');
}

export async function memoryNode(t: TestContext): Promise<KvorumNode> {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  return node;
}

/** The suite's keyspace on a new node. */
export async function memoryKv(t: TestContext): Promise<Kv> {
  const node = await memoryNode(t);
  return suite.keyspace === 'default' ? node : shardedKeyspace(node);
}
