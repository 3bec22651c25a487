/** A client's calls to a slow service in its own process. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { createClient } from '@kvorum/client';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { startGatedNode } from '../service/testing/gated-node.js';
import { ADDRESS, ownClientDeps } from './own-client.js';

const member = { nodeId: 1, isSelf: true, isLeader: true, clientAddress: ADDRESS };

test('a list that does not open in time is given up, and releases its revision afterwards', async (t) => {
  ignorePauses(t);
  const node = await startGatedNode();
  t.after(() => node.close());
  const status = (): never => Object({ members: [member] }) as never;
  const { historyId = 0 } = await node.kv.openSession();
  const client = createClient(
    ADDRESS.replace(' ', '-'),
    {},
    ownClientDeps({
      execute: node.execute,
      info: { historyId: () => historyId, status },
      env: createRealEnv({ log: silentLog }),
    }),
  );
  t.after(() => client.close());
  await client.set('a', '1');
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  const { promise: isRead, resolve: read } = Promise.withResolvers<void>();
  node.gate = (operation) => {
    if (operation === 'page') read();
    return operation === 'list' ? opened : undefined;
  };
  await assert.rejects(client.list({ timeoutMs: 50 }).next(), { code: 'TIMEOUT' });
  await assert.rejects(client.list({ timeoutMs: 60_000, signal: AbortSignal.timeout(1) }).next(), {
    code: 'CANCELLED',
  });
  open();
  await isRead;
  await client.close();
  assert.equal(node.openListings, 0);
});
