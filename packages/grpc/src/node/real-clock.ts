/** The clock of a real machine. */
import type { Clock, Timer } from '../base/clock.js';
import { clearTimeout, performance, setImmediate, setTimeout } from './real-time.js';

/** Longest delay for `setTimeout`; with a longer one it fires at once. */
export const TIMEOUT_MS_MAX = 0x7fffffff;

/**
 * Uses Node's timers and `performance.now`. Node processes all input that is ready and then runs immediates, which is
 * the end of a turn.
 */
export function createRealClock(): Clock {
  let atEnd: (() => void)[] = [];
  let isScheduled = false;
  const runAll = (): void => {
    let done = 0;
    try {
      // Functions that are added meanwhile run in this turn, too.
      for (; done < atEnd.length; done += 1) atEnd[done]?.();
    } finally {
      // After an error the others still have to run.
      atEnd = done < atEnd.length ? atEnd.slice(done + 1) : [];
      isScheduled = atEnd.length > 0;
      if (isScheduled) setImmediate(runAll);
    }
  };
  return {
    now: () => performance.now(),
    setTimer: startTimer,
    endOfTurn(run): void {
      atEnd.push(run);
      if (isScheduled) return;
      isScheduled = true;
      setImmediate(runAll);
    },
  };
}

/** Node's timers use the loop's cached, truncated time and may fire a fraction early. Then this waits for the rest. */
export function startTimer(delayMs: number, run: () => void): Timer {
  const dueMs = performance.now() + delayMs;
  let isHolding = true;
  let handle = setTimeout(fire, Math.min(delayMs, TIMEOUT_MS_MAX));
  function fire(): void {
    const leftMs = dueMs - performance.now();
    if (leftMs <= 0) {
      run();
      return;
    }
    handle = setTimeout(fire, Math.min(leftMs, TIMEOUT_MS_MAX));
    if (!isHolding) handle.unref();
  }
  return {
    cancel: () => clearTimeout(handle),
    holdProcess(isHeld): void {
      isHolding = isHeld;
      if (isHeld) handle.ref();
      else handle.unref();
    },
  };
}
