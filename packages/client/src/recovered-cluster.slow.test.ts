/** A client that keeps running while its cluster is recovered from a single node that had long been down. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { applyRecovery, type Server, startServer, type StartOptions } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { connect } from './connect.js';

test('a client finds the nodes that join after a recovery, although the lost nodes had a higher term', async (t) => {
  const root = await temporaryDirectory();
  const ports = await freePorts(8);
  const address = (at: number): string => `127.0.0.1:${ports[at]}`;
  const peers = { 1: address(1), 2: address(2), 3: address(3) };
  const nodes = new Map<number, Server>();
  const start = async (id: number, options: StartOptions = { nodeId: id, peers }): Promise<Server> => {
    const small = { diskReserveBytes: 0, walSegmentBytes: 1 << 20, heartbeatMs: 20, electionTimeoutMs: 150 };
    const common = { clientAddress: address(3 + id), ...small };
    const node = await startServer({ dataDir: join(root, String(id)), gossipPreset: 'local', ...common, ...options });
    nodes.set(id, node);
    return node;
  };
  const stop = async (id: number): Promise<void> => {
    await nodes.get(id)?.close();
    nodes.delete(id);
  };
  t.after(async () => {
    await Promise.all([...nodes.keys()].map(stop));
    await rm(root, { recursive: true, force: true });
  });
  await Promise.all([1, 2, 3].map((id) => start(id)));
  const client = await connect([4, 5, 6].map(address), { timeoutMs: 20_000, refreshMs: 200 });
  t.after(() => client.close());
  await client.set('key', 'value');
  await stop(3);
  // The others elect leaders while node 3 is down.
  for (const id of [1, 2, 1, 2]) {
    await stop(id);
    await start(id);
    await client.set('lost', 'value');
  }
  await client.servers();
  await Promise.all([1, 2].map(stop));
  const { dataDir } = await applyRecovery({ dataDirs: [join(root, '3')] });
  const gossipAddress = address(0);
  await start(3, { dataDir, peerAddress: address(3), gossipAddress });
  // The client finds the recovered node, and learns that it has another history.
  await client.get('key');
  await client.set('after', 'it');
  await start(4, { join: gossipAddress, peerAddress: '127.0.0.1:0', gossipAddress: '127.0.0.1:0' });
  const deadline = Date.now() + 10_000;
  while (!(await client.servers()).some((server) => server.address === address(7))) {
    assert.ok(Date.now() < deadline, `the client knows only ${JSON.stringify(await client.servers())}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
});
