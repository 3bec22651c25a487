/** A real node in memory, and a client that is connected to it. */
import type { TestContext } from 'node:test';
import { type Server, startServer } from '@kvorum/server';
import type { Client } from '../client.js';
import type { ClientOptions } from '../base/options.js';
import { connect } from '../connect.js';

export async function start(
  t: TestContext,
  options: ClientOptions = {},
): Promise<{ readonly node: Server; readonly client: Client }> {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const client = await connect(node.status().clientAddress ?? '', options);
  t.after(() => client.close());
  return { node, client };
}
