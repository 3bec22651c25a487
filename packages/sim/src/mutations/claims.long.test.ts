import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Mutation, plantBugs, withBug } from './plant.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');

async function checkersOf(mutation: Mutation | undefined): Promise<readonly string[]> {
  const fixed = { queueWorkers: 3, shards: 0, rightsEveryMs: 1, faultsMs: 3_000 } as const;
  const { violations } = await withBug(mutation, () => runSeed(1, { fixed }));
  return violations.map(({ checker }) => checker);
}

test('workers of both kinds share a queue', async () => {
  assert.deepEqual(await checkersOf(undefined), []);
});

// These need no rare moment. `npm run sim -- --mutations` searches for all.
for (const [mutation, checker] of [
  ['wakeUpLost', 'wake-ups'],
  ['claimRightsOfFirstPrefix', 'rights'],
  ['backoffAdvancesGroup', 'one job of a group'],
  ['commitOrderUnguarded', 'order of commits'],
] as const) {
  test(`a run with a queue finds ${mutation}`, async () => {
    assert.deepEqual(await checkersOf(mutation), [checker]);
  });
}
