import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { loadScript } from './code-cache.js';
import type { Variables } from './config/variables.js';

const skip = process.platform === 'win32' && 'Windows has no cache';
const [COMPILED, CACHED] = ['1 compiled', '1 cached'];

/** A home folder in which a script has run once. */
async function usedHome() {
  const home = await temporaryDirectory();
  fs.chmodSync(home, 0o700);
  const source = join(home, 'script.cjs');
  fs.writeFileSync(source, '1');
  const run = (env: Variables = { HOME: home }): string => {
    const { script, save } = loadScript(source, env);
    const result: number = script.runInThisContext();
    save();
    return `${result} ${script.cachedDataRejected === false ? 'cached' : 'compiled'}`;
  };
  assert.equal(run(), COMPILED);
  const folder = join(home, '.cache', 'kvorum');
  return { home, source, folder, file: join(folder, fs.readdirSync(folder).join()), run };
}

test('later runs use one private file, and do not write it again', { skip }, async () => {
  const { folder, file, run } = await usedHome();
  const { ino, mode } = fs.statSync(file);
  assert.equal(run(), CACHED);
  assert.deepEqual([fs.statSync(file).ino, mode & 0o777, fs.statSync(folder).mode & 0o777], [ino, 0o600, 0o700]);
});

test('a changed script of the same length is compiled again', { skip }, async () => {
  const { source, run } = await usedHome();
  fs.writeFileSync(source, '2');
  assert.deepEqual([run(), run()], ['2 compiled', '2 cached']);
});

test('a file that is damaged, or that others can write, is replaced', { skip }, async () => {
  const { file, run } = await usedHome();
  for (const change of [
    () => fs.truncateSync(file, 0),
    () => fs.truncateSync(file, 50),
    () => fs.writeFileSync(file, fs.readFileSync(file).fill(0xff, 50, 60)),
    () => fs.chmodSync(file, 0o620),
  ]) {
    change();
    assert.deepEqual([run(), run()], [COMPILED, CACHED], String(change));
  }
});

test('there is no cache in or below a folder that others can write, also behind a link', { skip }, async () => {
  const { home, folder, run } = await usedHome();
  const link = join(await temporaryDirectory(), 'link');
  fs.symlinkSync(join(home, '.cache'), link);
  for (const [path, mode, expected] of [
    [folder, 0o770, COMPILED],
    [folder, 0o1777, COMPILED],
    [home, 0o707, COMPILED],
    [home, 0o1777, CACHED],
  ] as const) {
    fs.chmodSync(path, mode);
    assert.deepEqual([run(), run({ XDG_CACHE_HOME: link })], [expected, expected]);
    fs.chmodSync(path, 0o700);
  }
});

test("root leaves another user's home alone", { skip: process.geteuid?.() !== 0 && 'needs root' }, async () => {
  const { home, folder, run } = await usedHome();
  fs.chownSync(home, 1000, 1000);
  assert.equal(run(), COMPILED);
  fs.rmSync(folder, { recursive: true });
  assert.deepEqual([run(), fs.existsSync(folder)], [COMPILED, false]);
});

test('the script runs if the cache is off, has no place, or cannot be written', { skip }, async () => {
  const { home, source, folder, file, run } = await usedHome();
  for (const env of [{ HOME: home, NODE_DISABLE_COMPILE_CACHE: '1' }, {}, { XDG_CACHE_HOME: 'a' }, { HOME: source }])
    assert.deepEqual([run(env), run(env)], [COMPILED, COMPILED]);
  fs.rmSync(file);
  fs.mkdirSync(file);
  assert.deepEqual([run(), fs.readdirSync(folder).length], [COMPILED, 1]);
});
