import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plantBugs } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');
const { hunt } = await import('./hunt.js');

const expected = [
  ['outvotedReplicaDeleted', 'repair keeps data'],
  ['brokenLinkNotCounted', 'signals are true'],
] as const;

for (const [mutation, checker] of expected) {
  test(`an incident shows ${mutation}, and nothing without it`, async () => {
    const { found } = await hunt({ mutation, baseSeed: 1, seedsMax: 30 });
    assert.equal(found?.checker, checker);
    const { violations } = await runSeed(found.number, { fixed: knobsFor(mutation) });
    assert.deepEqual(violations, []);
  });
}
