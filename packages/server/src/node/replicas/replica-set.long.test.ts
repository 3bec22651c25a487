import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { encodeDelete } from '@kvorum/core/kv/command.js';
import { CorruptError } from '@kvorum/core/kv/errors.js';
import { newMessage } from '@kvorum/core/raft/message.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { shardWrite } from '../../registry/placement-rows.js';
import { createKv } from '../../service/kv-facade.js';
import type { Failure } from '../../shard/outcome.js';
import { openFixture } from '../../storage/wal/testing/wal-fixture.js';
import { misreadPut } from '../../testing/misread.js';
import { executeOf } from '../server.js';
import { PlacedCluster } from './testing/placed-cluster.js';

test('a new shard gets the newest level, and its first founder leads long before an election timeout', async (t) => {
  const cluster = await PlacedCluster.of(t, { node: { electionTimeoutMs: 1_000 } });
  const created = cluster.node(1).cluster.keyspaces.create('a');
  await cluster.until(() => cluster.running(2).length > 0, 'a founder');
  const foundedMs = cluster.clock.nowMs();
  const leader = await cluster.leader(2);
  assert.ok(cluster.clock.nowMs() - foundedMs < 100);
  await cluster.drive(created);
  await cluster.settle(2, 3);
  const { keyspaces, shards } = cluster.registry(1).local().placement;
  assert.equal(leader, shards.get(2)?.founders[0]);
  const { featureLevel, historyId } = cluster.replica(1, 2)?.machine ?? {};
  assert.deepEqual([featureLevel, historyId], [FEATURE_LEVEL_MAX, keyspaces.get('a')?.id]);
  assert.deepEqual(
    cluster.lines.filter((line) => line.includes('snapshot')),
    [],
  );
});

test('replicas leave and return with all keys, also across restarts; a dropped keyspace leaves no files', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 3);
  for (const round of [1, 2]) {
    await cluster.fill(shard, 100);
    await cluster.alter('a', 1);
    await cluster.settle(shard, 1);
    assert.deepEqual(await cluster.storing(shard), cluster.running(shard));
    await cluster.fill(shard, 100);
    if (round === 2) {
      for (const machine of cluster.machines) machine.cut();
      await cluster.start();
      await cluster.settle(shard, 1);
    }
    await cluster.alter('a', 3);
    await cluster.settle(shard, 3);
    assert.deepEqual(cluster.keyCounts(shard), Array(3).fill(200 * round));
  }
  await cluster.drive(cluster.node(1).cluster.keyspaces.drop('a'));
  await cluster.settle(shard, 0);
  assert.deepEqual(await cluster.storing(shard), []);
});

test('a starting node serves without its placed replicas until it has read the registry', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 3);
  await cluster.fill(shard, 10);
  for (const machine of cluster.machines) await machine.stop();
  await cluster.restart(1);
  await cluster.pass(6_000);
  assert.deepEqual(cluster.running(shard), []);
  await cluster.restart(2);
  await cluster.until(() => cluster.running(shard).length === 2, 'the replicas');
  assert.deepEqual(cluster.keyCounts(shard), [10, 10]);
});

test('the registry alone deletes nothing: neither a row without the node, nor a missing row', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 3);
  await cluster.fill(shard, 10);
  const before = cluster.ids.map((id) => cluster.replica(id, shard));
  const registry = cluster.registry(1);
  const row = registry.local().placement.shards.get(shard) ?? assert.fail();
  assert.ok(await cluster.drive(registry.replaceShard(row, { ...row, holders: [1] })));
  await cluster.pass(1_000);
  assert.ok(cluster.ids.every((id, at) => cluster.replica(id, shard) === before[at]));

  const command = encodeDelete(new TextEncoder().encode(shardWrite(row, 0).key));
  await cluster.drive(new Promise((resolve) => cluster.loop(1).requests(0).propose(command, 1_000, resolve)));
  await cluster.machine(3).stop();
  await cluster.restart(3);
  await cluster.pass(1_000);
  assert.deepEqual(
    [cluster.running(shard), await cluster.storing(shard)],
    [
      [1, 2],
      [1, 2, 3],
    ],
  );
  assert.ok(cluster.lines.some((line) => line.startsWith('node-3: this node has data of shards that')));
});

