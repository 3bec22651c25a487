/** Damaged values and disks that are put back, in `default` and in a placed shard: whole nodes in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasChecksums } from '@kvorum/core/kv/record-checksums.js';
import { applyRecovery, planRecovery, saveRecoverable } from '../../recovery/recover.js';
import { readSaved } from '../../recovery/saved-keyspaces.js';
import { backUp, joinsAnew, key, other, setUp, testRepair, value } from './testing/damage-rig.js';

for (const keyspace of ['default', 'orders']) testRepair(keyspace, 'get');

for (const keyspace of ['default', 'orders']) {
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
    assert.deepEqual([meta.featureLevel, rows], [7, 2]);
    store.scan(0, 0, (_main, _sub, record) => !hasChecksums(record) || assert.fail('a checksum in a backup'));
  });

  test(`${keyspace}: the only copy refuses to increment a damaged value, also if the cache has the right one`, async (t) => {
    const { cluster, kv, replica, read, damage, warning } = await setUp(t, keyspace, 1, 1, 'off');
    replica(1).machine?.limitRing(Number.POSITIVE_INFINITY, 0);
    assert.equal(await read(1), '1000');
    damage(1);
    assert.equal(await read(1), '1000');
    await assert.rejects(cluster.drive(kv(1).increment(key)), { code: 'CORRUPT' });
    assert.match(warning(1, 'VALUES_DAMAGED'), /\(modRevision 2\)/);
    await cluster.drive(kv(1).increment(other));
    assert.equal(await read(1, other), '1001');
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

for (const mend of ['put', 'delete'] as const) {
  test(`new replicas that wait for the only copy get it after a ${mend} of its damaged value`, async (t) => {
    const { cluster, shard, holder, replica, kv, read, damage } = await setUp(t, 'orders', 3, 1);
    damage(holder);
    await assert.rejects(read(holder), { code: 'CORRUPT' });
    await cluster.alter('orders', 3);
    await cluster.until(() => replica(holder).guard.blocksSnapshot, 'a refused snapshot');
    const { revision } = await cluster.drive<{ revision: number }>(
      mend === 'put' ? kv(holder).put(key, value) : kv(holder).delete(key),
    );
    await cluster.drive(kv(holder).compact(revision));
    await cluster.settle(shard, 3);
    assert.deepEqual(cluster.keyCounts(shard), mend === 'put' ? [2, 2, 2] : [1, 1, 1]);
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

for (const keyspace of ['default', 'orders']) {
  test(`${keyspace}: a value is called lost only when each replica has said that it is damaged`, async (t) => {
    const { cluster, shard, kv, read, damage } = await setUp(t, keyspace, 2);
    const details = { field: 'value', mayHaveHappened: false };
    for (const id of cluster.running(shard)) damage(id);
    await assert.rejects(read(1), {
      message: /^no node has an intact copy: a value of revision 2 does not match its checksum; write its key again/,
      details: { ...details, allowed: 'a new value, or a delete' },
    });
    await cluster.machine(2).stop();
    await assert.rejects(cluster.drive(kv(1).get(key, { consistency: 'serializable' })), { code: 'CORRUPT', details });
  });
}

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
