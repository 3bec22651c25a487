/** Recovering shards that have lost their majority while the cluster runs, in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type KvorumError, slotOf } from '@kvorum/protocol';
import type { Failpoint } from '../env/failpoints.js';
import { type ShardRow, shardsHeldBy } from '../registry/placement.js';
import { PlacedCluster, type PlacedClusterOptions } from '../node/replicas/testing/placed-cluster.js';
import type { Machine } from '../testing/machines/machine.js';
import type { RecoverOptions } from './recover-keyspace.js';

const BILLION = 1_000_000_000;
const keys = Array.from({ length: 24 }, (_, at) => Buffer.from(`k${at}`));

/** Five voters, so that shard 0 outlives two of them. `row` is the first shard of the keyspace `a`. */
async function filled(t: TestContext, replicas: number, shards?: number, options?: PlacedClusterOptions) {
  const cluster = await PlacedCluster.of(t, { ...options, nodes: 5 });
  const info = await cluster.drive(cluster.node(1).cluster.keyspaces.create('a', { replicas, shards }));
  for (const { id } of info.shards) await cluster.settle(id, replicas);
  await cluster.drive(Promise.all(keys.map((key) => cluster.node(1).keyspace('a').put(key, key))));
  await cluster.pass(100);
  const row =
    cluster
      .registry(1)
      .local()
      .placement.shards.get(info.shards[0]?.id ?? 0) ?? assert.fail();
  const outsider = cluster.ids.find((id) => !row.holders.includes(id)) ?? assert.fail();
  const survey = () => cluster.drive(cluster.node(outsider).recoverKeyspace('a'));
  const recover = (given: RecoverOptions) => cluster.drive(cluster.node(outsider).recoverKeyspace('a', given));
  const finish = async (): Promise<void> => {
    for (let round = 0; (await survey()).shards.length > 0; round += 1) {
      assert.ok(round < 100, cluster.lines.slice(-20).join('\n'));
      await cluster.pass(100);
    }
  };
  const lose = async (ids: readonly number[]): Promise<readonly number[]> => {
    for (const id of ids) cluster.machine(id).kill();
    await cluster.pass(1_500);
    return ids;
  };
  const kv = () => cluster.node(outsider).keyspace('a');
  const count = async (): Promise<number> => (await cluster.drive(kv().count())).count;
  return { cluster, row, outsider, survey, recover, finish, lose, kv, count };
}

function keyIn({ slots }: ShardRow): Buffer {
  return keys.find((key) => slotOf(key) >= slots[0] && slotOf(key) < slots[1]) ?? assert.fail();
}

test('the surviving copy founds a successor with higher revisions, and the lost nodes are given up', async (t) => {
  const { cluster, row, outsider, survey, recover, finish, lose, kv, count } = await filled(t, 3, 4);
  const [key, [survivor = 0, ...others]] = [keyIn(row), row.holders];
  const { id: lease } = await cluster.drive(kv().grantLease(600_000, undefined, { key }));
  const historyId = cluster.node(outsider).historyId('a');
  const { cursor = assert.fail() } = await cluster.drive(kv().list());
  assert.deepEqual((await survey()).shards, []);
  await assert.rejects(recover({ lostNodes: others }), { message: /removes only nodes that no other node hears/ });

  const lostNodes = await lose(others);
  const invalid = [{ bumpRevision: 0 }, { bumpRevision: 1.5 }, { withoutCopy: 'none' }, { lostNodes: undefined }];
  for (const given of invalid) {
    const details = { field: Object.keys(given)[0], mayHaveHappened: false };
    await assert.rejects(recover({ lostNodes, ...given } as RecoverOptions), (error: KvorumError) => {
      const { field, mayHaveHappened } = error.details;
      assert.deepEqual([error.code, { field, mayHaveHappened }], ['INVALID_ARGUMENT', details]);
      return true;
    });
  }
  const { shards } = await survey();
  assert.ok(shards.length < 4);
  assert.deepEqual([shards[0]?.id, shards[0]?.copies.map(({ nodeId }) => nodeId)], [row.id, [survivor]]);
  await assert.rejects(recover({ lostNodes: lostNodes.slice(1) }), { message: /would also remove node \d for good/ });
  assert.equal(
    cluster
      .registry(outsider)
      .local()
      .nodes.get(lostNodes[1] ?? 0)?.state,
    'active',
  );
  await recover({ lostNodes });
  await finish();

  assert.equal(await count(), keys.length);
  assert.equal(cluster.node(outsider).historyId('a'), historyId);
  assert.ok((await cluster.drive(kv().put(key, key, { lease }))).revision > BILLION);
  await assert.rejects(cluster.drive(kv().get(key, { revision: 2 })), { code: 'COMPACTED' });
  const outdated = { code: 'COMPACTED', details: { field: 'cursor' } };
  await assert.rejects(cluster.drive(kv().list({ cursor })), outdated);
  await assert.rejects(cluster.drive(kv().watch({ cursor })), outdated);
  const registry = cluster.registry(outsider);
  const isFree = (id: number): boolean => shardsHeldBy(registry.local().placement, id).length === 0;
  await cluster.until(() => lostNodes.every(isFree), 'the other repairs');
  for (const id of lostNodes) assert.equal(registry.local().nodes.get(id)?.state, 'lost');
  // Together they were a majority of the old shard.
  for (const id of lostNodes) cluster.machine(id).start();
  for (let round = 0; round < 20; round += 1) {
    await cluster.pass(50);
    assert.deepEqual(cluster.running(row.id), []);
  }
});

