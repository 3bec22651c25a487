import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildOnce } from './build-once.mjs';

test('callers that build at the same time all get the first result, and later ones do not build', async (t) => {
  const name = `test-${randomUUID()}`;
  const used = [];
  const build = async (folder) => writeFileSync(join(folder, 'program'), String(used.push(folder)));
  const [first, second] = [buildOnce(name, build), buildOnce(name, build)];
  const { folder } = await first;
  t.after(() => rmSync(folder, { recursive: true }));
  assert.deepEqual([await second, await buildOnce(name, build)], [{ folder }, { folder }]);
  assert.equal(readFileSync(join(folder, 'program'), 'utf8'), '1');
  assert.deepEqual(used.map(existsSync), [false, false]);
});

test('a build that fails leaves nothing behind', async () => {
  const name = `test-${randomUUID()}`;
  const used = [];
  const failWith = (result) => (folder) => {
    used.push(folder);
    return result();
  };
  assert.deepEqual(
    await buildOnce(
      name,
      failWith(() => 'no compiler'),
    ),
    { problem: 'no compiler' },
  );
  await assert.rejects(
    buildOnce(
      name,
      failWith(() => assert.fail('broken')),
    ),
    /broken/,
  );
  assert.deepEqual(used.map(existsSync), [false, false]);
});
