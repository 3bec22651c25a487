/** Real nodes, and a client whose lists and watches a test can disturb. */
import type { TestContext } from 'node:test';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { Channel, Connections } from '../base/deps.js';
import { realCluster } from './real-cluster.js';

export const entries = (prefix: string, length: number) =>
  Array.from({ length }, (_, at) => [prefix + at, 'x'.repeat(100)] as const);
export const MIRROR_WAIT = { timeoutMs: 30_000 };

/** `reader` has lists and watches that the test can disturb through `link`; `kv` has not. */
export async function setUp(t: TestContext, keyspace: string, size = 1) {
  const { cluster, nodeOf, connectTo } = await realCluster(t, size, { heartbeatMs: 100, electionTimeoutMs: 1_000 });
  const node = nodeOf(1);
  const link = { isDown: false, lists: 0, refusals: 0, onMessage: (): unknown => undefined };
  const { watch, listPage } = kvMethods;
  const pass = (message: Uint8Array): Uint8Array => {
    if (link.isDown) throw Object.assign(new Error('reset'), { code: 14, delivery: 'unknown' });
    link.onMessage();
    return message;
  };
  const open = (real: Connections, address: string): Channel => {
    const channel = real.open(address);
    return {
      async unary(path, request, options) {
        if (path !== listPage.path) return channel.unary(path, request, options);
        link.lists += 1;
        return pass(await channel.unary(path, request, options));
      },
      close: () => channel.close(),
      async *stream(path, request, options) {
        if (path === watch.path && link.refusals-- > 0)
          throw Object.assign(new Error('too many watches'), { code: 8, delivery: 'answered' });
        for await (const message of channel.stream(path, request, options)) yield pass(message);
      },
    };
  };
  if (keyspace === 'sharded') await node.cluster.keyspaces.create(keyspace, { shards: 2 });
  const address = node.clientAddress ?? '';
  const reader = connectTo(address, { keyspace }, ({ connections }) => ({
    connections: { open: (to) => open(connections, to) },
  }));
  return { cluster, node, link, reader, kv: connectTo(address, { keyspace }, () => ({})) };
}
