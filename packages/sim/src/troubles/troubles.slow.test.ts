import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSeed } from '../run-kinds.js';
import { troubleNames } from './trouble-knobs.js';

for (const [at, trouble] of troubleNames.entries()) {
  test(`the cluster keeps its guarantees with the trouble "${trouble}"`, async () => {
    const { violations, faults } = await runSeed(at + 1, { fixed: { troubles: 1, trouble } });
    assert.deepEqual(violations, []);
    assert.deepEqual(faults, [[`trouble: ${trouble}`, 1]]);
  });
}
