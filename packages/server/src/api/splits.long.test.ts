/** Splits on a real node, under callers that never retry. */
import assert from 'node:assert/strict';
import { createReadStream } from 'node:fs';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { keyIn, text } from '../forwarding/testing/sharded-rig.js';
import { startServer } from '../node/start.js';
import { verifyBackup } from '../storage/snapshots/verify-backup.js';

test('writes over HTTP happen once, and scheduled backups stay whole, while shards split', async (t) => {
  const backupDir = await mkdtemp(join(tmpdir(), 'kvorum-splits-'));
  const addresses = { clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' };
  const node = await startServer({ storage: 'memory', ...addresses, backupDir, backupEvery: 1_000, backupKeep: 100 });
  t.after(() => node.close().then(() => rm(backupDir, { recursive: true })));
  await node.ready();
  await node.cluster.keyspaces.create('s', { replicas: 1, shards: 1 });
  const keys = [0, 1, 2, 3].map((at) => keyIn(at, 4));
  let rounds = 0;
  const write = async (key: Uint8Array): Promise<void> => {
    const response = await fetch(`http://${node.clientAddress}/ks/s/kv/${text(key)}`, { method: 'PUT', body: 'v' });
    assert.ok(response.ok, await response.text());
    assert.equal((await node.keyspace('s').get(key)).kv?.version, rounds + 1);
  };
  const checked = new Set<string>();
  for (let isSaved = false; !isSaved; rounds += 1) {
    await Promise.all(keys.map(write));
    if (rounds === 0) await node.cluster.keyspaces.alter('s', { shards: 4 });
    for (const name of (await readdir(backupDir)).filter((one) => one.endsWith('.backup') && !checked.has(one))) {
      checked.add(name);
      const { keyspaces, missing } = await verifyBackup(createReadStream(join(backupDir, name)));
      const { shards = [], missingSlots = [] } = keyspaces.find((one) => one.name === 's') ?? {};
      assert.deepEqual([missing, missingSlots], [[], []]);
      if (shards.length > 1) assert.ok(shards.every(({ records }) => records > 0));
      isSaved ||= shards.length === 4;
    }
  }
});
