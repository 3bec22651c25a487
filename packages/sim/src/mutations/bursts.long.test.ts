import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plantBugs } from './plant.js';

plantBugs();
const { hunt } = await import('./hunt.js');

for (const [mutation, checker] of [
  ['refusedCallRuns', 'refused writes'],
  ['waitingBatchReversed', 'order of batches'],
] as const) {
  test(`a run with bursts finds ${mutation}`, async () => {
    const { found } = await hunt({ mutation, baseSeed: 2, seedsMax: 3 });
    assert.equal(found?.checker, checker);
  });
}
