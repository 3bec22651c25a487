/**
 * Nodes that find each other, over real sockets and disks. All ways of joining and leaving, in virtual time:
 * testing/joining.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Server } from './server.js';
import { type StartOptions, startServer } from './start.js';
import { fastTimings } from '../testing/cluster.js';
import { freePorts } from '../testing/free-ports.js';

test('three nodes join each other, vote, serve, and return as themselves on other ports', async () => {
  const root = await mkdtemp(join(tmpdir(), 'kvorum-joining-'));
  const running = new Set<Server>();
  const [port] = await freePorts(1);
  const start = async (name: string, options: StartOptions): Promise<Server> => {
    const common = { clientAddress: 'off', peerAddress: '127.0.0.1:0', diskReserveBytes: 0, walSegmentBytes: 1 << 20 };
    const node = await startServer({
      ...common,
      ...fastTimings,
      dataDir: join(root, name),
      gossipPreset: 'local',
      ...options,
    });
    running.add(node);
    return node;
  };
  const voters = (node: Server) => node.status().members.filter(({ membership }) => membership === 'voter').length;
  try {
    const seed = `127.0.0.1:${port}`;
    const first = await start('a', { bootstrap: true, gossipAddress: seed });
    const others = await Promise.all(
      ['b', 'c'].map((name) => start(name, { join: seed, gossipAddress: '127.0.0.1:0' })),
    );
    for (const node of [first, ...others]) await node.ready(10_000);
    await others[0]?.put('key', 'value');
    const last = others[1];
    assert.ok(last !== undefined);
    assert.equal(new TextDecoder().decode((await last.get('key')).kv?.value), 'value');
    await waitFor(() => (voters(last) === 3 ? true : undefined), 'three voters');
    const ids = [first, ...others].map((node) => node.status().nodeId);
    assert.deepEqual(new Set(ids), new Set([1, 2, 3]));
    assert.match(await first.metricsText(), /^kvorum_gossip_members\{state="alive"\} 3$/m);
    for (const node of running) await node.close();
    running.clear();
    // All peer ports are new, and spread by gossip.
    const again = await Promise.all([
      start('a', { bootstrap: true, gossipAddress: seed }),
      ...['b', 'c'].map((name) => start(name, { join: seed, gossipAddress: '127.0.0.1:0' })),
    ]);
    assert.deepEqual(
      again.map((node) => node.status().nodeId),
      ids,
    );
    for (const node of again) await node.ready(20_000);
    assert.equal(new TextDecoder().decode((await again[0]?.get('key'))?.kv?.value), 'value');
  } finally {
    for (const node of running) await node.close();
    await rm(root, { recursive: true, force: true });
  }
});
