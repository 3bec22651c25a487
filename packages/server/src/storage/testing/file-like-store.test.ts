import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REVISION_KEY_BYTES } from '@kvorum/core/kv/revision.js';
import { FileLikeStore, PAGE_BYTES } from './file-like-store.js';

const ROW_BYTES = 10_000;
/** Under a snapshot. */
const COMMIT_BYTES = ROW_BYTES + PAGE_BYTES;

/** Its only row has been written twice. */
async function start(capacityBytes = Number.POSITIVE_INFINITY) {
  const file = { bytes: 0, freeBytes: (): number => capacityBytes - file.bytes };
  const store = new FileLikeStore(file, 'store');
  const row = { key: new Uint8Array(REVISION_KEY_BYTES), record: new Uint8Array(ROW_BYTES - REVISION_KEY_BYTES) };
  const overwrite = async (times: number): Promise<void> => {
    for (let left = times; left > 0; left -= 1)
      await store.commit({ puts: [row], deletes: [], meta: Uint8Array.of(1) });
  };
  await overwrite(2);
  return { store, overwrite, sizes: () => [store.sizeBytes(), store.keptBytes(), store.unusedBytes()] };
}

test('the file grows only under an open snapshot, and keeps its size afterwards', async () => {
  const { store, overwrite, sizes } = await start();
  await overwrite(5);
  assert.deepEqual(sizes(), [2 * ROW_BYTES, 0, ROW_BYTES]);
  const first = store.openSnapshot();
  await overwrite(3);
  const second = store.openSnapshot();
  await overwrite(2);
  const grown = ROW_BYTES + 5 * COMMIT_BYTES;
  assert.deepEqual(sizes(), [grown, 5 * COMMIT_BYTES, 0]);
  first.close();
  assert.deepEqual(sizes(), [grown, 2 * COMMIT_BYTES, 3 * COMMIT_BYTES]);
  second.close();
  await overwrite(9);
  assert.deepEqual(sizes(), [grown, 0, 5 * COMMIT_BYTES]);
});

test('a commit fails if the file cannot grow', async () => {
  const { store, overwrite } = await start(ROW_BYTES + 3 * COMMIT_BYTES);
  store.openSnapshot();
  await overwrite(3);
  await assert.rejects(overwrite(1), { code: 'STORE_FULL' });
});
