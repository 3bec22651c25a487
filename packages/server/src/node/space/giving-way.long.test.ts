import assert from 'node:assert/strict';
import { test } from 'node:test';
import { operations } from '../../service/operations/operations.js';
import { executeOf } from '../server.js';
import { ChurnRig } from './testing/churn-rig.js';
import { FILLING, idleReadersGiveWay, prefix } from './testing/giving-way.js';

test('an unread watch and an unread list give way, and fail instead of skipping', (t) => idleReadersGiveWay(t));

test("pages of etcd's API that go on at another node keep their revision, until they stop", async (t) => {
  const rig = await ChurnRig.open(t);
  await rig.add('{a}users/', 100);
  const page = (id: number, revision?: number) => {
    const query = { key: prefix, rangeEnd: Buffer.from('|'), limit: 1, revision };
    return executeOf(rig.node(id))(operations.range, query, { keyspace: 'default', caller: 'local', timeoutMs: 5_000 });
  };
  // So much that the nodes lack room, but refuse nothing.
  const { revision } = await rig.drive(page(2));
  let seconds = 0;
  for (; !/waits for a list/.test(rig.warningsOf(1, 'MEMORY_ALMOST_FULL')); seconds += 1) {
    assert.ok(seconds < FILLING);
    await rig.churn(1, async () => void (await page(3, revision)));
  }
  for (let pages = 0; pages < 4; pages += 1) {
    await rig.pass(9_000);
    await rig.drive(page(3, revision));
  }
  assert.deepEqual(rig.gaveWay, []);
  await rig.pass(12_000);
  assert.deepEqual([rig.refused, rig.gaveWay], [0, ['a list on node 2']]);
  await assert.rejects(rig.drive(page(3, revision)), { code: 'COMPACTED' });
});
