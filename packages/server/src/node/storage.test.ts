import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { type StartOptions, startServer } from './start.js';
import { startCluster } from '../testing/cluster.js';

const KIB = 1024;

/** More rounds than any machine needs until the log has removed its first segment. */
const ROUNDS_MAX = 60;

test("a node's log stays near its retention, even if the system shard is idle", async () => {
  const bounds = { walSegmentBytes: 64 * KIB, logRetainBytes: 64 * KIB, logRetainBytesNode: 64 * KIB };
  const cluster = await startCluster(3, bounds);
  try {
    const leader = await cluster.leader();
    await leader.ready();
    const walPath = join(cluster.dataDir(leader.status().nodeId), 'wal');
    const segments = async () => (await readdir(walPath)).sort();
    const [first = ''] = await segments();
    const value = 'x'.repeat(16 * KIB);
    let rounds = 0;
    do {
      for (let i = 0; i < 16; i++) await leader.put(`key-${i}`, value);
      rounds++;
    } while ((await segments()).includes(first) && rounds < ROUNDS_MAX);
    assert.ok(rounds < ROUNDS_MAX, `the first segment is still there after ${rounds * 256} KiB`);
  } finally {
    await cluster.close();
  }
});

test('a node whose log was deleted does not start, whatever else is left: it could vote again, or create a separate cluster', async () => {
  const root = await mkdtemp(join(tmpdir(), 'kvorum-no-log-'));
  const ways: Record<string, StartOptions> = {
    alone: {},
    bootstrap: { bootstrap: true, peerAddress: '127.0.0.1:0', gossipAddress: '127.0.0.1:0' },
  };
  try {
    for (const [name, way] of Object.entries(ways)) {
      const dataDir = join(root, name);
      const options = { dataDir, clientAddress: 'off', diskReserveBytes: 0, walSegmentBytes: 64 * KIB, ...way };
      const node = await startServer(options);
      await node.ready();
      await node.put('key', 'value');
      await node.close();
      const again = await startServer(options);
      await again.ready();
      await again.close();
      for (const folder of ['wal', 'shards']) {
        await rm(join(dataDir, folder), { recursive: true });
        await assert.rejects(startServer(options), { code: 'DATA_DIR_DAMAGED' }, `${name} without ${folder}`);
      }
      await mkdir(join(dataDir, 'wal', 'lost+found'), { recursive: true });
      await assert.rejects(
        startServer(options),
        { code: 'DATA_DIR_DAMAGED', message: /not mounted, put it back/ },
        `${name} with a new disk for the log`,
      );
    }
  } finally {
    await rm(root, { recursive: true, force: true });
  }
});
