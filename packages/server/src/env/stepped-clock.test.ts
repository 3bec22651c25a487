import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { DeferredWork, SteppedClock } from './stepped-clock.js';

test('due timers run by time, then in the order in which they were set; cancelled ones never', async () => {
  const timers = fc.array(fc.record({ delayMs: fc.integer({ min: 1, max: 9 }), isCancelled: fc.boolean() }));
  const property = fc.property(timers, fc.nat(9), (all, byMs) => {
    const clock = new SteppedClock(new DeferredWork());
    const ran: unknown[] = [];
    const handles = all.map((timer) => clock.setTimer(timer.delayMs, () => ran.push(all.indexOf(timer))));
    for (const [at, { isCancelled }] of all.entries()) if (isCancelled) handles[at]?.cancel();
    clock.move(byMs);
    clock.runDue();
    const kept = all.filter(({ isCancelled }) => !isCancelled).toSorted((a, b) => a.delayMs - b.delayMs);
    const due = kept.filter(({ delayMs }) => delayMs <= byMs).map((timer) => all.indexOf(timer));
    assert.deepEqual([ran, clock.nextInMs], [due, (kept[due.length]?.delayMs ?? Infinity) - byMs]);
  });
  await fc.assert(property, { seed: 28 });
});

test('an interval runs once after a long step, and can cancel itself', () => {
  const clock = new SteppedClock(new DeferredWork());
  const ranAtMs: number[] = [];
  const timer = clock.setInterval(10, () => ranAtMs.push(clock.nowMs()) === 2 && timer.cancel());
  for (const byMs of [1_000, 9, 1, 100]) {
    clock.move(byMs);
    clock.runDue();
  }
  assert.deepEqual(ranAtMs, [1_000, 1_010]);
});

test('timers without a delay run by themselves, and waiting for them has a limit', async () => {
  const work = new DeferredWork();
  const clock = new SteppedClock(work);
  const chain = (left: number): unknown => left > 0 && clock.setTimer(0, () => chain(left - 1));
  chain(5);
  assert.equal(await work.finished(5), true);
  chain(6);
  assert.equal(await work.finished(5), false);
  assert.equal(await work.finished(1), true);
});
