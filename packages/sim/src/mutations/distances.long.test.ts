import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plantBugs } from './plant.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');
const { hunt } = await import('./hunt.js');

for (const [mutation, checker] of [
  ['farLeaderPlanned', 'leaders settle'],
  ['farLeaderStays', 'leaders settle'],
  ['farSuccessor', 'near successors'],
  ['chosenLeaderLeaves', 'chosen leaders stay'],
] as const) {
  test(`the checker "${checker}" finds ${mutation}`, async () => {
    assert.equal((await hunt({ mutation, baseSeed: 1, seedsMax: 5 })).found?.checker, checker);
  });
}

// At 220 ms, a near follower of a far leader needs more than half an election timeout for a read.
for (const [founding, farMs] of [
  ['peers', 220],
  ['bootstrap', 40],
  ['bootstrap', 0],
] as const) {
  test(`leaders settle on near nodes after each event: ${founding}, ${farMs} ms`, async () => {
    const { violations, faults, acknowledged } = await runSeed(1, {
      fixed: { distanceEvents: 6, nodes: 3, founding, farMs },
    });
    assert.deepEqual(violations, []);
    assert.equal(faults.length, 6);
    assert.ok(acknowledged > 20);
  });
}
