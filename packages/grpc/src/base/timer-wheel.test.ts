import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ManualClock } from './testing/manual-clock.js';
import { FIRED_PER_TURN, TimerWheel, WheelTimer } from './timer-wheel.js';

test('timers fire in the requested millisecond, with any starts and cancellations in between', async () => {
  const step = fc.record({
    timer: fc.nat(9),
    delayMs: fc.oneof(fc.nat(40), fc.nat(2_000), fc.nat(100_000_000)),
    isCancelled: fc.boolean(),
    waitMs: fc.oneof(fc.nat(5), fc.nat(5_000), fc.nat(40_000_000)),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const clock = new ManualClock();
      const wheel = new TimerWheel(clock);
      const due = new Map<WheelTimer, number>();
      const owner = {
        onExpired(timer: WheelTimer): void {
          const dueMs = due.get(timer);
          due.delete(timer);
          assert.ok(dueMs !== undefined, 'fired without being started');
          assert.ok(clock.now() >= dueMs && clock.now() <= dueMs + 1, `due at ${dueMs}, fired at ${clock.now()}`);
        },
      };
      const timers = Array.from({ length: 10 }, () => new WheelTimer(owner));
      for (const { timer: index, delayMs, isCancelled, waitMs } of steps) {
        const timer = timers[index];
        assert.ok(timer !== undefined);
        if (isCancelled) {
          wheel.cancel(timer);
          due.delete(timer);
        } else {
          wheel.start(timer, delayMs);
          due.set(timer, clock.now() + delayMs);
        }
        clock.advance(waitMs);
        for (const [late, dueMs] of due) assert.ok(dueMs >= clock.now() - 1, `${late.dueMs} has not fired`);
      }
      clock.advance(200_000_000);
      assert.equal(due.size, 0);
    }),
    { numRuns: 200, seed: 1 },
  );
});

test('the wheel works after months without a timer', () => {
  const clock = new ManualClock();
  const wheel = new TimerWheel(clock);
  let fired = 0;
  const timer = new WheelTimer({ onExpired: () => (fired += 1) });
  for (let month = 1; month <= 6; month += 1) {
    clock.advance(30 * 86_400_000 + 7);
    wheel.start(timer, 3);
    clock.advance(2);
    assert.equal(fired, month - 1);
    clock.advance(2);
    assert.equal(fired, month);
  }
});

test("after all timers are cancelled, the clock's timer fires once and is not set again", () => {
  const clock = new ManualClock();
  const wheel = new TimerWheel(clock);
  const timer = new WheelTimer({ onExpired: () => assert.fail('cancelled') });
  for (let call = 0; call < 1000; call += 1) {
    wheel.start(timer, 5000);
    wheel.cancel(timer);
    clock.advance(1);
  }
  clock.advance(10_000);
  assert.equal(clock.timers, 0);
});

test('a timer fires even if rounding makes the elapsed time slightly too short', () => {
  const clock = new ManualClock();
  clock.advance(0.47);
  const wheel = new TimerWheel(clock);
  let fired = 0;
  wheel.start(new WheelTimer({ onExpired: () => (fired += 1) }), 2);
  clock.advance(2);
  assert.ok(clock.now() - 0.47 < 2, 'the case that is meant');
  assert.equal(fired, 1);
});

test('a timer fires whatever the origin of the wheel, also where the time passes a power of two and is rounded anew', () => {
  for (let thousandths = 1; thousandths < 1000; thousandths += 1) {
    for (const delayMs of [2, 64, 4096]) {
      const clock = new ManualClock();
      clock.advance(thousandths / 1000);
      const wheel = new TimerWheel(clock);
      let fired = 0;
      wheel.start(new WheelTimer({ onExpired: () => (fired += 1) }), delayMs);
      clock.advance(delayMs + 1);
      assert.equal(fired, 1, `${delayMs} ms from ${thousandths / 1000}`);
    }
  }
});

test('short and very long timers are exact while the time passes 2^30, 2^31 and 2^32 ms', () => {
  const delaysMs = [1, 5, 6, 40, 60_000, 2 ** 29, 2 ** 29 + 1, 2 ** 30, 2 ** 31, 2 ** 32, 2 ** 32 + 7, 2 ** 36];
  for (const startMs of [0, 2 ** 30 - 5, 2 ** 31 - 5, 2 ** 32 - 5]) {
    const clock = new ManualClock();
    const wheel = new TimerWheel(clock);
    const firedMs: number[] = [];
    const owner = { onExpired: () => firedMs.push(clock.now() - startMs) };
    wheel.start(new WheelTimer(owner), Number.POSITIVE_INFINITY);
    clock.advance(startMs);
    for (const delayMs of delaysMs) wheel.start(new WheelTimer(owner), delayMs);
    clock.advance(2 ** 37);
    assert.deepEqual(firedMs, delaysMs);
  }
});

test('after a pause, thousands of due timers fire in order over several turns', () => {
  let nowMs = 0;
  const armed: (() => void)[] = [];
  const setTimer = (_delayMs: number, run: () => void) => {
    armed.push(run);
    return { cancel: () => void armed.splice(0) };
  };
  const wheel = new TimerWheel({ now: () => nowMs, setTimer, endOfTurn: () => assert.fail() });
  const fired: number[] = [];
  const delays = Array.from({ length: 10 * FIRED_PER_TURN }, (_, at) => at + 1);
  for (const delayMs of delays) wheel.start(new WheelTimer({ onExpired: () => fired.push(delayMs) }), delayMs);
  nowMs = 60_000;
  for (let turn = 1; turn <= 10; turn += 1) {
    armed.pop()?.();
    assert.equal(fired.length, turn * FIRED_PER_TURN);
  }
  assert.deepEqual([fired, armed], [delays, []]);
});
