import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plantBugs } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');
const { hunt } = await import('./hunt.js');

for (const mutation of ['deadVoterCounted', 'readyBeforeRepair'] as const) {
  test(`the operator loses a majority with ${mutation}, and nothing without it`, async () => {
    const { found } = await hunt({ mutation, baseSeed: 1, seedsMax: 30 });
    assert.equal(found?.checker, 'majorities');
    const { violations } = await runSeed(found.number, { fixed: knobsFor(mutation) });
    assert.deepEqual(violations, []);
  });
}
