/** A process ends and another one opens the log on the same machine: data in the system's cache may not be on disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import { entries, entry, newDisk, openFixture, shape, WAL_DIR, write } from './testing/wal-fixture.js';

test('a batch whose sync failed is durable once a restarted node has read it', async () => {
  const disk = await newDisk();
  const first = await openFixture(disk);
  await write(first.wal, { shard: 1, entries: entries(1, 3, 1) });
  disk.faults.fail({ operation: 'append' }, 'EIO');
  first.wal.append([{ shard: 1, entries: entries(3, 5, 1) }], () => assert.fail('not durable'));
  await first.wal.close();
  assert.equal(first.failures.length, 1);

  const second = await openFixture(disk.afterProcess());
  assert.equal(shape(second.recovered.get(1)), '1:1 2:1 3:1 4:1');
  const afterRead = second.disk.cut(createSeededRandom(1));
  await write(second.wal, { shard: 1, entries: entries(5, 6, 1) });
  const afterWrite = second.disk.cut(createSeededRandom(1));

  assert.equal(shape((await openFixture(afterRead)).recovered.get(1)), '1:1 2:1 3:1 4:1');
  assert.equal(shape((await openFixture(afterWrite)).recovered.get(1)), '1:1 2:1 3:1 4:1 5:1');
});

test('the name of a segment is durable once a restarted node has read it', async () => {
  const disk = await newDisk();
  const first = await openFixture(disk);
  await write(first.wal, { shard: 1, entries: entries(1, 3, 1) });
  // The process ends between the rename of the next segment and the sync of its name.
  disk.faults.stall({ operation: 'syncDir', count: 10 });
  first.wal.append([{ shard: 1, entries: entries(3, 4, 1, 3500) }], () => undefined);
  first.wal.append([{ shard: 1, entries: entries(4, 5, 1, 3500) }], () => undefined);
  for (let i = 0; i < 500; i++) await Promise.resolve();

  const second = await openFixture(disk.afterProcess());
  second.disk.faults.stall({ operation: 'syncDir', count: 10 });
  const held = second.recovered.get(1)?.entries.length ?? 0;
  await write(second.wal, { shard: 1, entries: entries(held + 1, held + 2, 1, 3500) });
  for (let seed = 0; seed < 10; seed++) {
    const { recovered } = await openFixture(second.disk.cut(createSeededRandom(seed)));
    assert.equal(recovered.get(1)?.entries.length, held + 1);
  }
});

test('a log continues with another segment size', async () => {
  let { wal, disk } = await openFixture(await newDisk(), { segmentBytes: 16_384 });
  let last = 0;
  for (const segmentBytes of [4096, 16_384, 8192]) {
    for (let count = 0; count < 12; count += 1) {
      last += 1;
      await write(wal, { shard: 1, entries: [entry(last, 1, 900)] });
    }
    await wal.close();
    const next = await openFixture(disk, { segmentBytes });
    assert.deepEqual(next.recovered.get(1)?.entries, entries(1, last + 1, 1, 900));
    ({ wal, disk } = next);
  }
  const names = await disk.list(WAL_DIR);
  const sizes = new Set(
    await Promise.all(names.map(async (name) => (await disk.readFile(`${WAL_DIR}/${name}`)).length)),
  );
  assert.ok(sizes.has(4096) && sizes.has(16_384), [...sizes].join());
});

for (const operation of ['remove', 'syncDir'] as const) {
  for (const [skip, count] of [
    [0, 1],
    [1, 1],
    [0, 100],
    [1, 100],
  ] as const) {
    test(`the log has no gap if ${operation} fails while segments are freed (after ${skip} calls, ${count} times)`, async () => {
      const { wal, disk, failures } = await openFixture(await newDisk());
      for (let index = 1; index <= 80; index += 1) await write(wal, { shard: 1, entries: [entry(index, 1, 200)] });
      await new Promise(setImmediate);
      disk.faults.fail({ operation, skip, count }, 'EIO');
      wal.compact(1, { index: 79, term: 1 });
      await write(wal, { shard: 1, entries: [entry(81, 1)] });
      await wal.close();
      assert.equal(failures.length, 1);

      const afterPowerCuts = Array.from({ length: 20 }, (_, seed) => disk.cut(createSeededRandom(seed)));
      for (const rest of afterPowerCuts) assert.equal(shape((await openFixture(rest)).recovered.get(1)), '80:1 81:1');
    });
  }
}
