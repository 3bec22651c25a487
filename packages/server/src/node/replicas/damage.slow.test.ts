/** Further cases of `damage.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messagesOf } from '../../testing/warnings.js';
import { joinsAnew, key, other, setUp, testRepair } from './testing/damage-rig.js';

for (const keyspace of ['default', 'orders'])
  for (const finder of ['backup', 'increment']) testRepair(keyspace, finder);

for (const keyspace of ['default', 'orders']) {
  test(`${keyspace}: a leader that is elected with the vote of an older disk goes on`, async (t) => {
    const { cluster, shard, replica, kv, read } = await setUp(t, keyspace, 3);
    const older = cluster.machine(3).copyAfterCut(cluster);
    await cluster.machine(2).stop();
    await cluster.pass(1_000);
    for (let n = 0; n < 20; n += 1) await cluster.drive(kv(1).increment(key));
    for (const id of [1, 3]) await cluster.machine(id).stop();
    cluster.machines[2] = older;
    for (const id of [2, 3]) await cluster.restart(id);
    // A leader of an earlier term would only be deposed.
    for (let n = 0; n < 3; n += 1) {
      const leader = await cluster.leader(shard);
      await cluster.drive(
        cluster
          .loop(leader)
          .requests(shard)
          .transferLeader(5 - leader, 2_000),
      );
    }
    await cluster.restart(1);
    await cluster.until(() => cluster.alarms.some((line) => line.includes('other nodes have lost')), 'the alarm');
    await cluster.pass(3_000);
    if (cluster.machine(1).life?.failure !== undefined) await joinsAnew(cluster, 1);
    await cluster.settle(shard, 3);
    assert.deepEqual(
      [replica(2).guard.corruption, replica(3).guard.corruption, await read(1)],
      [undefined, undefined, '1000'],
    );
    if (keyspace === 'default') return;
    assert.match(messagesOf(await cluster.drive(cluster.node(2).cluster.health()), 'DATA_KEPT'), /orders/);
  });
}

for (const keyspaces of [[], ['orders']]) {
  test(`a start that finds a damaged value in default gives a repaired node, with ${keyspaces.length} more keyspaces`, async (t) => {
    const { cluster, read, damage } = await setUp(t, 'default', 3, 3, 'off');
    for (const name of keyspaces) await cluster.create(name, 3);
    damage(3);
    await cluster.machine(3).stop();
    await cluster.restart(3);
    assert.equal(cluster.node(3).status().nodeId, 4);
    await cluster.drive(cluster.node(3).ready(15_000));
    await cluster.pass(3_000);
    assert.deepEqual([cluster.machine(3).life?.failure, await read(3)], [undefined, '1000']);
  });
}

test('a start ends also if another voter stops just when the repair has begun', async (t) => {
  const { cluster, damage, warning } = await setUp(t, 'default', 3, 3, 'off');
  const orders = await cluster.create('orders', 3);
  damage(3);
  await cluster.machine(3).stop();
  const life = cluster.machine(3).start();
  const hasBegun = () => cluster.replica(3, 1)?.guard.corruption !== undefined;
  await cluster.until(() => hasBegun() && cluster.replica(3, orders)?.leader !== undefined, 'the repair');
  cluster.machine((await cluster.leader(orders)) === 1 ? 2 : 1).kill();
  await cluster.until(() => life.node !== undefined, 'the start');
  assert.equal(cluster.node(3).status().nodeId, 3);
  await cluster.fill(orders, 1);
  await cluster.until(() => /do not restart/.test(warning(3, 'REPLICA_CORRUPT')), 'the advice');
});

test('a node with a replaced disk, and the others, log each refusal at its address once', async (t) => {
  // Its old id stays a member, because a keyspace has no other replica.
  const { cluster, holder } = await setUp(t, 'orders', 3, 1);
  cluster.machine(holder).wipe();
  await cluster.restart(holder);
  await cluster.pass(6_000);
  const refusals = () => cluster.lines.filter((line) => /refused (a|the) connection/.test(line));
  const first = refusals();
  await cluster.pass(12_000);
  assert.ok(first.length > 0);
  assert.deepEqual(refusals(), first);
});

test('a leader with a damaged value hands over, so that its shard gets the replica that allows the repair', async (t) => {
  const { cluster, shard, replica, read, damage } = await setUp(t, 'orders', 3, 2);
  const id = await cluster.leader(shard);
  const { guard } = replica(id);
  damage(id);
  assert.equal(await read(id), '1000');
  await cluster.alter('orders', 3);
  await cluster.until(() => guard.corruption !== undefined, 'the repair');
  await cluster.settle(shard, 3);
});

for (const finder of ['get', 'recovery']) {
  test(`with consent, a shard is recovered without the key whose damage a ${finder} has found`, async (t) => {
    const { cluster, shard, holder, read, damage } = await setUp(t, 'orders', 3, 2, 'off');
    const lostNodes = cluster.running(shard).filter((id) => id !== holder);
    const node = cluster.node(holder);
    await cluster.pass(1_000);
    damage(holder);
    if (finder === 'get') await read(holder);
    for (const id of lostNodes) cluster.machine(id).kill();
    await cluster.pass(1_500);
    await cluster.drive(node.recoverKeyspace('orders', { lostNodes }));
    await cluster.pass(1_000);
    const [refused] = (await cluster.drive(node.recoverKeyspace('orders'))).shards;
    assert.deepEqual([refused?.successor, refused?.copies[0]?.isCorrupt], [null, true]);
    await cluster.drive(node.recoverKeyspace('orders', { lostNodes, acceptCorrupt: true }));
    await cluster.until(() => !cluster.registry(holder).local().placement.shards.has(shard), 'the successor');
    assert.deepEqual([await read(holder), await read(holder, other)], ['', '1000']);
    assert.match(cluster.lines.join('\n'), /leaves out keys .*balance/);
  });
}
