/** Tests of readers that block a compaction, shared by `default` and a sharded keyspace. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Listing } from '../../../service/kv-service.js';
import { ChurnRig } from './churn-rig.js';

export const prefix = Buffer.from('{');
/** The history of this many seconds is more than the memory for keys. */
export const FILLING = 80;

export async function countRows(pages: AsyncIterator<readonly unknown[]>): Promise<number> {
  let rows = 0;
  for (let page = await pages.next(); page.done !== true; page = await pages.next()) rows += page.value.length;
  return rows;
}

export const pagesOf = ({ pages }: Listing) => pages[Symbol.asyncIterator]();

export async function idleReadersGiveWay(t: TestContext, shards?: number): Promise<void> {
  const rig = await ChurnRig.open(t, shards);
  await rig.add('{b}users/', 3_000);
  const watch = (await rig.drive(rig.kv(2).watch({ prefix }))).batches[Symbol.asyncIterator]();
  const list = pagesOf(await rig.drive(rig.kv(3).list({ prefix })));
  await rig.churn(1);
  await rig.drive(Promise.all([watch.next(), list.next()]));
  await rig.churn(FILLING);
  assert.deepEqual([rig.refused, rig.gaveWay.map((text) => text.slice(0, 7)).sort()], [0, ['a list ', 'a watch']]);
  await assert.rejects(rig.drive(countRows(list)), { code: 'COMPACTED' });
  const readAll = async (): Promise<void> => {
    for (let next = await watch.next(); next.done !== true; next = await watch.next())
      assert.ok(next.value.events.every(({ kv }) => Number(Buffer.from(kv.key).toString().slice(8)) < 4));
  };
  await assert.rejects(rig.drive(readAll()), { code: 'COMPACTED' });
}

export async function slowListIsWaitedFor(t: TestContext, shards?: number): Promise<void> {
  const rig = await ChurnRig.open(t, shards);
  // In a sharded keyspace, the shard with the load gets its turn only at the end.
  await rig.add('{a}users/', 12_000);
  await rig.add('{b}users/', 3_000);
  const list = pagesOf(await rig.drive(rig.kv(2).list({ prefix })));
  let rows = 0;
  await rig.churn(FILLING, async (second) => {
    if (second % 7 === 0) rows += (await list.next()).value?.length ?? 0;
  });
  assert.ok(rig.refused > 0);
  for (const id of rig.ids) {
    const warnings = [rig.warningsOf(id, 'MEMORY_FULL'), rig.warningsOf(id, 'WRITES_REFUSED')].join('\n');
    assert.match(warnings, /compaction waits for a list on node \d\. Stop that reader/);
    assert.doesNotMatch(warnings, /Give the node more|Free some space/);
  }
  assert.deepEqual([rows + (await rig.drive(countRows(list))), rig.gaveWay], [15_000, []]);
  await rig.churn(3);
  rig.refused = 0;
  await rig.churn(3);
  assert.equal(rig.refused, 0);
}
