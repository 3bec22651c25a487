/** Backups whose replica goes away while they run, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { executeOf } from '../node/server.js';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import { type BackupDeps, openBackup } from './open-backup.js';
import { setUp } from './testing/interrupted-backup.js';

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
    authorizer: { refusal: () => refusal },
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
