import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { VirtualClock } from '../testing/virtual-clock.js';
import { scheduleShared } from './shared-timers.js';

test('a shared timer runs once, never late and at most a tenth of its period early, unless it is cancelled', async () => {
  const timer = fc.record({
    pauseMs: fc.nat(30),
    delayMs: fc.nat(300),
    periodMs: fc.constantFrom(100, 300, 1_000),
    isCancelled: fc.boolean(),
  });
  const property = fc.asyncProperty(fc.array(timer, { size: 'medium' }), async (timers) => {
    const clock = new VirtualClock();
    const runs = timers.map(() => 0);
    const misses: number[] = [];
    for (const [at, { pauseMs, delayMs, periodMs, isCancelled }] of timers.entries()) {
      if (pauseMs > 15) await clock.advance(pauseMs);
      const dueMs = clock.nowMs() + delayMs;
      const scheduled = scheduleShared(clock, delayMs, periodMs, () => {
        runs[at] = (runs[at] ?? 0) + 1;
        if (clock.nowMs() > dueMs || clock.nowMs() < dueMs - periodMs / 10) misses.push(at);
      });
      if (isCancelled) scheduled.cancel();
    }
    await clock.advance(300);
    assert.deepEqual([runs, misses, clock.timers], [timers.map(({ isCancelled }) => Number(!isCancelled)), [], 0]);
  });
  await fc.assert(property, { numRuns: 50 });
});

test('the last cancel stops the timer of the clock, so that the process can end', () => {
  const clock = new VirtualClock();
  const timers = [100, 101].map((delayMs) => scheduleShared(clock, delayMs, 100, () => assert.fail()));
  const left = timers.map((timer) => (timer.cancel(), clock.timers));
  assert.deepEqual(left, [1, 0]);
});
