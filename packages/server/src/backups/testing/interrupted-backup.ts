/** A backup in virtual time that waits while a test causes a fault. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { PlacedCluster } from '../../node/replicas/testing/placed-cluster.js';
import { verifyBackup } from '../../storage/snapshots/verify-backup.js';

/** The keyspace `a` is larger than the memory of a spool, and `outsider` has no replica of it. */
export async function setUp(t: TestContext, replicas: number) {
  const cluster = await PlacedCluster.of(t, { nodes: 4, node: { walSegmentBytes: 1 << 20 } });
  const shard = await cluster.create('a', replicas);
  await cluster.fill(shard, 10, 500_000);
  const holders = cluster.running(shard);
  const outsider = cluster.ids.find((id) => !holders.includes(id)) ?? assert.fail();
  /** Runs `fault` when the node has read most of the shard. Resolves with the records of the backup. */
  const backUp = async (id: number, fault: () => Promise<unknown>): Promise<number | undefined> => {
    const { disk } = cluster.machine(id);
    const release = disk.faults.stall({ operation: 'remove', path: '.kvorum-' });
    const { chunks } = await cluster.drive(cluster.node(id).kv.backup());
    const verified = verifyBackup(chunks);
    await cluster.until(() => disk.files().some(({ path }) => path.includes('.kvorum-')), 'the spool');
    await fault();
    release();
    const { keyspaces } = await cluster.drive(verified);
    assert.doesNotMatch(cluster.alarms.join(), /bug in kvorum/);
    return keyspaces[1]?.records;
  };
  return { cluster, shard, holders, outsider, backUp };
}
