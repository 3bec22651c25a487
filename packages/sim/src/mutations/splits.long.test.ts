import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plantBugs } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');
const { hunt } = await import('./hunt.js');

for (const [mutation, checker] of [
  ['lastRecordsNotCopied', 'acknowledged writes'],
  ['sessionsInOneChild', 'children continue'],
  ['exchangesNeverStop', 'the cluster settles'],
] as const) {
  test(`the checker "${checker}" finds ${mutation}`, async () => {
    assert.equal((await hunt({ mutation, baseSeed: 1, seedsMax: 5 })).found?.checker, checker);
  });
}

test('without a bug, shards split under the same faults and break nothing', async () => {
  const { violations, counts } = await runSeed(1, { fixed: knobsFor('sessionsInOneChild') });
  assert.deepEqual(violations, []);
  assert.ok(counts.some(([name]) => name.startsWith('splits by')));
});
