/**
 * For tests on real sockets in which something must happen within a short time limit. Clients and nodes check their
 * timers against `performance.now`, so a limit does not end while that stands still. Node's own timers and other
 * processes are not affected. Do not use it with a client's short lease: that also ends by the wall clock.
 */
import type { TestContext } from 'node:test';
import { clearInterval, performance, setInterval } from '../real-time.js';

/** So a limit of 200 ms lasts for at least 40 turns of the event loop. */
const TURN_MS_MAX = 5;
const TICK_MS = 2;

/** Until the test ends, the clock leaves out the time in which this process is paused or busy. Then it catches up. */
export function ignorePauses(t: TestContext): void {
  const realMs = performance.now.bind(performance);
  let tickMs = realMs();
  let countedMs = tickMs;
  const countUntil = (atMs: number): number => countedMs + Math.min(atMs - tickMs, TURN_MS_MAX);
  const ticks = setInterval(() => {
    const atMs = realMs();
    countedMs = countUntil(atMs);
    tickMs = atMs;
  }, TICK_MS).unref();
  // `t.mock` would keep a stack trace of each call.
  performance.now = () => countUntil(realMs());
  t.after(() => {
    clearInterval(ticks);
    Reflect.deleteProperty(performance, 'now');
  });
}
