import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parts } from './parts.mjs';
import { hashOfInputs } from './passed.mjs';

const all = Object.keys(parts);
const dueAfter = (path) =>
  all.filter((name) => hashOfInputs(name, new Map([[path, 'old']])) !== hashOfInputs(name, new Map([[path, 'new']])));

test('a change of the product, of the checker of histories, or of an unknown file makes every part due', () => {
  for (const path of ['packages/core/src/kv/deadlines.ts', 'packages/sim/src/linearizability/check.ts', 'new/file'])
    assert.deepEqual(dueAfter(path), all, path);
});

test('a change of the simulator, the manual or a test leaves the parts passed that cannot read it', () => {
  for (const [path, expected] of [
    ['packages/sim/src/main.ts', 'check test sim readme pack slow seeds bugs docs docker platforms'],
    [
      'docs/kubernetes.md',
      'check test long readme pack off-site docs kubernetes-short kubernetes docker systemd platforms',
    ],
    ['packages/sim/src/a.long.test.ts', 'check test seeds docs'],
    ['packages/client/src/adapters/keyv.test.ts', 'check test slow docs'],
    ['test/deploy/systemd.long.test.mjs', 'check test docs systemd'],
    ['.ci/passed.json', ''],
  ])
    assert.equal(dueAfter(path).join(' '), expected, path);
});
