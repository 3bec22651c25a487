import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../env/testing/memory-disk.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { Spooler, SPOOLS_MAX } from './spooler.js';

const MIB = 2 ** 20;

async function setUp(folder?: string) {
  const disk = new MemoryDisk();
  await disk.makeDir('tmp');
  const seen = { reads: 0, reason: '' };
  const onNoRoom = (reason: string) => (seen.reason = reason);
  const roomIn = async (path: string) => (await disk.space(path)).freeBytes - 10 * MIB;
  const spooler = new Spooler({ disk, random: createSeededRandom(1), folder, roomIn, onNoRoom });
  async function* stream(mebibytes: number, error?: Error): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < mebibytes; at += 1) yield new Uint8Array(MIB).fill((seen.reads += 1));
    if (error !== undefined) throw error;
  }
  return { disk, seen, spooler, stream };
}

test('a spool reads as far as it has room, passes everything on, and leaves no file', async () => {
  const table: [folder: string | undefined, size: number, reads: number, string, ((disk: MemoryDisk) => void)?][] = [
    ['tmp', 9, 9, ''],
    ['tmp', 9, 5, 'too little free space in tmp', (disk) => (disk.capacityBytes = 11 * MIB)],
    ['tmp', 9, 7, 'EIO in tmp', (disk) => disk.faults.fail({ operation: 'write', skip: 2 }, 'EIO')],
    ['missing', 4, 4, ''],
    ['missing', 9, 5, 'ENOENT in missing'],
    [undefined, 66, 65, 'it is too large for memory'],
  ];
  for (const [folder, size, reads, reason, prepare] of table) {
    const { disk, seen, spooler, stream } = await setUp(folder);
    prepare?.(disk);
    const { chunks } = await spooler.read(stream(size));
    assert.deepEqual([seen, disk.files()], [{ reads, reason }, []]);
    let count = 0;
    for await (const chunk of chunks) assert.ok(Buffer.alloc(MIB, (count += 1)).equals(chunk));
    assert.equal(count, size);
  }
});

test('only a few spools hold data; closed and failed ones do not count', async () => {
  const { seen, spooler, stream } = await setUp('tmp');
  await assert.rejects(spooler.read(stream(1, new Error('gone'))), /gone/);
  const closed = await spooler.read(stream(5));
  closed.close();
  for await (const _ of closed.chunks) assert.fail('a closed spool has data');
  for (let count = 0; count <= SPOOLS_MAX; count += 1) await spooler.read(stream(1));
  assert.deepEqual(seen, { reads: 6 + SPOOLS_MAX, reason: '4 other backups are running' });
});
