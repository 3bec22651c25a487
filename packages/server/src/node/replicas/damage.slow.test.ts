/** Damaged values and disks that are put back, in `default` and in a placed shard: whole nodes in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { hasChecksums } from '@kvorum/core/kv/record-checksums.js';
import type { WarningCode } from '../../env/warnings.js';
import { messagesOf } from '../../testing/warnings.js';
import { applyRecovery, planRecovery, saveRecoverable } from '../../recovery/recover.js';
import { readSaved } from '../../recovery/saved-keyspaces.js';
import { operations } from '../../service/operations/operations.js';
import { installSnapshot } from '../../storage/snapshots/snapshot-decoder.js';
import { MemoryRevisionStore } from '../../storage/stores/memory-revision-store.js';
import { NodeFailedError } from '../errors.js';
import { executeOf, type KvorumNode } from '../kvorum-node.js';
import { PlacedCluster } from './testing/placed-cluster.js';

const key = Buffer.from('balance');
const other = Buffer.from('other');
const value = Buffer.from('1000');

async function setUp(
  t: TestContext,
  keyspace: string,
  nodes: number,
  replicas = nodes,
  storeCheckIntervalMs: number | 'off' = 1_000,
) {
  const cluster = await PlacedCluster.of(t, { nodes, node: { storeCheckIntervalMs } });
  const shard = keyspace === 'default' ? 1 : await cluster.create(keyspace, replicas);
  const replica = (id: number) => cluster.replica(id, shard) ?? assert.fail();
  const kv = (id: number) => cluster.node(id).keyspace(keyspace);
  const [holder = 0] = cluster.running(shard);
  await cluster.until(() => replica(holder).machine?.featureLevel === FEATURE_LEVEL_MAX, 'the level');
  for (const each of [key, other]) await cluster.drive(kv(1).put(each, value));
  await cluster.pass(200);
  return {
    ...{ cluster, shard, holder, replica, kv },
    read: async (id: number, wanted = key) =>
      Buffer.from((await cluster.drive(kv(id).get(wanted))).kv?.value ?? []).toString(),
    damage: (id: number): void => {
      replica(id).machine?.limitRing(Number.POSITIVE_INFINITY, 0);
      // A snapshot of a store in memory has the store's own arrays.
      const { source } = replica(id).state.openSnapshot() ?? assert.fail();
      source.scan(2, 0, (_main, _sub, record) => record.fill(0x39, -1).length === 0);
      source.close();
    },
    warning: (id: number, code: WarningCode) => messagesOf(cluster.node(id).status(), code),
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
    const { cluster, shard, kv, read, damage, warning } = await setUp(t, keyspace, 1);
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
      assert.match(warning(1, 'VALUES_DAMAGED'), /\(modRevision 2\)/);
      assert.ok(warning(1, 'VALUES_DAMAGED').includes(`kvorum compact --keyspace ${keyspace}.`));
      await cluster.machine(1).stop();
      await cluster.restart(1);
      await cluster.drive(cluster.node(1).ready());
    }
    await cluster.drive(kv(1).compact((await cluster.drive(kv(1).put(key, value))).revision));
    await cluster.until(() => cluster.node(1).status().problems.length === 0, 'the end of the warning');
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

test('one of two replicas goes on, and asks the other; a value that both have lost fails at once', async (t) => {
  const { cluster, shard, read, damage } = await setUp(t, 'orders', 2);
  damage(1);
  assert.equal(await read(1), '1000');
  assert.equal((await cluster.drive(backUp(cluster.node(1), 'orders', shard))).rows, 2);
  damage(2);
  await assert.rejects(read(1), { code: 'CORRUPT' });
  assert.equal(await read(1, other), '1000');
});

for (const role of ['voter', 'learner']) {
  test(`a damaged value in default does not cost a ${role} the only copy of a keyspace, also at a start`, async (t) => {
    const { cluster, replica, read, damage } = await setUp(t, 'default', role === 'voter' ? 3 : 4);
    await cluster.drive(cluster.node(1).cluster.setWantedVoters(3));
    await cluster.drive(cluster.node(1).cluster.keyspaces.create('single', { replicas: 1, shards: 4 }));
    await cluster.until(() => replica(1).raw.confState().voters.length === 3, 'three voters');
    await cluster.pass(1_000);
    const id = cluster.ids.find((each) => replica(each).membershipStatus().kind === role) ?? assert.fail();
    const count = async () => (await cluster.drive(cluster.node(id).keyspace('single').count())).count;
    await cluster.drive(cluster.node(id).keyspace('single').put(key, value));
    damage(id);
    for (const round of ['running', 'restarted']) {
      assert.equal(await read(id), '1000');
      await cluster.pass(1_500);
      assert.deepEqual([replica(id).guard.damagedRevisions, await count()], [[2], 1], round);
      await cluster.machine(id).stop();
      await cluster.restart(id);
      await cluster.drive(cluster.node(id).ready());
    }
    await cluster.alter('single', 3);
    await joinsAnew(cluster, id);
    assert.deepEqual([await read(id), await count()], ['1000', 1]);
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

test('after damage in the system shard, the node says how to get its only copies back', async (t) => {
  const { cluster, shard, holder, read, warning } = await setUp(t, 'orders', 3, 1);
  const machine = cluster.machine(holder);
  const { source } = cluster.replica(holder, 0)?.state.openSnapshot() ?? assert.fail();
  source.scan(2, 0, (_main, _sub, record) => record.fill(0x39, -1).length === 0);
  source.close();
  await joinsAnew(cluster, holder);
  assert.match(warning(holder, 'ONLY_COPY'), /orders: .* --save FILE --data-dir \/.*data,/);
  await machine.stop();
  await cluster.drive(saveRecoverable({ dataDirs: ['data'], file: 'saved' }, machine.offline()));
  await cluster.restart(holder);
  const node = cluster.node(holder);
  await cluster.drive(node.ready());
  await cluster.drive(node.recoverKeyspace('orders', { lostNodes: [holder], withoutCopy: 'backup' }));
  async function* file(): AsyncGenerator<Uint8Array> {
    yield await machine.disk.readFile('saved');
  }
  await cluster.drive(node.restoreKeyspace('orders', file(), { shard }));
  assert.equal(await read(holder), '1000');
  await cluster.until(() => warning(holder, 'ONLY_COPY') === '', 'the end of the warning');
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

test('a cluster is recovered from a copy with a damaged value, which is still not served', async (t) => {
  const { cluster, read, damage } = await setUp(t, 'default', 2);
  damage(1);
  for (const machine of cluster.machines) await machine.stop();
  const machine = cluster.machine(1);
  const { directories } = await cluster.drive(planRecovery(['data'], machine.offline()));
  assert.match(String(directories[0]?.shards[0]?.problems), /^these keys have damaged values: "balance"; /);
  await cluster.drive(applyRecovery({ dataDirs: ['data'] }, machine.offline()));
  const life = machine.start({ peers: undefined });
  await cluster.until(() => life.node?.status().isReady === true, 'the start');
  assert.equal(await read(1, other), '1000');
  await assert.rejects(read(1), { code: 'CORRUPT' });
});

for (const version of ['present', 'old']) {
  test(`a keyspace is saved without a damaged ${version} value; only the loss of a key needs consent`, async (t) => {
    const { cluster, kv, damage } = await setUp(t, 'orders', 1);
    damage(1);
    if (version === 'old') await cluster.drive(kv(1).put(key, value));
    const machine = cluster.machine(1);
    await machine.stop();
    const save = (acceptCorrupt: boolean) =>
      cluster.drive(saveRecoverable({ dataDirs: ['data'], file: 'saved', acceptCorrupt }, machine.offline()));
    const problem = version === 'old' ? '' : 'its only copy here has damaged values (--accept-corrupt takes it)';
    assert.equal((await save(false)).keyspaces[0]?.problem, problem);
    await save(true);
    // The other key, and the new value or the tombstone.
    assert.equal((await readSaved(machine.disk, 'saved')).keyspaces[0]?.records, 2);
  });
}