test('after a deletion and a restart, a node refuses old snapshots, and returns with its term and vote', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 3);
  const statuses = cluster.ids.map((id) => cluster.replica(id, shard)?.raw.basicStatus() ?? assert.fail());
  await cluster.alter('a', 2);
  await cluster.settle(shard, 2);
  const { id, term, vote, lastIndex } =
    statuses.find((one) => !cluster.running(shard).includes(one.id)) ?? assert.fail();
  // Until the segment with the tombstone is gone.
  for (let round = 0; round < 8; round += 1) await cluster.fill(1, 20, 1_000);
  assert.ok(!(await cluster.machine(id).disk.list('data/wal')).includes('0000000001.wal'));
  cluster.machine(id).cut();
  await cluster.restart(id);
  await cluster.pass(500);
  assert.equal(cluster.running(shard).length, 2, 'it does not found the shard again');

  const from = await cluster.leader(shard);
  const snapshot = { term, index: lastIndex, confState: confStateOf(cluster.ids), data: new Uint8Array(0) };
  const message = { ...newMessage('MsgSnap', id, from), term, snapshot };
  const chunks = { [Symbol.asyncIterator]: () => assert.fail('it is not read') };
  assert.equal(await cluster.loop(id).inbox.onSnapshot({ from, shard, message, chunks }), false);

  let returned: { readonly term: number; readonly vote: number } | undefined;
  cluster.loop(id).onAdded(({ raw }) => (returned = raw.basicStatus()));
  await cluster.alter('a', 3);
  await cluster.settle(shard, 3);
  assert.notEqual(vote, 0);
  assert.deepEqual([returned?.term, returned?.vote], [term, vote]);
});

test('the log forgets the tombstones of ended shards, also if they ended while the node was down', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const [kept, ended] = [await cluster.create('kept', 3), await cluster.create('ended', 3)];
  for (const name of ['kept', 'ended']) await cluster.alter(name, 1);
  for (const shard of [kept, ended]) await cluster.settle(shard, 1);
  const away = cluster.ids.find((id) => !cluster.running(ended).includes(id)) ?? assert.fail();
  await cluster.machine(away).stop();
  await cluster.drive(cluster.node(cluster.running(ended)[0] ?? 0).cluster.keyspaces.drop('ended'));
  await cluster.restart(away);
  await cluster.pass(500);
  for (let round = 0; round < 12; round += 1) await cluster.fill(1, 20, 1_000);
  await cluster.pass(500);
  for (const machine of cluster.machines) await machine.stop();
  for (const { disk } of cluster.machines) {
    const { recovered, wal } = await openFixture(disk.afterProcess(), {}, 'data/wal');
    await wal.close();
    assert.deepEqual(
      [...recovered.keys()].sort((a, b) => a - b),
      [0, 1, kept],
    );
  }
});

test('requests at a removed replica end at once, and only those that were sent may have happened', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 3);
  const id = await cluster.leader(shard);
  const loop = cluster.loop(id);
  const requests = loop.requests(shard);
  // Without the other replicas, nothing is committed.
  for (const other of cluster.ids.filter((one) => one !== id))
    cluster.loop(other).remove(cluster.replica(other, shard) ?? assert.fail(), () => undefined);
  const sent = cluster.propose(id, shard);
  await cluster.pass(10);
  const queued = cluster.propose(id, shard);
  const read = new Promise<Failure | undefined>((resolve) => requests.readBarrier(2_000, resolve, false));
  loop.remove(cluster.replica(id, shard) ?? assert.fail(), () => undefined);
  const late = new Promise((resolve) => requests.propose(encodeDelete(Uint8Array.of(1)), 2_000, resolve));
  const failure = (mayHaveHappened: boolean) => ({ kind: 'failure', reason: 'notMember', mayHaveHappened });
  assert.deepEqual(await Promise.all([sent, queued, read, late]), [true, false, false, false].map(failure));
  assert.equal(requests.machine(), 'notMember');
  await cluster.pass(100);
});

test('a replica that differs is copied again while its node goes on', async (t) => {
  let isMisreading = false;
  const misread = (shard: number, entry: Uint8Array) => (isMisreading && shard === 2 && misreadPut(entry, 1)) || entry;
  const comparison = { entries: 1_000, ms: 100 };
  for (const victim of [1, 2, 3]) {
    const deps = (id: number) => (id === victim ? { comparison, misread } : { comparison });
    const cluster = await PlacedCluster.of(t, { deps });
    const shard = await cluster.create('a', 3);
    const before = cluster.replica(victim, shard);
    isMisreading = true;
    await cluster.fill(shard, 10);
    await cluster.until(() => before?.isServing === false, 'the verdict');
    isMisreading = false;
    await cluster.settle(shard, 3);
    assert.notEqual(cluster.replica(victim, shard), before);
    assert.deepEqual(cluster.keyCounts(shard), [10, 10, 10]);
    assert.deepEqual(cluster.registry(1).local().placement.shards.get(shard)?.corrupt, []);
    assert.equal(cluster.node(victim).status().isReady, true);
  }
});

test('a read that finds its local replica corrupt is answered by another one, and a watch there misses nothing', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 3);
  const key = Uint8Array.of(1);
  for (const isLeader of [false, true]) {
    const leader = await cluster.leader(shard);
    const id = cluster.ids.find((one) => (one === leader) === isLeader) ?? assert.fail();
    const kv = cluster.node(id).keyspace('a');
    const watch = await cluster.drive(kv.watch({ key }));
    const first = await cluster.drive(kv.increment(key));
    const before = cluster.replica(id, shard);
    t.mock.method(before?.machine ?? assert.fail(), 'getValue', () => {
      throw new CorruptError('a record is missing');
    });
    assert.equal((await cluster.drive(kv.get(key))).kv?.modRevision, first.revision);
    assert.equal(before?.isServing, false);
    const second = await cluster.drive(kv.increment(key));
    const read = async (): Promise<readonly number[]> => {
      const revisions: number[] = [];
      for await (const { events } of watch.batches)
        if (revisions.push(...events.map((event) => event.kv.modRevision)) >= 2) break;
      return revisions;
    };
    assert.deepEqual(await cluster.drive(read()), [first.revision, second.revision]);
    await cluster.settle(shard, 3);
  }
});

