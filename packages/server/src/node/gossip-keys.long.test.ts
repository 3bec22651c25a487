/**
 * Gossip keys over real sockets and disks, changed like an operator does. In virtual time:
 * testing/joining/gossip-keys.long.test.ts.
 */
import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Server } from './server.js';
import { type StartOptions, startServer } from './start.js';
import { fastTimings } from '../testing/cluster.js';
import { freePorts } from '../testing/free-ports.js';

const oldKey = Buffer.alloc(32, 'old').toString('base64');
const newKey = Buffer.alloc(32, 'new').toString('base64');

async function filesBelow(folder: string): Promise<readonly string[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
}

test('three nodes get a new key over HTTP, keep it after a restart, and have it in one file of mode 0600 only', async () => {
  const root = await mkdtemp(join(tmpdir(), 'kvorum-gossip-keys-'));
  const running = new Map<string, Server>();
  const [port] = await freePorts(1);
  const seed = `127.0.0.1:${port}`;
  const gossipKeysFile = join(root, 'gossip.key');
  const start = async (name: string, options: StartOptions): Promise<Server> => {
    const common = { clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0', diskReserveBytes: 0 };
    const dataDir = join(root, 'data', name);
    const timings = { ...fastTimings, gossipPreset: 'local', walSegmentBytes: 1 << 20 } as const;
    const node = await startServer({ ...common, ...timings, dataDir, gossipKeysFile, ...options });
    running.set(name, node);
    return node;
  };
  const inGossip = async (node: Server) => {
    let alive = 0;
    await waitFor(() => {
      void node.cluster.members().then(({ members }) => {
        alive = members.filter(({ gossip }) => gossip === 'alive').length;
      });
      return alive === 3 ? true : undefined;
    }, 'three nodes in gossip');
  };
  try {
    await writeFile(gossipKeysFile, `${oldKey}\n`);
    const first = await start('a', { bootstrap: true, gossipAddress: seed });
    for (const name of ['b', 'c']) await start(name, { join: seed, gossipAddress: '127.0.0.1:0' });
    await inGossip(first);
    const url = `http://${first.clientAddress}/cluster/gossip-keys`;
    const answer = await fetch(`${url}/rotate`, { method: 'PUT', body: newKey });
    const text = await answer.text();
    assert.equal(answer.status, 200, text);
    assert.equal(JSON.parse(text).isSame, true);
    await running.get('b')?.close();
    const again = await start('b', { join: seed, gossipAddress: '127.0.0.1:0' });
    await inGossip(again);
    const logs = await Promise.all([...running.values()].map((node) => node.metricsText()));
    for (const node of running.values()) await node.close();
    running.clear();
    const secrets = [oldKey, newKey].flatMap((key) => [Buffer.from(key), Buffer.from(key, 'base64')]);
    const holds = (bytes: Buffer) => secrets.some((secret) => bytes.includes(secret));
    assert.ok(!holds(Buffer.from(logs.join())));
    const found: string[] = [];
    for (const path of await filesBelow(join(root, 'data'))) {
      if (!holds(await readFile(path))) continue;
      found.push(path.slice(root.length));
      assert.equal((await stat(path)).mode & 0o777, 0o600, path);
    }
    assert.deepEqual(
      found.sort(),
      ['a', 'b', 'c'].map((name) => `/data/${name}/GOSSIP_KEYS`),
    );
  } finally {
    for (const node of running.values()) await node.close();
    await rm(root, { recursive: true, force: true });
  }
});
