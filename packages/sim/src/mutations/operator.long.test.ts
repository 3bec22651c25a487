import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Mutation, plantBugs, withBug } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../simulation.js');

async function checkersOf(mutation: Mutation | undefined, seed: number): Promise<readonly string[]> {
  const { violations } = await withBug(mutation, () => runSeed(seed, { fixed: knobsFor('readyBeforeRepair') }));
  return violations.map(({ checker }) => checker);
}

for (const [mutation, seed] of [
  ['deadVoterCounted', 7],
  ['readyBeforeRepair', 5],
] as const) {
  test(`the operator loses a majority with ${mutation}, and nothing without it`, async () => {
    assert.deepEqual(await checkersOf(mutation, seed), ['majorities']);
    assert.deepEqual(await checkersOf(undefined, seed), []);
  });
}
