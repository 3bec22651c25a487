/** The one simulated cluster of `npm test`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSeed } from './run-kinds.js';

test('a cluster keeps its guarantees under random faults', async () => {
  const { violations, acknowledged } = await runSeed(2);
  assert.deepEqual(violations, [], 'npm run sim -- --seed 2');
  assert.ok(acknowledged > 0);
});
