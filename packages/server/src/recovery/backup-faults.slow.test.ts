/** Backups whose replica goes away while they run, in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { executeOf } from '../node/kvorum-node.js';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import { verifyBackup } from '../storage/snapshots/verify-backup.js';
import { type BackupDeps, openBackup } from './open-backup.js';

/** The keyspace `a` is larger than the memory of a spool, and `outsider` has no replica of it. */
async function setUp(t: TestContext, replicas: number) {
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

test('a backup waits for the restart of the only replica, and leaves out a keyspace that is dropped', async (t) => {
  const { cluster, shard, holders, outsider, backUp } = await setUp(t, 1);
  const machine = cluster.machine(holders[0] ?? 0);
  const restart = () => machine.stop().then(() => cluster.clock.setTimer(7_000, () => machine.start()));
  assert.equal(await backUp(outsider, restart), 10);
  const drop = async () => {
    await cluster.drive(cluster.node(outsider).cluster.keyspaces.drop('a'));
    await cluster.settle(shard, 0);
  };
  assert.equal(await backUp(outsider, drop), undefined);
});

test('a spool is freed and its backup fails if the right ends, the reader hangs, or the node stops', async (t) => {
  const cluster = await PlacedCluster.of(t, { nodes: 1 });
  await cluster.create('a', 1);
  const clock = new ManualClock();
  let refusal: KvorumError | undefined;
  let freed = 0;
  const deps: BackupDeps = {
    env: { clock, log: silentLog },
    execute: executeOf(cluster.node(1)),
    registry: cluster.registry(1),
    guard: { refusal: () => refusal },
    spooler: { read: async (chunks) => ({ chunks, close: () => (freed += 1) }) },
    running: new Set(),
  };
  for (const [code, end] of [
    ['UNAVAILABLE', () => clock.advance(600_000)],
    ['UNAVAILABLE', () => [...deps.running][0]?.close()],
    ['PERMISSION_DENIED', () => (refusal = new KvorumError('PERMISSION_DENIED', 'revoked'))],
  ] as const) {
    const chunks = (await cluster.drive(openBackup(deps, { keyspace: 'a' }, 'local'))).chunks[Symbol.asyncIterator]();
    await cluster.drive(chunks.next().then(() => chunks.next()));
    end();
    await assert.rejects(cluster.drive(chunks.next()), { code });
  }
  assert.deepEqual([freed, deps.running.size, clock.timerCount], [3, 0, 0]);
});
