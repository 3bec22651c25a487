import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimerWheel, WheelTimer } from '../base/timer-wheel.js';
import { createRealClock } from './real-clock.js';

/** Number of timers that keep this process alive. */
const held = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;

test("running timers keep a process alive, cancelled ones don't", () => {
  const before = held();
  const wheel = new TimerWheel(createRealClock());
  const timer = new WheelTimer({ onExpired: () => assert.fail('it was cancelled') });
  // The second one reuses the clock's timer of the first.
  for (const delayMs of [60_000, 90_000]) {
    wheel.start(timer, delayMs);
    assert.equal(held(), before + 1);
    wheel.cancel(timer);
    assert.equal(held(), before);
  }
  wheel.close();
});

test('functions at the end of a turn run in order, including those added meanwhile', async () => {
  const clock = createRealClock();
  const order: string[] = [];
  await new Promise<void>((resolve) => {
    clock.endOfTurn(() => {
      order.push('first');
      clock.endOfTurn(() => {
        order.push('asked for meanwhile');
        resolve();
      });
    });
    clock.endOfTurn(() => order.push('second'));
    setImmediate(() => order.push('next immediate'));
    order.push('turn');
  });
  assert.deepEqual(order, ['turn', 'first', 'second', 'asked for meanwhile']);
});

test('a timer never fires early', async () => {
  const clock = createRealClock();
  for (const delayMs of [0, 1, 3.5, 7]) {
    const startMs = clock.now();
    await new Promise<void>((resolve) => clock.setTimer(delayMs, resolve));
    assert.ok(clock.now() - startMs >= delayMs);
  }
  clock.setTimer(0, () => assert.fail('cancelled')).cancel();
  await new Promise<void>((resolve) => clock.setTimer(5, resolve));
});

test('a timer beyond the 2^31 ms of setTimeout neither fires nor warns', async (t) => {
  const clock = createRealClock();
  const warn = t.mock.method(process, 'emitWarning');
  const fire = t.mock.fn();
  const timers = [2 ** 31 - 1, 2 ** 31, 2 ** 32 + 1].map((delayMs) => clock.setTimer(delayMs, fire));
  await new Promise<void>((resolve) => clock.setTimer(3, resolve));
  for (const timer of timers) timer.cancel();
  assert.deepEqual([fire.mock.callCount(), warn.mock.callCount()], [0, 0]);
});
