import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { keptDataWarnings } from '../../node/kept-data-warnings.js';
import type { Slots } from '../slot-ranges.js';
import { closeKeptFolder, findKeptData, keepReplica, type LastKept } from './kept-data.js';
import { writeShardIdentity } from './shard-identity.js';

const FIRST = 'data/kept-1970-01-01';

async function setUp() {
  const disk = new MemoryDisk();
  await disk.makeDir('data');
  await disk.placeFile('data/IDENTITY', Uint8Array.of(1));
  const time = { nowMs: 0 };
  const deps = { disk, clock: { wallMs: () => time.nowMs } };
  let last: LastKept | undefined;
  /** Resolves with the number of its folder. */
  const keep = async (shard: number, keyspace?: string, slots: Slots = [0, 8]): Promise<number> => {
    await disk.makeDir(`data/shards/shard-${shard}`);
    if (keyspace !== undefined) await writeShardIdentity(deps, `data/shards/shard-${shard}`, { keyspace, slots });
    last = await keepReplica(deps, { root: 'data', path: 'data', shard }, last);
    assert.ok(await disk.exists(`${last.folder}/shards/shard-${shard}`));
    return Number(last.folder.slice(FIRST.length + 1) || 1);
  };
  return { disk, time, keep };
}

test('replicas share a folder, unless they may have the same keys', async () => {
  const { keep } = await setUp();
  assert.deepEqual([await keep(2, 'a'), await keep(3, 'a', [8, 16]), await keep(4, 'b')], [1, 1, 1]);
  assert.deepEqual([await keep(2, 'a'), await keep(5, 'c')], [2, 2], 'the same shard');
  assert.equal(await keep(6, 'a', [4, 8]), 3, 'a child');
  assert.deepEqual([await keep(7), await keep(8, 'd')], [4, 5], 'an unknown keyspace');
});

test('nothing is added to a folder that is being saved, was saved, or is from an earlier repair', async () => {
  const { disk, time, keep } = await setUp();
  await keep(2, 'a');
  await disk.lock(`${FIRST}/LOCK`);
  assert.equal(await keep(3, 'b'), 2);
  await closeKeptFolder(disk, `${FIRST}-2`);
  assert.equal(await keep(4, 'c'), 3);
  time.nowMs += 3_600_000;
  assert.equal(await keep(5, 'd'), 4);
  await disk.remove(`${FIRST}-4`);
  assert.equal(await keep(6, 'e'), 4, 'a deleted one begins anew');
  assert.ok(await disk.exists(`${FIRST}-4/IDENTITY`));
});

test('the warnings name each folder that has a replica', async () => {
  const { disk, keep } = await setUp();
  for (let count = 0; count < 6; count += 1) await keep(2, 'a');
  await disk.makeDir(`${FIRST}-7/shards`);
  const warnings = keptDataWarnings(await findKeptData(disk, 'data', []), 'data', false);
  const named = warnings.flatMap(({ message }) => message.match(/kept-[\d-]+/g) ?? []);
  assert.deepEqual(
    named,
    ['', '-2', '-3', '-4', '-5', '-6'].map((end) => `kept-1970-01-01${end}`),
  );
});
