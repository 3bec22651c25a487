import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { type IndexSource, SavedIndex, SavedIndexError, type SavedIndexHead } from './saved-index.js';

const SHARD = 5;
const HEAD = { generation: 2, historyId: 2 ** 50, revision: 7, endRevision: 9, keys: 3 };

async function* sourceOf(head: SavedIndexHead | undefined, ...parts: string[]): IndexSource {
  for (const part of parts) yield await Promise.resolve(Buffer.from(part));
  return head;
}

async function saved(): Promise<{ disk: MemoryDisk; index: SavedIndex }> {
  const disk = new MemoryDisk();
  await disk.makeDir('shard');
  const index = new SavedIndex(disk, 'shard', SHARD);
  await index.save(sourceOf(HEAD, 'one', '', 'two'));
  return { disk, index };
}

function load(disk: MemoryDisk, shard = SHARD): Promise<unknown> {
  return new SavedIndex(disk, 'shard', shard).load(async (head, parts) => {
    const texts: string[] = [];
    for await (const part of parts) texts.push(Buffer.from(part).toString());
    return [head, ...texts];
  });
}

test('format 1 has these bytes', async () => {
  const { disk } = await saved();
  assert.equal(
    Buffer.from(await disk.readFile('shard/INDEX')).toString('base64'),
    'AAAAAAAA8D8AAAAAAAAUQAAAAAAAAABAAAAAAAAAEEMAAAAAAAAcQAAAAAAAACJAAAAAAAAACEAAAAAAAIBXQEWBEYwBrkOqAwAAAPGGbHpvbmUDAAAARYERjHR3bw==',
  );
  assert.deepEqual(await load(disk), [HEAD, 'one', 'two']);
});

test('every changed byte and every cut is noticed', async () => {
  const { disk } = await saved();
  const bytes = await disk.readFile('shard/INDEX');
  for (const at of bytes.keys()) {
    for (const damaged of [bytes.with(at, (bytes[at] ?? 0) ^ 0x40), bytes.slice(0, at)]) {
      await disk.placeFile('shard/INDEX', damaged);
      await assert.rejects(load(disk), SavedIndexError, `byte ${at}`);
    }
  }
});

test('the file of another shard is refused', async () => {
  const { disk } = await saved();
  await assert.rejects(load(disk, 6), new SavedIndexError('it belongs to shard 5, not 6'));
});

test('a save that gives up leaves the previous file, and nothing else', async () => {
  const { disk, index } = await saved();
  await index.save(sourceOf(undefined, 'other'));
  assert.deepEqual([await disk.list('shard'), await load(disk), index.head], [['INDEX'], [HEAD, 'one', 'two'], HEAD]);
});

test('a start removes an unfinished file, and the index of a store that is gone', async () => {
  const { disk, index } = await saved();
  await disk.placeFile('shard/INDEX.tmp', new Uint8Array(5));
  await index.removeLeftovers(await disk.list('shard'), false);
  assert.deepEqual(await disk.list('shard'), ['INDEX']);
  await index.removeLeftovers(await disk.list('shard'), true);
  assert.deepEqual([await disk.list('shard'), await load(disk)], [[], undefined]);
});
