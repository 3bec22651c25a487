import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import type { Disk } from '../../env/disk.js';
import { RECORD_ALIGNMENT, RECORD_HEADER_BYTES } from './record.js';
import { createSegment, SEGMENT_HEADER_BYTES, SegmentReader, segmentNumber, segmentPath } from './segment-file.js';
import { entries, newDisk, openFixture, state, WAL_DIR, write } from './testing/wal-fixture.js';

/** Creates a log without entries whose only segment has this number. `record.ts` has the offsets. */
async function beginLogAt(disk: Disk, number: number): Promise<void> {
  const young = await openFixture(await newDisk());
  await write(young.wal, { shard: 1, entries: [], hardState: state(1, 1, 0) });
  await young.wal.close();
  const first = { number: 1, path: segmentPath(WAL_DIR, 1), bytes: 4096 };
  const records = Buffer.from(await new SegmentReader(young.disk).read(first)).subarray(SEGMENT_HEADER_BYTES);
  for (let at = 0, crc = 0; records.readUInt32LE(at + 8) === 1;) {
    const end =
      at + RECORD_HEADER_BYTES + Math.ceil(records.readUInt32LE(at + 4) / RECORD_ALIGNMENT) * RECORD_ALIGNMENT;
    records.writeUInt32LE(number >>> 0, at + 8);
    records.writeUInt32LE(crc, at + 28);
    crc = crc32(records.subarray(at + 4, end));
    records.writeUInt32LE(crc, at);
    at = end;
  }
  const { path } = await createSegment({ disk }, WAL_DIR, { number, bytes: first.bytes, dueBytes: () => 0 });
  const file = await disk.open(path, 'write');
  await file.write(SEGMENT_HEADER_BYTES, records);
  await file.close();
}

for (const bound of [2 ** 31, 2 ** 32, 10 ** 10]) {
  test(`a log whose segment numbers pass ${bound} is whole after a restart`, async () => {
    const disk = await newDisk();
    await beginLogAt(disk, bound - 2);
    const written = entries(1, 21, 1, 1000);
    const first = await openFixture(disk);
    for (const entry of written) await write(first.wal, { shard: 1, entries: [entry] });
    await first.wal.close();
    assert.ok((await disk.list(WAL_DIR)).some((name) => segmentNumber(name) === bound + 2));
    const second = await openFixture(disk);
    assert.deepEqual(second.recovered.get(1)?.entries, written);
    await second.wal.close();
  });
}
