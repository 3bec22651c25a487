import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { makeFolder, removeIfEmpty } from './make-folder.js';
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

test('only a new folder gets a .gitignore; in that of certs, certificates are not ignored', async () => {
  const root = await temporaryDirectory();
  const ruleIn = (path: string) => readFile(join(root, path, '.gitignore'), 'utf8').catch(() => undefined);
  await makeFolder(join(root, 'a', 'b'));
  for (const out of [root, join(root, 'certs')]) assert.equal((await run(['certs', 'ca', '--out', out])).code, 0);
  const rules = await Promise.all(['.', 'a', 'a/b', 'certs'].map(ruleIn));
  assert.deepEqual(rules, [undefined, undefined, '*\n', '*\n!*.crt\n!.gitignore\n']);
});

test('new folders are removed again, unless they have got files', async () => {
  const root = await temporaryDirectory();
  await removeIfEmpty(await makeFolder(join(root, 'a', 'b')));
  assert.deepEqual(await readdir(root), []);
  const made = await makeFolder(join(root, 'used'));
  await writeFile(join(root, 'used', 'log'), '');
  await removeIfEmpty(made);
  assert.deepEqual((await readdir(join(root, 'used'))).sort(), ['.gitignore', 'log']);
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
