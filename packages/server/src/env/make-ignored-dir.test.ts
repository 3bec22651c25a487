import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { lockDirectory } from '../storage/directory/data-directory.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { makeIgnoredDir } from './make-ignored-dir.js';
import { createRealDisk } from './real-disk.js';
import { MemoryDisk } from './testing/memory-disk.js';

test('git ignores a new data directory; its parents, and folders that existed, get no rule', async () => {
  const [root, disk] = [await temporaryDirectory(), createRealDisk()];
  await makeIgnoredDir(disk, root);
  assert.deepEqual(await readdir(root), []);
  await (await lockDirectory(disk, `${root}/a/data`)).release();
  assert.deepEqual(await readdir(`${root}/a`), ['data']);
  assert.equal(await readFile(`${root}/a/data/.gitignore`, 'utf8'), '*\n');
  await writeFile(`${root}/.gitignore`, 'dist\n');
  await makeIgnoredDir(disk, `${root}/missing/..`);
  assert.equal(await readFile(`${root}/.gitignore`, 'utf8'), 'dist\n');
});

test('a rule that cannot be written does not stop a start', async () => {
  for (const operation of ['open', 'write', 'sync'] as const) {
    const disk = new MemoryDisk();
    disk.faults.fail({ operation, path: '.gitignore' }, 'ENOSPC');
    await (await lockDirectory(disk, 'data')).release();
    assert.equal(await disk.exists('data'), true);
  }
});
