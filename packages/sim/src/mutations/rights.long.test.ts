import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Mutation, plantBugs, withBug } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');

/** Only the first seconds of a run: enough to turn rights on and revoke some. */
const STEPS = 12_000;

async function checkersOf(mutation: Mutation | undefined): Promise<readonly string[]> {
  const fixed = { ...knobsFor('watchOutlivesRight'), rightsEveryMs: 100 };
  const { violations } = await withBug(mutation, () => runSeed(2, { fixed, steps: STEPS }));
  return [...new Set(violations.map(({ checker }) => checker))];
}

test('a run with rights finds a watch that outlives its right, and a foreign session, and nothing without them', async () => {
  assert.deepEqual(await checkersOf('watchOutlivesRight'), ['revocations']);
  assert.deepEqual(await checkersOf('foreignSessionUsed'), ['owners']);
  assert.deepEqual(await checkersOf(undefined), []);
});
