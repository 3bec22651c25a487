import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { copyCrashImage } from './crash-image.js';
import { temporaryDirectory } from './temporary-directory.js';

test('a file that is renamed during the copy has exactly one of its names, and locks are left out', async () => {
  const root = await temporaryDirectory();
  const [from, to] = [join(root, 'from'), join(root, 'to')];
  await mkdir(join(from, 'empty'), { recursive: true });
  for (const name of ['LOCK', 'file-0']) await writeFile(join(from, name), '');
  for (let round = 0; round < 200; round += 1) {
    const renamed = rename(join(from, `file-${round}`), join(from, `file-${round + 1}`));
    copyCrashImage(from, to);
    await renamed;
    assert.match(readdirSync(to).sort().join(), /^empty,file-\d+$/);
    await rm(to, { recursive: true });
  }
  assert.throws(() => copyCrashImage(join(root, 'missing'), to), { code: 'ENOENT' });
});
