import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catchAckBeforeSync, seed } from './catch-mutant.js';
import { cutPower } from './cut-power.js';

test('three nodes: nothing acknowledged is missing after 100 power failures of any of them', async (t) => {
  const { violation, ...counts } = await cutPower({ seed, nodes: 3, cuts: 100 });
  assert.equal(violation?.message, undefined);
  assert.ok(counts.acknowledged > 2500 && counts.flushes > 50, JSON.stringify(counts));
  t.diagnostic(JSON.stringify(counts));
});

test('three nodes: acknowledging before the sync is noticed', (t) => catchAckBeforeSync(t, 3, seed));
