/** Bytes of a value change in the LMDB file of a running node. */
import assert from 'node:assert/strict';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { defaultShardOf, startCluster } from './cluster.js';

const VALUE = 'a value that will be damaged';

async function damageValue(dataDir: string): Promise<void> {
  const file = await open(join(dataDir, 'shards/shard-1/store-1/data.mdb'), 'r+');
  const content = await file.readFile();
  // Earlier copies of its page are in the file, too.
  for (let at = content.indexOf(VALUE); at >= 0; at = content.indexOf(VALUE, at + 1)) await file.write('A', at);
  await file.close();
}

test('the node finds it in the background, stops, and gets the right value at its next start', async (t) => {
  const cluster = await startCluster(3, { storeCheckIntervalMs: 1000, heartbeatMs: 100, electionTimeoutMs: 700 });
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  await leader.put('key', VALUE);
  const { appliedIndex } = defaultShardOf(leader);
  const [victim = assert.fail()] = await cluster.followers();
  const { nodeId } = victim.status();
  await waitFor(() => defaultShardOf(victim).flushedIndex >= appliedIndex || undefined, 'the flush', {
    timeoutMs: 60_000,
  });
  await damageValue(cluster.dataDir(nodeId));

  await assert.rejects(victim.closed, {
    message:
      /corrupt \(shard 1: the background check found damage in the store: the records do not match their checksum\)/,
  });
  cluster.nodes.delete(nodeId);
  const again = await cluster.start(nodeId);
  await again.ready(60_000);
  assert.equal(Buffer.from((await again.get('key', { timeoutMs: 60_000 })).kv?.value ?? []).toString(), VALUE);
});
