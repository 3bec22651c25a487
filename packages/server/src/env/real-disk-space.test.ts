import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { askedBlockBytes, blockBytesOf } from './real-disk-space.js';

const HEADER = 'Filesystem     1024-blocks      Used Available Capacity Mounted on\n';

test('the block size is that of df, whatever the preferred read size', () => {
  const cases: readonly [string, number, number | undefined][] = [
    ['virtiofs2 482797652 359661568 123136084 75% /w', 120_699_413, 4096],
    ['/dev/vda 264212084 20065392 75435872 22% /', 66_053_021, 4096],
    ['my disk 12 1 11 9% /mnt/1 2 3 4% full/a b', 3, 4096],
    ['//server/share 1000001 5 999996 1% /mnt', 2_000_001, 512],
    ['overfull 1000 1100 -100 110% /mnt', 1000, 1024],
    ['none 0 0 0 - /proc', 0, undefined],
    ['', 100, undefined],
  ];
  for (const [line, blocks, bytes] of cases) assert.equal(blockBytesOf(`${HEADER}${line}\n`, blocks), bytes, line);
});

test('the output of df on this machine is understood', { skip: process.platform === 'win32' }, () => {
  const printed = execFileSync('df', ['-Pk', tmpdir()], { encoding: 'utf8' });
  const { blocks } = statfsSync(tmpdir());
  const bytes = blockBytesOf(printed, blocks) ?? 0;
  const total = Number(/\s(\d+)\s+\d+\s+-?\d+\s+\d+%/.exec(printed)?.[1]) * 1024;
  assert.ok(Math.abs(bytes * blocks - total) <= bytes, `${bytes} × ${blocks} is not ${total}`);
});

test('df is asked until it answers, then never again', async () => {
  const answers = ['', `${HEADER}share 400 100 300 25% /mnt\n`];
  const ask = () => Promise.resolve(answers.shift() ?? assert.fail('asked again'));
  const found: number[] = [];
  for (let look = 0; look < 4; look += 1)
    found.push(await askedBlockBytes('/mnt', { blocks: 100, bsize: 2 ** 20 }, ask));
  assert.deepEqual(found, [2 ** 20, 4096, 4096, 4096]);
});
