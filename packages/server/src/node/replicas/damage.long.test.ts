/** Damaged values and disks that are put back, in `default` and in a placed shard: whole nodes in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { hasChecksums } from '@kvorum/core/kv/record-checksums.js';
import { operations } from '../../service/operations/operations.js';
import { installSnapshot } from '../../storage/snapshots/snapshot-decoder.js';
import { MemoryRevisionStore } from '../../storage/stores/memory-revision-store.js';
import { NodeFailedError } from '../errors.js';
import { executeOf, type KvorumNode } from '../kvorum-node.js';
import { PlacedCluster } from './testing/placed-cluster.js';

const key = Buffer.from('balance');
const other = Buffer.from('other');
const value = Buffer.from('1000');

async function setUp(t: TestContext, keyspace: string, nodes: number) {
  const cluster = await PlacedCluster.of(t, { nodes, node: { storeCheckIntervalMs: 1_000 } });
  const shard = keyspace === 'default' ? 1 : await cluster.create(keyspace, nodes);
  const replica = (id: number) => cluster.replica(id, shard) ?? assert.fail();
  const kv = (id: number) => cluster.node(id).keyspace(keyspace);
  await cluster.until(() => replica(1).machine?.featureLevel === FEATURE_LEVEL_MAX, 'the level');
  for (const each of [key, other]) await cluster.drive(kv(1).put(each, value));
  await cluster.pass(200);
  return {
    ...{ cluster, shard, replica, kv },
    read: async (id: number, wanted = key) =>
      Buffer.from((await cluster.drive(kv(id).get(wanted))).kv?.value ?? []).toString(),
    damage: (id: number): void => {
      replica(id).machine?.limitRing(Number.POSITIVE_INFINITY, 0);
      // A snapshot of a store in memory has the store's own arrays.
      const { source } = replica(id).state.openSnapshot() ?? assert.fail();
      source.scan(2, 0, (_main, _sub, record) => record.fill(0x39, -1).length === 0);
      source.close();
    },
    warnings: (id: number) => cluster.node(id).status().warnings.join(),
  };
}

/** Does what `kvorum serve` does. Resolves with the reason. */
async function joinsAnew(cluster: PlacedCluster, id: number): Promise<string> {
  const machine = cluster.machine(id);
  await cluster.until(() => machine.life?.failure !== undefined, 'the end of the node');
  const failure = machine.life?.failure;
  assert.ok(failure instanceof NodeFailedError && failure.isToJoinAnew, failure);
  machine.kill();
  await cluster.restart(id);
  await cluster.drive(cluster.node(id).ready(15_000));
  return failure.message;
}

async function backUp(node: KvorumNode, keyspace: string, shard: number) {
  const { chunks } = await executeOf(node)(operations.backup, {}, { keyspace, caller: 'local', timeoutMs: undefined });
  const store = new MemoryRevisionStore('backup');
  return { store, ...(await installSnapshot(chunks, shard, store)) };
}

