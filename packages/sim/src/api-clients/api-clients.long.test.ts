import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Mutation, plantBugs, withBug } from '../mutations/plant.js';
import type { RunReport } from '../run-report.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');

/** Only real clients, with every fault that clients can have. */
const fixed = {
  nodes: 3,
  apiClients: 4,
  faults: ['clientReset', 'clientAnswersLost', 'clientCutOff', 'clientPause', 'cutNewLeader', 'isolateLeader'],
  faultEveryMs: 300,
} as const;

function countOf({ counts, faults }: RunReport, name: string): number {
  return new Map([...counts, ...faults]).get(name) ?? 0;
}

test('real clients lose connections and answers, retry, and write exactly once', async () => {
  const report = await runSeed(5, { fixed, steps: 80_000 });
  assert.deepEqual(report.violations, []);
  assert.ok(countOf(report, 'workload apiCall') > 100);
  assert.ok(countOf(report, 'client retries') > 0);
  assert.ok(countOf(report, 'client batches') > 0);
  assert.ok(countOf(report, 'clientAnswersLost') > 0);
});

async function caughtBy(mutation: Mutation): Promise<readonly string[]> {
  return withBug(mutation, async () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const { violations } = await runSeed(seed, { fixed, steps: 40_000, goesOnAfterBugs: true });
      if (violations.length > 0) return violations.map(({ checker }) => checker);
    }
    return [];
  });
}

for (const [mutation, checkers] of [
  ['retryWithNewSequence', ['revision witness', 'revision times', 'linearizability', 'watches']],
  ['unknownToldAsDefinite', ['revision witness', 'linearizability', 'revision times', 'lifetimes']],
  ['watchResumedLate', ['watches']],
] as const) {
  test(`a checker finds ${mutation}`, async () => {
    const found = await caughtBy(mutation);
    const expected: readonly string[] = checkers;
    assert.ok(
      found.some((checker) => expected.includes(checker)),
      found.join(', '),
    );
  });
}
