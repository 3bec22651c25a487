import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { isBatchFile } from './start-program.js';

test('a program is a batch file if the first file that Windows would run is one', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kvorum-path-'));
  const [first, second] = [join(folder.path, 'first'), join(folder.path, 'second')];
  const files = { [first]: 'npm npm.cmd early.exe late.bat both.exe both.cmd', [second]: 'early.cmd late.exe far.cmd' };
  for (const [path, names] of Object.entries(files)) {
    mkdirSync(path);
    for (const name of names.split(' ')) writeFileSync(join(path, name), '');
  }
  const env = { PATH: [first, `"${second}"`].join(delimiter), PATHEXT: '.exe;.bat;.cmd' };
  const batchFiles = ['npm', 'npm.cmd', 'late', 'far', 'both.cmd', join(second, 'early')];
  const others = ['early', 'both', 'late.exe', 'absent', './far', join(second, 'late')];
  assert.deepEqual(
    [...batchFiles, ...others].filter((program) => isBatchFile(program, env)),
    batchFiles,
  );
});
