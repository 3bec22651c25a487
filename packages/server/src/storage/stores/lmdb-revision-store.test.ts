import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeRevisionKey } from '@kvorum/core/kv/revision.js';
import { createRealDisk } from '../../env/real-disk.js';
import { lmdbStoreKind, openLmdbStore } from './lmdb-revision-store.js';
import { type RevisionStore, StoreError } from '../revision-store.js';
import { metaOf, putOf, testRevisionStore } from '../testing/revision-store-suite.js';

testRevisionStore('LMDB', async () => {
  const path = await mkdtemp(join(tmpdir(), 'kvorum-store-'));
  return { open: () => openLmdbStore(path), dispose: () => rm(path, { recursive: true }) };
});

async function withStorePath(run: (path: string) => Promise<void>): Promise<void> {
  const path = await mkdtemp(join(tmpdir(), 'kvorum-store-'));
  await run(path);
  await rm(path, { recursive: true });
}

test('a file that is not a store, truncated or damaged in a meta page is refused with a typed error', () =>
  withStorePath(async (path) => {
    const disk = createRealDisk();
    const store = await openLmdbStore(path);
    const puts = Array.from({ length: 500 }, (_, at) => putOf(at + 1, 0, 300));
    for (const meta of [1, 2, 3]) await store.commit({ puts, deletes: [], meta: metaOf(meta) });
    await store.close();
    const good = await readFile(`${path}/data.mdb`);
    await lmdbStoreKind.checkExisting(disk, path);
    const bads = [0, 100, 4_096, 8_191, 8_192, 20_000].map((length) => good.subarray(0, length));
    bads.push(Buffer.alloc(16_384), Buffer.alloc(16_384, 0x5a));
    for (const at of [24, 28, 48, 4_096 + 24, 4_096 + 28, 4_096 + 48]) {
      bads.push(Buffer.from(good));
      bads.at(-1)?.writeUInt8(0x77, at);
    }
    for (const bad of bads) {
      await writeFile(`${path}/data.mdb`, bad);
      const isDamaged = (error: unknown) => error instanceof StoreError && error.code === 'STORE_DAMAGED';
      await assert.rejects(lmdbStoreKind.checkExisting(disk, path), isDamaged, `${bad.length} bytes`);
    }
    await writeFile(`${path}/data.mdb`, good);
    const again = await openLmdbStore(path);
    assert.deepEqual(again.readMeta(), metaOf(3));
    await again.close();
  }));

test('the files are readable by their owner only', () =>
  withStorePath(async (path) => {
    const store = await openLmdbStore(path);
    await store.close();
    for (const name of ['data.mdb', 'lock.mdb']) assert.equal((await stat(`${path}/${name}`)).mode & 0o777, 0o600);
  }));

test("an error of a scan's visitor is thrown, and the store continues", () =>
  withStorePath(async (path) => {
    const store = await openLmdbStore(path);
    await store.commit({ puts: [putOf(1)], deletes: [], meta: metaOf(1) });
    const own = new RangeError('mine');
    const visit = () => {
      throw own;
    };
    assert.throws(() => store.scan(0, 0, visit), own);
    const snapshot = store.openSnapshot();
    assert.throws(() => snapshot.scan(0, 0, visit), own);
    snapshot.close();
    await store.commit({ puts: [putOf(2)], deletes: [], meta: metaOf(2) });
    assert.deepEqual(store.readMeta(), metaOf(2));
    await store.close();
  }));

function all(store: RevisionStore): Uint8Array[] {
  const keys: Uint8Array[] = [];
  store.scan(0, 0, (main, sub) => keys.push(encodeRevisionKey(main, sub)) > 0);
  return keys;
}

/** Writes records of `bytes` each until the file grows; returns how much the store used of its own before. */
async function reuse(store: RevisionStore, from: number, bytes: number): Promise<number> {
  const size = store.sizeBytes();
  const before = store.unusedBytes();
  let least = before;
  const rows = Math.ceil(150_000 / (bytes + 100));
  for (let main = from; store.sizeBytes() === size; main += rows) {
    least = store.unusedBytes();
    const puts = Array.from({ length: rows }, (_, at) => putOf(main + at, 0, bytes));
    await store.commit({ puts, deletes: [], meta: metaOf(main) });
  }
  return before - least;
}

for (const bytes of [100, 30_000]) {
  test(`deleted data counts as unused, and is reused before the file grows: records of ${bytes} bytes`, () =>
    withStorePath(async (path) => {
      const store = await openLmdbStore(path);
      const rows = Math.ceil(6_000_000 / (bytes + 100));
      const puts = Array.from({ length: rows }, (_, at) => putOf(at + 1, 0, bytes));
      await store.commit({ puts, deletes: [], meta: metaOf(1) });
      const full = store.sizeBytes();
      assert.ok(store.unusedBytes() < full / 50, `${store.unusedBytes()} of ${full}`);
      const snapshot = store.openSnapshot();
      const deletes = puts.map(({ key }) => key);
      await store.commit({ puts: [], deletes, meta: metaOf(2) });
      await store.commit({ puts: [], deletes: [], meta: metaOf(3) });
      assert.ok(store.unusedBytes() < full / 50, 'an open snapshot holds them');
      assert.ok(store.keptBytes() > full * 0.95, `${store.keptBytes()} of ${full}`);
      snapshot.close();
      assert.equal(store.keptBytes(), 0);
      const unused = store.unusedBytes();
      assert.ok(unused > full * 0.95, `${unused} of ${full}`);
      const reused = await reuse(store, 1_000_000, bytes);
      assert.ok(reused > unused * 0.9, `${reused} of ${unused} were used before the file grew`);
      await store.close();
      assert.equal(store.unusedBytes(), 0);
    }));
}

test('beside an open snapshot, only pages count that were unused before it and are still free', () =>
  withStorePath(async (path) => {
    const store = await openLmdbStore(path);
    const puts = Array.from({ length: 200 }, (_, at) => putOf(at + 1, 0, 30_000));
    const deletes = puts.map(({ key }) => key);
    await store.commit({ puts, deletes: [], meta: metaOf(1) });
    await store.commit({ puts: [], deletes, meta: metaOf(2) });
    await store.commit({ puts: [], deletes: [], meta: metaOf(3) });
    const unused = store.unusedBytes();
    const snapshot = store.openSnapshot();
    // Half of the pages are used and released again: neither the snapshot nor the writer has them.
    await store.commit({ puts: puts.slice(100), deletes: [], meta: metaOf(4) });
    await store.commit({ puts: [], deletes, meta: metaOf(5) });
    assert.ok(Math.abs(store.unusedBytes() - unused / 2) < unused / 20, `${store.unusedBytes()} of ${unused}`);
    const reused = await reuse(store, 1_000_000, 30_000);
    assert.ok(Math.abs(reused - unused / 2) < unused / 10, `${reused} of ${unused} were used before the file grew`);
    snapshot.close();
    assert.ok(store.unusedBytes() > unused / 3);
    const beforeLast = store.unusedBytes();
    await store.commit({ puts: [], deletes: all(store), meta: metaOf(6) });
    assert.ok(store.unusedBytes() > beforeLast * 1.5);
    const later = store.openSnapshot();
    assert.ok(store.unusedBytes() <= beforeLast, 'what the last commit gave up is held, too');
    later.close();
    await store.close();
  }));
