import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replaceFile } from '../../env/replace-file.js';
import { silentLog } from '../../env/silent-log.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { encodeChecksummed } from '../checksummed-file.js';
import { readTimeMarks, writeTimeMarks } from './time-marks-file.js';

const stored = { historyId: 7, marks: [[2, 10, 900] as const] };

test('marks are stored in format 1; a file that is missing, damaged or newer counts as none', async () => {
  const deps = { disk: new MemoryDisk(), log: silentLog };
  await deps.disk.makeDir('shard');
  assert.equal(await readTimeMarks(deps, 'shard'), undefined);
  await writeTimeMarks(deps.disk, 'shard', stored);
  const bytes = await deps.disk.readFile('shard/TIMES');
  assert.equal(Buffer.from(bytes).toString().split('\n')[0], '{"format":1,"historyId":7,"marks":[[2,10,900]]}');
  assert.deepEqual(await readTimeMarks(deps, 'shard'), stored);
  const others = [{ format: 2 }, { marks: [[2, 10]] }, { historyId: 'a' }];
  const unreadable = others.map((other) => encodeChecksummed({ format: 1, ...stored, ...other }));
  for (const content of [new Uint8Array(), bytes.subarray(0, 20), ...unreadable]) {
    await replaceFile(deps, 'shard/TIMES', content, 'clock');
    assert.equal(await readTimeMarks(deps, 'shard'), undefined);
  }
});