test('the newest log wins, with the entries that it does not know to be committed', async (t) => {
  // With this window, the older entries are only on disk.
  const { cluster, row, recover, finish, lose, count } = await filled(t, 4, undefined, {
    node: { logWindowBytes: 1 << 20 },
  });
  const leader = await cluster.leader(row.id);
  const [behind = 0, ...others] = row.holders.filter((id) => id !== leader);
  for (const id of [behind, ...others]) cluster.machine(id).kill();
  const proposals = Array.from({ length: 12 }, async (_, at) => {
    await new Promise<void>((resolve) => cluster.clock.setTimer(5 * at, resolve));
    return cluster.propose(leader, row.id, 200_000);
  });
  await cluster.drive(Promise.all(proposals));
  await cluster.restart(behind);
  const lostNodes = await lose(others);
  const { shards } = await recover({ lostNodes });
  assert.deepEqual(
    shards[0]?.copies.map(({ nodeId }) => nodeId),
    [leader, behind],
  );
  await finish();
  assert.equal(await count(), keys.length + 12);
});

test('a shard without a copy waits for a choice; its revisions rise also after an earlier recovery', async (t) => {
  const { cluster, row, outsider, recover, finish, lose, kv, count } = await filled(t, 1);
  const backup: Uint8Array[] = [];
  await cluster.drive(
    (async () => {
      for await (const chunk of (await kv().backup()).chunks) backup.push(chunk.slice());
    })(),
  );
  const lostNodes = await lose(row.holders);
  assert.equal((await recover({ lostNodes })).shards[0]?.successor, null);
  assert.equal(
    cluster
      .registry(outsider)
      .local()
      .nodes.get(lostNodes[0] ?? 0)?.state,
    'active',
  );
  await recover({ lostNodes, withoutCopy: 'empty' });
  await finish();
  assert.equal(await count(), 0);
  const { revision } = await cluster.drive(kv().put(keyIn(row), Buffer.of()));
  assert.ok(revision > BILLION);

  const [next = assert.fail()] = cluster.registry(outsider).local().placement.shards.values();
  const other = cluster.node(cluster.ids.find((id) => ![...lostNodes, ...next.holders].includes(id)) ?? 0);
  async function* file(): AsyncGenerator<Uint8Array> {
    yield* backup;
  }
  const load = () => cluster.drive(other.restoreKeyspace('a', file(), { shard: next.id }));
  await assert.rejects(load(), { message: /does not wait for a backup/ });
  await cluster.drive(other.recoverKeyspace('a', { lostNodes: await lose(next.holders), withoutCopy: 'backup' }));
  assert.ok((await load()).bumpedRevision > 2 * BILLION);
  assert.equal((await cluster.drive(other.keyspace('a').count())).count, keys.length);
});

const points: readonly Failpoint[] = [
  'replicaBeforeFill',
  'replicaBeforeRecord',
  'replicaAfterRecord',
  'replicaBeforeTombstone',
  'replicaAfterTombstone',
];

for (const point of points) {
  test(`a recovery finishes after a power failure of the only survivor at ${point}`, async (t) => {
    let armed: Machine | undefined;
    const onHit = (machine: Machine, name: Failpoint): void => {
      if (name !== point || machine !== armed) return;
      armed = undefined;
      machine.cut();
    };
    const { cluster, row, outsider, recover, finish, lose, count } = await filled(t, 2, undefined, { onHit });
    const [survivor = 0, ...others] = row.holders;
    const lostNodes = await lose(others);
    armed = cluster.machine(survivor);
    const begun = Promise.allSettled([cluster.node(outsider).recoverKeyspace('a', { lostNodes })]);
    await cluster.until(() => armed === undefined, point);
    await cluster.drive(begun);
    await cluster.restart(survivor);
    await cluster.pass(500);
    await finish();
    assert.deepEqual((await recover({ lostNodes: [] })).shards, []);
    assert.equal(await count(), keys.length);
    await cluster.pass(500);
    assert.equal(await cluster.machine(survivor).disk.exists(`data/shards/shard-${row.id}`), false);
  });
}

test('a stopped shard stays stopped when its lost node returns, and can be recovered or dropped', async (t) => {
  for (const end of ['recover', 'drop']) {
    const { cluster, row, outsider, survey, recover, finish, count } = await filled(t, 2);
    // As after a command that ended between its steps.
    const stop = ({ placement }: { placement: { shards: ReadonlyMap<number, ShardRow> } }) => {
      const now = placement.shards.get(row.id) ?? assert.fail();
      return now.isStopped === true ? undefined : { shards: [{ ...now, isStopped: true as const }] };
    };
    await cluster.drive(cluster.registry(outsider).changePlacement(stop));
    const [holder = 0] = row.holders;
    cluster.machine(holder).cut();
    await cluster.restart(holder);
    await cluster.pass(1_000);
    assert.deepEqual([cluster.running(row.id), (await survey()).shards[0]?.copies.length], [[], 2]);
    await recover({ lostNodes: [] });
    if (end === 'drop') await cluster.drive(cluster.node(outsider).cluster.keyspaces.drop('a'));
    else {
      await finish();
      assert.equal(await count(), keys.length);
    }
    await cluster.pass(500);
    assert.deepEqual(await cluster.storing(row.id), []);
    assert.equal(cluster.registry(outsider).local().placement.shards.size, end === 'drop' ? 0 : 1);
  }
});
