import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../env/testing/manual-clock.js';
import { HeldRevisions } from './held-revisions.js';

test('a full node waits ten seconds for a stopped list, and as usual for a running one', () => {
  const clock = new ManualClock();
  const held = new HeldRevisions(clock);
  const startedMs = clock.nowMs();
  held.hold({ revision: 7, release: () => undefined });
  clock.advance(60_000);
  held.leave(5, startedMs);
  clock.advance(10_000);
  held.forgetIdle();
  clock.advance(1);
  assert.equal(held.neededFrom(9), 5);
  held.forgetIdle();
  assert.equal(held.neededFrom(9), 7);
});

test('a node whose workers have no reserve left waits for running lists, but not for stopped ones', () => {
  const clock = new ManualClock();
  const held = new HeldRevisions(clock);
  held.leave(5, clock.nowMs());
  held.hold({ revision: 7, release: () => undefined });
  held.forgetIdle(true);
  assert.equal(held.neededFrom(9), 5);
  held.forgetIdle(false);
  assert.equal(held.neededFrom(9), 7);
});
