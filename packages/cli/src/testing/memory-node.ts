/** A real node for tests of commands. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { type StartOptions, startServer } from '@kvorum/server';

/** Starts a node in memory. Its first write has revision 2. Resolves with its address. */
export async function startMemoryNode(context: TestContext, options: StartOptions = {}): Promise<string> {
  const node = await startServer({
    storage: 'memory',
    clientAddress: '127.0.0.1:0',
    peerAddress: '127.0.0.1:0',
    ...options,
  });
  context.after(() => node.close());
  return node.status().clientAddress ?? assert.fail();
}
