import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plantBugs } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');
const { hunt } = await import('./hunt.js');

for (const [mutation, checker] of [
  ['afterIgnored', 'order of writes'],
  ['getDoesNotWait', 'order of reads'],
  ['writePassesGet', 'order of reads'],
  ['listDoesNotWait', 'order of reads'],
  ['unknownWriteForgotten', 'order of writes'],
  ['childOpensNewSession', 'order of writes'],
  ['refusedKeysCounted', 'many keys'],
] as const) {
  test(`the checker "${checker}" finds ${mutation}`, async () => {
    // A write in the wrong place can show first in a read.
    const finders: unknown[] = [];
    for (let baseSeed = 1; baseSeed <= 10 && !finders.includes(checker); baseSeed += 1)
      finders.push((await hunt({ mutation, baseSeed, seedsMax: 1 })).found?.checker);
    assert.ok(finders.includes(checker), finders.join());
  });
}

test('without a bug, calls keep their order through splits and unknown outcomes', async () => {
  const { violations, counts } = await runSeed(1, { fixed: knobsFor('childOpensNewSession') });
  assert.deepEqual(violations, []);
  for (const name of ['splits beside ordered calls', 'ordered writes with an unknown outcome'])
    assert.ok((new Map(counts).get(name) ?? 0) > 0, name);
});