for (const keyspace of ['default', 'orders']) {
  for (const finder of ['get', 'backup', 'increment']) {
    test(`${keyspace}: damage that is found by ${finder} is repaired, and no client sees it`, async (t) => {
      const { cluster, shard, replica, kv, read, damage } = await setUp(t, keyspace, 3);
      const leader = await cluster.leader(shard);
      const id = finder === 'increment' ? (leader % 3) + 1 : leader;
      const { guard } = replica(id);
      damage(id);
      if (finder === 'get') assert.equal(await read(id), '1000');
      else if (finder === 'backup')
        await assert.rejects(cluster.drive(backUp(cluster.node(id), keyspace, shard)), /checksum/);
      else await cluster.drive(kv(leader).increment(key));
      await cluster.until(() => guard.corruption !== undefined, 'the alarm');
      assert.equal(guard.corruption?.detail, 'a value of revision 2 does not match its checksum');
      await (keyspace === 'default' ? joinsAnew(cluster, id) : cluster.settle(shard, 3));
      for (const each of cluster.ids) assert.equal(await read(each), finder === 'increment' ? '1001' : '1000');
    });
  }

  test(`${keyspace}: the only copy serves its other keys, also after a restart, until the value is replaced`, async (t) => {
    const { cluster, shard, kv, read, damage, warnings } = await setUp(t, keyspace, 1);
    const compare = { key, rangeEnd: undefined, target: 'value', result: 'equal', operand: value } as const;
    const uses: readonly (() => Promise<unknown>)[] = [
      () => kv(1).increment(key),
      () => kv(1).expire(key, 1_000),
      () => kv(1).txn({ compares: [compare], success: [], failure: [] }),
      () => kv(1).get(key),
      async () => (await kv(1).watch({ fromRevision: 2 })).batches[Symbol.asyncIterator]().next(),
    ];
    damage(1);
    for (const round of ['running', 'restarted']) {
      for (const use of uses) await assert.rejects(cluster.drive(use()), { code: 'CORRUPT' }, String(use));
      await assert.rejects(cluster.drive(backUp(cluster.node(1), keyspace, shard)), /data is corrupt/);
      // Long enough for a background check.
      await cluster.pass(1_500);
      assert.equal(await read(1, other), '1000', round);
      assert.match(warnings(1), /has damaged values on this node \(modRevision 2\)/);
      await cluster.machine(1).stop();
      await cluster.restart(1);
      await cluster.drive(cluster.node(1).ready());
    }
    await cluster.drive(kv(1).compact((await cluster.drive(kv(1).put(key, value))).revision));
    await cluster.until(() => warnings(1) === '', 'the end of the warning');
    const { store, meta, rows } = await cluster.drive(backUp(cluster.node(1), keyspace, shard));
    assert.deepEqual([meta.featureLevel, rows], [4, 2]);
    store.scan(0, 0, (_main, _sub, record) => !hasChecksums(record) || assert.fail('a checksum in a backup'));
  });

  test(`${keyspace}: while another voter is down, the repair waits`, async (t) => {
    const { cluster, shard, replica, read, damage } = await setUp(t, keyspace, 3);
    await cluster.machine(3).stop();
    await cluster.pass(1_000);
    const { guard } = replica(1);
    damage(1);
    assert.equal(await read(1), '1000');
    await cluster.pass(1_500);
    assert.deepEqual([guard.corruption, await read(1, other)], [undefined, '1000']);
    await cluster.restart(3);
    await cluster.until(() => guard.corruption !== undefined, 'the repair');
    await (keyspace === 'default' ? joinsAnew(cluster, 1) : cluster.settle(shard, 3));
    assert.equal(await read(1), '1000');
  });

  test(`${keyspace}: a node whose disk is put back copies the data again`, async (t) => {
    const { cluster, shard, kv, read } = await setUp(t, keyspace, 3);
    const leader = await cluster.leader(shard);
    const id = (leader % 3) + 1;
    const older = cluster.machine(id).copyAfterCut(cluster);
    await cluster.drive(kv(leader).increment(key));
    await cluster.settle(shard, 3);
    cluster.machine(id).kill();
    cluster.machines[id - 1] = older;
    await cluster.restart(id);
    await cluster.until(() => cluster.alarms.some((line) => line.includes('older disk snapshot')), 'the alarm');
    await (keyspace === 'default' ? joinsAnew(cluster, id) : cluster.settle(shard, 3));
    assert.equal(await read(id), '1001');
  });
}

test('one of two replicas goes on, and asks the other; a value that both have lost fails at once', async (t) => {
  const { cluster, shard, read, damage } = await setUp(t, 'orders', 2);
  damage(1);
  assert.equal(await read(1), '1000');
  assert.equal((await cluster.drive(backUp(cluster.node(1), 'orders', shard))).rows, 2);
  damage(2);
  await assert.rejects(read(1), { code: 'CORRUPT' });
  assert.equal(await read(1, other), '1000');
});

test('a damaged value in default does not cost the only copy of another keyspace', async (t) => {
  const { cluster, replica, read, damage } = await setUp(t, 'default', 3);
  const id = await cluster.leader(await cluster.create('single', 1));
  damage(id);
  assert.equal(await read(id), '1000');
  await cluster.pass(1_500);
  assert.deepEqual([replica(id).guard.corruption, cluster.machine(id).life?.failure], [undefined, undefined]);
});
