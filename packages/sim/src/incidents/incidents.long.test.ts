import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSeed } from '../run-kinds.js';
import { incidentNames } from './incident-knobs.js';

for (const incident of incidentNames) {
  test(`the cluster keeps its guarantees with the incident "${incident}"`, async () => {
    const { violations, faults } = await runSeed(4, { fixed: { incidents: 1, incident } });
    assert.deepEqual(violations, []);
    assert.deepEqual(faults, [[`incident: ${incident}`, 1]]);
  });
}

test('a true warning of a slow disk is no violation, neither in an incident nor when the cluster settles', async () => {
  const { violations, counts } = await runSeed(4, { fixed: { incidents: 3, incident: 'no fault', diskMs: 30 } });
  assert.deepEqual(violations, []);
  assert.ok(new Map(counts).has('true warnings of a slow disk'));
});

test('an incident that begins right after the first election of a shard knows its voters', async () => {
  const { violations } = await runSeed(134513009, { fixed: { incidents: 1, incident: 'all disks pause' } });
  assert.deepEqual(violations, []);
});
