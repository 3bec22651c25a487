import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './root.mjs';
import { label, testFiles } from './test-files.mjs';

/** Sources of tests in any folder and any language, also where the runner does not look. */
function sourcesIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (!entry.isDirectory()) return /\.test\.[cm]?[jt]sx?$/.test(entry.name) ? [label(path)] : [];
    const isOutput = /^(\..*|node_modules|dist)$/.test(entry.name) || path === join(root, 'lib');
    return isOutput ? [] : sourcesIn(path);
  });
}

const labels = (...args) => testFiles(...args).map(label);

test('each test file of the repository is either short or long', () => {
  const sources = sourcesIn(root).sort();
  assert.deepEqual([...labels('short'), ...labels('long')].sort(), sources);
  assert.deepEqual(labels('all').sort(), sources);
});

test('a filter chooses within a set; the smoke tests are short', () => {
  assert.deepEqual(labels('short', ['smoke']), [
    'examples/smoke.test.mjs',
    'packages/cli/src/smoke.test.ts',
    'packages/sim/src/smoke.test.ts',
  ]);
  assert.deepEqual(labels('short', ['test/deploy/docker']), []);
  assert.deepEqual(labels('all', ['test/deploy/docker']), ['test/deploy/docker.long.test.mjs']);
});

test('skipped files are exactly those that the same filters choose', () => {
  const filters = ['test/deploy/docker', 'test/deploy/systemd'];
  assert.equal(labels('long', filters).length, 2);
  assert.deepEqual([...labels('long', [], filters), ...labels('long', filters)].sort(), labels('long').sort());
});
