/** Further cases of `backup-faults.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { verifyBackup } from '../storage/snapshots/verify-backup.js';
import { setUp } from './testing/interrupted-backup.js';

test('a backup reads a shard again after a rolling restart, a move, and the death of its replica', async (t) => {
  const { cluster, shard, holders, outsider, backUp } = await setUp(t, 3);
  const restart = async () => {
    await cluster.fill(shard, 1);
    for (const id of holders) {
      await cluster.machine(id).stop();
      await cluster.restart(id);
      await cluster.settle(shard, 3);
    }
  };
  assert.equal(await backUp(outsider, restart), 11);
  const [mover = 0] = holders;
  const move = async () => {
    await cluster.fill(shard, 1);
    await cluster.drive(cluster.node(mover).cluster.setWantedVoters(3));
    await cluster.drive(cluster.node(mover).cluster.demote(mover));
    await cluster.until(() => cluster.replica(mover, shard) === undefined, 'the move');
    await cluster.pass(2_000);
  };
  assert.equal(await backUp(mover, move), 12);
  const leader = await cluster.leader(shard);
  assert.equal(await backUp(mover, () => cluster.fill(shard, 1).then(() => cluster.machine(leader).kill())), 13);
});

test('a backup that finds a damaged value outlives the repair, on a holder and on another node', async (t) => {
  const { cluster, shard, outsider } = await setUp(t, 3);
  for (const isLocal of [true, false]) {
    await cluster.pass(2_000);
    const id = await cluster.leader(shard);
    const { guard, state } = cluster.replica(id, shard) ?? assert.fail();
    await cluster.drive(state.flush());
    const { source } = state.openSnapshot() ?? assert.fail();
    // The last value, so that most of the shard has been read.
    source.scan(11, 0, (_main, _sub, record) => record.fill(1, -1).length === 0);
    source.close();
    const { chunks } = await cluster.drive(cluster.node(isLocal ? id : outsider).kv.backup());
    assert.equal((await cluster.drive(verifyBackup(chunks))).keyspaces[1]?.records, 10);
    assert.equal(guard.corruption?.detail, 'a value of revision 11 does not match its checksum');
    await cluster.settle(shard, 3);
  }
});
