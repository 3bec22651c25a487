import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plantBugs, withBug } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');

for (const [mutation, checker] of [
  ['refusedCallRuns', 'refused writes'],
  ['waitingBatchReversed', 'order of batches'],
] as const) {
  test(`a run with bursts finds ${mutation}`, async () => {
    const named: string[] = [];
    for (let seed = 1; seed <= 3 && !named.includes(checker); seed += 1) {
      const options = { fixed: knobsFor(mutation), goesOnAfterBugs: true };
      const { violations } = await withBug(mutation, () => runSeed(seed, options));
      named.push(...violations.map((violation) => violation.checker));
    }
    assert.ok(named.includes(checker), named.join(', '));
  });
}
