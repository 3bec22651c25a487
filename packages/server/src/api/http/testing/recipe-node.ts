/** A real node with a plain and a sharded keyspace, for the routes of queues, locks and rate limits. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { startNode } from '../../../embedded/index.js';
import { callerOf } from './json-caller.js';

export const layouts = ['default', 'plain', 'sharded'].flatMap((keyspace) =>
  ['', 'app/', '{app}/'].map((prefix) => ({ keyspace, prefix })),
);

export async function startRecipeNode(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const call = callerOf(node.clientAddress);
  for (const keyspace of ['plain?', 'sharded?shards=4&'])
    assert.equal((await call(`PUT /keyspaces/${keyspace}replicas=1`)).status, 200);
  const post = (path: string, body: object) => call(`POST /auth/${path}`, JSON.stringify(body));
  return {
    node,
    call,
    enableRights: () => post('enable', { password: 'secret-root' }),
    addUser: async (name: string, grants: readonly object[]) => {
      await post('roles', { name });
      for (const grant of grants) assert.equal((await post(`roles/${name}/grant`, grant)).status, 200);
      await post('users', { name, roles: [name] });
      return callerOf(node.clientAddress, (await post('tokens', { name, user: name })).token);
    },
    untilNoLease: (keyspace = 'default') =>
      waitFor(async () => (await node.keyspace(keyspace).leases()).length === 0, 'the end of all leases'),
    /** Until this many HTTP requests are open, beside the one for the metrics. */
    untilWaiting: async (count: number) => {
      const metrics = async () => (await fetch(`http://${node.clientAddress}/metrics`)).text();
      await waitFor(async () => (await metrics()).includes(`\nkvorum_http_open_requests ${count + 1}\n`), 'the waits');
    },
  };
}
