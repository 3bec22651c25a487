/** A real node for watches with slow readers. */
import type { TestContext } from 'node:test';
import { ForeignClient } from '../../api/grpc/testing/foreign-client.js';
import type { Server } from '../server.js';
import { startServer } from '../start.js';

export const MIB = 1 << 20;

export async function start(t: TestContext): Promise<{ node: Server; client: ForeignClient; port: number }> {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  await node.ready();
  const port = Number(node.clientAddress?.split(':').at(-1));
  const client = new ForeignClient(port);
  t.after(async () => {
    client.close();
    await node.close();
  });
  return { node, client, port };
}

export const value = 'v'.repeat(MIB / 4);

/** More than all windows and buffers can take. Resolves with the last revision. */
export async function writeMore(node: Server): Promise<number> {
  let last = 0;
  for (let write = 0; write < 100; write += 1) ({ revision: last } = await node.put('k', value));
  return last;
}