test('a replica that cannot be opened is copied again, but stays if it is the only one', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const only = await cluster.create('only', 1);
  const [id = 0] = cluster.running(only);
  const damaged = await cluster.create('damaged', 3);
  const missing = await cluster.create('missing', 3);
  for (const shard of [only, damaged, missing]) await cluster.fill(shard, 10);
  const machine = cluster.machine(id);
  await machine.stop();
  machine.disk = machine.disk.afterProcess();
  for (const shard of [only, damaged])
    await machine.disk.placeFile(`data/shards/shard-${shard}/CURRENT`, Uint8Array.of(1));
  await machine.disk.remove(`data/shards/shard-${missing}`);
  await cluster.restart(id);
  for (const shard of [damaged, missing]) {
    await cluster.settle(shard, 3);
    assert.deepEqual(cluster.keyCounts(shard), [10, 10, 10]);
  }
  assert.deepEqual([cluster.running(only), await cluster.storing(only)], [[], [id]]);
  assert.deepEqual(cluster.registry(1).local().placement.shards.get(only)?.corrupt, [id]);
  await cluster.drive(cluster.node(1).cluster.keyspaces.drop('only'));
  await cluster.pass(500);
  assert.deepEqual(await cluster.storing(only), []);
});

test('a replica whose files were put back serves again, after its node has withdrawn the report', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 1);
  await cluster.fill(shard, 10);
  const [id = 0] = cluster.running(shard);
  const machine = cluster.machine(id);
  const path = `data/shards/shard-${shard}/CURRENT`;
  const sound = await machine.disk.readFile(path);
  const corrupt = () => cluster.registry(id).local().placement.shards.get(shard)?.corrupt;
  const restartWith = async (content: Uint8Array): Promise<void> => {
    await machine.stop();
    machine.disk = machine.disk.afterProcess();
    await machine.disk.placeFile(path, content);
    await cluster.restart(id);
  };
  await restartWith(Uint8Array.of(1));
  await cluster.until(() => corrupt()?.length === 1, 'the report');
  await restartWith(sound);
  const atStart = new Promise((resolve) => cluster.loop(id).onAdded(() => resolve(corrupt())));
  assert.deepEqual(await cluster.drive(atStart), []);
  await cluster.settle(shard, 1);
  assert.deepEqual(cluster.keyCounts(shard), [10]);
});

test('a keyspace compacts with the consent of its own replicas, whatever happens to other nodes', async (t) => {
  const cluster = await PlacedCluster.of(t);
  const shard = await cluster.create('a', 2);
  await cluster.drive(cluster.node(1).cluster.changeSettings({ history: '1m' }));
  const leader = await cluster.leader(shard);
  const follower = cluster.running(shard).find((id) => id !== leader) ?? assert.fail();
  await cluster.machine(cluster.ids.find((id) => id !== leader && id !== follower) ?? 0).stop();
  // A short list would hold no history.
  await cluster.fill(shard, 10, 10_000);
  const kvOf = (id: number) => createKv(executeOf(cluster.node(id)), 'a');
  const unread = await cluster.drive(kvOf(follower).list());
  await cluster.fill(shard, 10);
  await cluster.pass(65_000);
  assert.equal(cluster.replica(leader, shard)?.machine?.compactRevision, unread.revision);
});

test('a node sends and receives two snapshots at a time, within its rate, and all arrive', async (t) => {
  const cluster = await PlacedCluster.of(t, { node: { snapshotBytesPerSecond: 100_000 } });
  const shards: number[] = [];
  for (const name of 'abcdefghi') shards.push(await cluster.create(name, 3));
  await cluster.machine(3).stop();
  for (const shard of shards) await cluster.fill(shard, 40, 1_000);
  // The next flush cuts the logs.
  await cluster.pass(500);
  for (const shard of shards) await cluster.fill(shard, 1);
  await cluster.pass(200);
  await cluster.restart(3);
  const startMs = cluster.clock.nowMs();
  let sentMax = 0;
  await cluster.until(() => {
    const sent = (id: number) => shards.flatMap((shard) => cluster.replica(id, shard)?.snapshots.progress() ?? []);
    sentMax = Math.max(sentMax, sent(1).length, sent(2).length);
    return shards.every((shard) => cluster.replica(3, shard)?.machine?.keyCount === 41);
  }, 'the snapshots');
  assert.equal(sentMax, 2);
  assert.ok(cluster.clock.nowMs() - startMs > 1_000);
  assert.equal(cluster.lines.filter((line) => line.startsWith('node-3: copied all data')).length, shards.length);
});
