/** Backups have no checksums in their records, so a restore adds them. In virtual time. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { hasChecksums, verifyContent, verifyOutline } from '@kvorum/core/kv/record-checksums.js';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';

test('restored records have checksums, and replicas are equal', async (t) => {
  const cluster = new PlacedCluster();
  t.after(() => cluster.end());
  await cluster.start();
  await cluster.create('orders', 3);
  const node = cluster.node(1);
  const [kv, key] = [node.keyspace('orders'), Buffer.from('key')];
  await cluster.drive(kv.put(key, key));
  await cluster.drive(kv.delete(key));
  await cluster.drive(kv.put(key, key, { ttlMs: 600_000 }));
  const backup = await cluster.drive(node.kv.backup().then(({ chunks }) => buffer(chunks)));
  const given = Buffer.from(backup);
  await cluster.drive(node.cluster.keyspaces.drop('orders'));
  const { shard } = await cluster.drive(node.restoreKeyspace('orders', Readable.from([given])));
  await cluster.settle(shard, 3);
  assert.deepEqual(given, backup);
  for (const id of cluster.ids) {
    const found: boolean[] = [];
    cluster.replica(id, shard)?.state.store.store.scan(2, 0, (main, sub, record) => {
      verifyOutline(main, sub, record);
      verifyContent(main, sub, record);
      return found.push(hasChecksums(record)) < 3;
    });
    assert.deepEqual(found, [true, true, true]);
  }
});
