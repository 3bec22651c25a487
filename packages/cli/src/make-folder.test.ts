import assert from 'node:assert/strict';
import { mkdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { makeFolder } from './make-folder.js';
import { run } from './testing/run.js';

test('new folders and their parents are accessible only to the owner; existing ones are not changed', async () => {
  const root = await temporaryDirectory();
  const modeOf = async (path: string): Promise<number> => (await stat(path)).mode & 0o777;
  await makeFolder(join(root, 'a', 'b', 'c'));
  for (const path of ['a', 'a/b', 'a/b/c']) assert.equal(await modeOf(join(root, path)), 0o700, path);
  await mkdir(join(root, 'open'), { mode: 0o755 });
  const before = await modeOf(join(root, 'open'));
  await makeFolder(join(root, 'open'));
  assert.equal(await modeOf(join(root, 'open')), before);
});

// Only Linux's /proc reports an existing parent folder as missing.
const skip = process.platform === 'linux' ? false : 'there is no /proc';
test('certs fails with an error where no folder can be created', { skip }, async () => {
  for (const out of ['/proc/x', '/proc/x/y']) {
    const { code, err } = await run(['certs', 'client', 'bob', '--out', out]);
    assert.equal(code, 1);
    assert.match(err, /^kvorum: cannot write \/proc\/x.*: no such file or directory/);
  }
});
