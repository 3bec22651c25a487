/** Further cases of `outvoted-nodes.long.test.ts`. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../registry/placement.js';
import { DiskCluster } from './replicas/testing/disk-cluster.js';
import { handAround, readyIds, serveUntil } from './replicas/testing/outvoting.js';

for (const shard of [DEFAULT_SHARD, SYSTEM_SHARD]) {
  test(`two nodes that are outvoted in shard ${shard} join anew one after the other`, async (t) => {
    const cluster = await DiskCluster.of(t, { nodes: 5, shards: 1 });
    await cluster.create('small', 3, { shards: 8 });
    const { shards, keyspaces } = cluster.registry(1).local().placement;
    const small = keyspaces.get('small')?.shards ?? [];
    for (const id of small) await cluster.settle(id, 3);
    const pairs = small.map((id) => shards.get(id)?.planned ?? []);
    const late = pairs[0]?.slice(-2) ?? [];
    const early = cluster.ids.filter((id) => !late.includes(id));
    const keys = Array.from({ length: 40 }, (_, at) => Buffer.from(`key-${at}`));
    await cluster.drive(Promise.all(keys.map((key) => cluster.node(1).keyspace('small').put(key, key))));
    await cluster.pass(200);

    const older = early.map((id) => [id, cluster.snapshot(id)] as const);
    await handAround(cluster, shard, early);
    for (const id of late) cluster.machine(id).kill();
    for (const [id, disk] of older) cluster.putBack(id, disk);
    for (const id of early) await cluster.restart(id);
    const [first = 0] = early;
    await cluster.write(first, 10);
    await cluster.drive(cluster.node(first).cluster.keyspaces.create('later', { replicas: 1 }));
    for (const id of late) cluster.machine(id).start();

    await serveUntil(cluster, () => readyIds(cluster).filter((id) => id > 5).length === 2);
    for (const id of small) await cluster.settle(id, 3);
    assert.equal((await cluster.drive(cluster.node(first).keyspace('small').count())).count, keys.length);
  });
}

for (const [nodes, shards] of [
  [5, 1],
  [5, 8],
  [3, 8],
] as const) {
  test(`a keyspace that the others have lost neither runs nor holds a node back: ${nodes} nodes, ${shards} ids used again`, async (t) => {
    const cluster = await DiskCluster.of(t, { nodes, shards: 1 });
    const early = cluster.ids.slice(0, (nodes + 1) / 2);
    const late = cluster.ids.slice(early.length);
    const older = early.map((id) => [id, cluster.snapshot(id)] as const);
    await cluster.create('lost', 3, { shards: 8 });
    for (const id of cluster.registry(1).local().placement.keyspaces.get('lost')?.shards ?? []) {
      await cluster.settle(id, 3);
      await cluster.fill(id, 20);
    }
    await cluster.pass(200);

    for (const id of late) cluster.machine(id).kill();
    for (const [id, disk] of older) cluster.putBack(id, disk);
    for (const id of early) await cluster.restart(id);
    await cluster.write(1, 10);
    await cluster.drive(cluster.node(1).cluster.keyspaces.create('later', { replicas: shards === 1 ? 1 : 3, shards }));
    await cluster.pass(1_000);
    for (const id of late) cluster.machine(id).start();

    const ran = new Set<string>();
    await serveUntil(cluster, () => {
      for (const { life } of cluster.machines)
        for (const { keyspace } of life?.node?.status().shards ?? []) ran.add(keyspace);
      return readyIds(cluster).filter((id) => id > nodes).length === late.length;
    });
    assert.equal((await cluster.drive(cluster.node(1).keyspace('later').count())).count, 0);
    assert.ok(ran.has('later') && !ran.has('lost'));
  });
}

test('a node that is outvoted in the system shard joins anew when the dead voter of its shards is replaced', async (t) => {
  const cluster = await DiskCluster.of(t, { nodes: 5, shards: 1, node: { deadNodeGraceMs: 10_000 } });
  await cluster.create('small', 3, { shards: 8 });
  const small = cluster.registry(1).local().placement.keyspaces.get('small')?.shards ?? [];
  for (const id of small) await cluster.settle(id, 3);
  const [outvoted = 0, dead = 0] =
    cluster
      .registry(1)
      .local()
      .placement.shards.get(small[0] ?? 0)?.planned ?? [];
  await handAround(cluster, small[0] ?? 0, [outvoted]);
  cluster.machine(dead).kill();
  cluster.replica(outvoted, SYSTEM_SHARD)?.guard.stopFor('test', { hasLostWrites: true });
  await cluster.serve(5_000);
  assert.equal(cluster.machine(outvoted).life?.node?.status().nodeId, outvoted);
  await serveUntil(cluster, () => (cluster.machine(outvoted).life?.node?.status().nodeId ?? 0) > 5);
  const via = cluster.ids.find((id) => id !== outvoted && id !== dead) ?? 0;
  assert.equal((await cluster.drive(cluster.node(via).keyspace('small').count())).count, 0);
});

for (const then of ['stays', 'is dropped'] as const) {
  test(`all voters of a shard are outvoted in the system shard, and join anew: its keyspace ${then}`, async (t) => {
    const cluster = await DiskCluster.of(t, { nodes: 7, shards: 1, node: { voters: 7 } });
    await cluster.create('small', 3);
    const [shard = 0] = cluster.registry(1).local().placement.keyspaces.get('small')?.shards ?? [];
    await cluster.settle(shard, 3);
    await cluster.fill(shard, 20);
    const { planned = [] } = cluster.registry(1).local().placement.shards.get(shard) ?? {};
    const via = cluster.ids.find((id) => !planned.includes(id)) ?? 0;
    await handAround(cluster, SYSTEM_SHARD, [via]);
    const { count } = await cluster.drive(cluster.node(via).keyspace('small').count());

    for (const id of planned) cluster.replica(id, SYSTEM_SHARD)?.guard.stopFor('test', { hasLostWrites: true });
    const dropped = then === 'is dropped' ? cluster.node(via).cluster.keyspaces.drop('small') : undefined;
    await serveUntil(cluster, () => readyIds(cluster).filter((id) => id > 7).length === 3);
    await cluster.drive(Promise.resolve(dropped));
    if (dropped === undefined)
      assert.equal((await cluster.drive(cluster.node(via).keyspace('small').count())).count, count);
    else await serveUntil(cluster, () => !cluster.registry(via).local().placement.keyspaces.has('small'));
  });
}

/** Five nodes. Of the three with the keyspace, one is down, and one differs from the majority in `default`. */
async function outvoteNeededNode(t: TestContext, hasLostWrites = false) {
  const cluster = await DiskCluster.of(t, { nodes: 5, shards: 1 });
  const small = await cluster.create('small', 3);
  await cluster.settle(small, 3);
  const [outvoted = 0, down = 0] = cluster.registry(1).local().placement.shards.get(small)?.planned ?? [];
  cluster.machine(down).kill();
  const accusation = { cause: 'minority', differsIn: 'content' } as const;
  const guard = cluster.replica(outvoted, DEFAULT_SHARD)?.guard;
  if (hasLostWrites) guard?.stopFor('test', { hasLostWrites });
  else guard?.execute([{ kind: 'stop', index: 1, accusation, suspects: [outvoted] }]);
  return { cluster, small, outvoted, down };
}

for (const [afterMs, hasLostWrites] of [
  [100, false],
  [5_000, true],
] as const) {
  test(`a needed node keeps its vote if it is killed ${afterMs} ms after it was outvoted in default`, async (t) => {
    const { cluster, small, outvoted, down } = await outvoteNeededNode(t, hasLostWrites);
    await cluster.pass(afterMs);
    cluster.machine(outvoted).kill();
    await cluster.restart(outvoted);
    assert.equal(cluster.node(outvoted).status().nodeId, outvoted);
    await cluster.fill(small, 1);
    await cluster.restart(down);
    await serveUntil(cluster, () => readyIds(cluster).includes(6));
  });
}

test('the start of an outvoted node that is no longer needed gives a new node', async (t) => {
  const { cluster, outvoted, down } = await outvoteNeededNode(t);
  await cluster.pass(3_000);
  cluster.machine(outvoted).kill();
  await cluster.restart(down);
  await cluster.restart(outvoted);
  assert.equal(cluster.node(outvoted).status().nodeId, 6);
});
