import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plantBugs } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');
const { hunt } = await import('./hunt.js');

test('the checker "writes go on" finds stalledCopyStaysOpen, and nothing without it', async () => {
  const mutation = 'stalledCopyStaysOpen';
  const { found } = await hunt({ mutation, baseSeed: 1, seedsMax: 3 });
  assert.equal(found?.checker, 'writes go on');
  assert.deepEqual((await runSeed(found.number, { fixed: knobsFor(mutation) })).violations, []);
});
