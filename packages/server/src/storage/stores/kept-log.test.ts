import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { ChecksummedFileError } from '../checksummed-file.js';
import { type KeptLog, readKeptLog, writeKeptLog } from './kept-log.js';

const log: KeptLog = {
  logStart: { index: 7, term: 2 },
  entries: [
    { index: 8, term: 2, type: 'normal', data: Uint8Array.of(0xab, 0xcd) },
    { index: 9, term: 3, type: 'confChangeV2', data: new Uint8Array(0) },
  ],
};
/** Format 1. Never change it: folders that were set aside outlive upgrades. */
const FIXTURE = Uint8Array.from(
  Buffer.from(
    '010000000700000000000000020000000000000002000000000000000002000000abcd03000000000000000200000000fa9a2235',
    'hex',
  ),
);

async function diskWith(bytes?: Uint8Array): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await disk.makeDir('shard');
  if (bytes !== undefined) await disk.placeFile('shard/LOG', bytes);
  return disk;
}

test('the file has fixed bytes, and is read back from them', async () => {
  const disk = await diskWith();
  assert.equal(await readKeptLog(disk, 'shard'), undefined);
  await writeKeptLog({ disk }, 'shard', log);
  assert.deepEqual(await disk.readFile('shard/LOG'), FIXTURE);
  assert.deepEqual(await readKeptLog(disk, 'shard'), log);
});

test('a file that is cut or changed at any byte is refused', async () => {
  for (const [at, byte] of FIXTURE.entries())
    for (const bytes of [FIXTURE.subarray(0, at), FIXTURE.with(at, byte ^ 1)])
      await assert.rejects(readKeptLog(await diskWith(bytes), 'shard'), ChecksummedFileError);
});
