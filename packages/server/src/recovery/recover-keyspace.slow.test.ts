/** Further cases of `recover-keyspace.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failpoint } from '../env/failpoints.js';
import type { ShardRow } from '../registry/placement.js';
import type { Machine } from '../testing/machines/machine.js';
import { filled, keys } from './testing/lost-majority.js';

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
