import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import { STALL_MS } from '../storage/snapshots/send-limit.js';

test('a slow backup keeps its place, and one that nobody reads gives it to the next', async (t) => {
  const cluster = await PlacedCluster.of(t, { node: { heartbeatMs: 500, electionTimeoutMs: 2_000 } });
  await cluster.fill(1, 12, 500_000);
  const open = () => cluster.drive(cluster.node(1).kv.backup());
  const slow = (await open()).chunks[Symbol.asyncIterator]();
  for (let reads = 0; reads < 2; reads += 1) {
    assert.equal((await cluster.drive(slow.next())).done, false);
    await cluster.pass(STALL_MS - 5_000);
    await assert.rejects(open(), { code: 'TOO_MANY_REQUESTS' });
  }
  await cluster.pass(5_000);
  const next = await open();
  await assert.rejects(cluster.drive(slow.next()), { code: 'SNAPSHOT_TOO_SLOW' });
  await assert.rejects(open(), { code: 'TOO_MANY_REQUESTS' });
  next.close();
});
