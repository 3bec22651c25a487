import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plantBugs } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');
const { hunt } = await import('./hunt.js');

for (const [mutation, checker] of [
  ['deleteErasesHistory', 'history is kept'],
  ['deadLettersBlockJobs', 'workers empty the queue'],
  ['cacheEvictsNewest', 'caches make room'],
] as const) {
  test(`the checker "${checker}" finds ${mutation}, and nothing without it`, async () => {
    const { found } = await hunt({ mutation, baseSeed: 1, seedsMax: 10 });
    assert.equal(found?.checker, checker);
    assert.deepEqual((await runSeed(found.number, { fixed: knobsFor(mutation) })).violations, []);
  });
}
