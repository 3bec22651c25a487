import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import { snapshotSendMsMax, STALL_MS } from '../storage/snapshots/send-limit.js';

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

test('beyond its time limit, a backup goes on while it is read, also from a spool', async (t) => {
  const node = { heartbeatMs: 500, electionTimeoutMs: 2_000, diskReserveBytes: 1 };
  const cluster = await PlacedCluster.of(t, { node });
  await cluster.fill(1, 40, 100_000);
  await cluster.fill(await cluster.create('other', 3), 40, 100_000);
  // Longer steps, so that half an hour passes quickly.
  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 250) {
      cluster.clock.advance(250);
      await new Promise(setImmediate);
    }
  };
  const readers = await Promise.all(
    [undefined, 'other'].map(async (keyspace, at) =>
      (await cluster.drive(cluster.node(at + 1).kv.backup({ keyspace }))).chunks[Symbol.asyncIterator](),
    ),
  );
  const readAll = () => cluster.drive(Promise.allSettled(readers.map((reader) => reader.next())));
  for (let ms = 0; ms < snapshotSendMsMax(0) + 2 * STALL_MS; ms += STALL_MS - 5_000) {
    for (const read of await readAll()) assert.equal(read.status === 'fulfilled' && read.value.done, false);
    await pass(STALL_MS - 5_000);
  }
  await pass(2 * STALL_MS);
  assert.deepEqual(
    (await readAll()).map(({ status }) => status),
    ['rejected', 'rejected'],
  );
});
