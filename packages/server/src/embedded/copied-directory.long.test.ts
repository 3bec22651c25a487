import assert from 'node:assert/strict';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fastTimings } from '../testing/cluster.js';
import { freePorts } from '../testing/free-ports.js';
import { type KvorumNode, type StartOptions, startNode } from './node.js';

test('nodes of one program restart on new ports, but a copy of one does not start beside it', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'kvorum-test-'));
  const nodes: KvorumNode[] = [];
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    await rm(root, { recursive: true });
  });
  const start = async (name: string, options: StartOptions): Promise<KvorumNode> => {
    const addresses = { clientAddress: 'off', peerAddress: '127.0.0.1:0', gossipAddress: '127.0.0.1:0' };
    const small = { diskReserveBytes: 0, walSegmentBytes: 1 << 20, ...fastTimings };
    const node = await startNode({ dataDir: join(root, name), ...addresses, ...small, ...options });
    nodes.push(node);
    return node;
  };
  const seed = `127.0.0.1:${(await freePorts(1))[0]}`;
  await start('first', { bootstrap: true, gossipAddress: seed });
  const before = await start('second', { join: seed });
  await before.put('key', 'before');
  await before.close();
  await cp(join(root, 'second'), join(root, 'copy'), { recursive: true });
  const after = await start('second', { join: seed });
  await after.put('key', 'after');
  assert.equal(after.status().nodeId, 2);
  // The copy has the former address, and learns the present one from the cluster.
  while ((await after.cluster.members()).members[1]?.peerAddress !== after.peerAddress) await after.put('key', 'again');
  await assert.rejects(start('copy', { join: seed }), { code: 'DATA_DIR_COPY' });
});
