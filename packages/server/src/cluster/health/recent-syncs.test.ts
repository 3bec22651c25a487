import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HistogramCounts, latencyBoundsMs } from '../../env/node-metrics.js';
import { RecentSyncs, SYNC_MINUTES } from './recent-syncs.js';

test('only the syncs of the last minutes count', () => {
  const syncs = new HistogramCounts(latencyBoundsMs);
  for (let count = 0; count < 1000; count += 1) syncs.observe(400);
  const minute: { passes?: () => void } = {};
  const nothing = { cancel: () => undefined };
  const clock = {
    nowMs: () => 0,
    wallMs: () => 0,
    setTimer: () => nothing,
    defer: () => undefined,
    setInterval: (_: number, run: () => void) => {
      minute.passes = run;
      return nothing;
    },
  };
  const recent = new RecentSyncs(clock, syncs);
  recent.start();
  assert.equal(recent.stats(), undefined, 'what was before it began is not looked at');
  for (let count = 0; count < 99; count += 1) syncs.observe(0.8);
  syncs.observe(60_000);
  assert.deepEqual(recent.stats(), { count: 100, p50: 0.75, p99: 1 });
  syncs.observe(60_000);
  assert.deepEqual(recent.stats(), { count: 101, p50: 0.76, p99: 5000 });
  for (let passed = 0; passed < SYNC_MINUTES; passed += 1) minute.passes?.();
  assert.equal(recent.stats()?.p99, 5000);
  minute.passes?.();
  assert.equal(recent.stats(), undefined);
});
