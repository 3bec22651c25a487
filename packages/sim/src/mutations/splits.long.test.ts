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
    // A run ends at its first finding, and a missing record can also be that of a session or lease.
    const finders: unknown[] = [];
    for (let baseSeed = 1; baseSeed <= 5 && !finders.includes(checker); baseSeed += 1)
      finders.push((await hunt({ mutation, baseSeed, seedsMax: 1 })).found?.checker);
    assert.ok(finders.includes(checker), finders.join());
  });
}

test('without a bug, shards split under the same faults and break nothing', async () => {
  const { violations, counts } = await runSeed(1, { fixed: knobsFor('sessionsInOneChild') });
  assert.deepEqual(violations, []);
  assert.ok(counts.some(([name]) => name.startsWith('splits by')));
});
