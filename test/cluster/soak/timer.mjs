/**
 * A process that only waits. If even its timer is late, the whole machine has paused. A crowded host takes the cores
 * away in many short slices, so close delays count as one pause, from the first to the last. It ends with its parent.
 */

const TICK_MS = 20;
/** A process that has slept gets a busy core sooner than this. */
const DELAY_MS_MIN = 20;
/** Delays are a pause if they add up to this within `WINDOW_MS`. */
const LOST_MS_MIN = 100;
const WINDOW_MS = 1_000;

/** Unlike `performance.now()`, this is the same in all processes. */
export const machineMs = () => Number(process.hrtime.bigint()) / 1e6;

/** Returns a function to call at each tick. The pauses that it reports do not overlap. */
export function findPauses(report) {
  let delays = [];
  let reportedMs = 0;
  return (dueMs, nowMs) => {
    if (nowMs - dueMs < DELAY_MS_MIN) return;
    delays = [...delays.filter(({ toMs }) => toMs > nowMs - WINDOW_MS), { fromMs: dueMs, toMs: nowMs }];
    if (delays.reduce((ms, { fromMs, toMs }) => ms + toMs - fromMs, 0) < LOST_MS_MIN) return;
    report({ fromMs: Math.max(delays[0].fromMs, reportedMs), toMs: nowMs });
    reportedMs = nowMs;
  };
}

if (process.argv[1] === import.meta.filename) {
  const note = findPauses((pause) => process.send(pause));
  let dueMs = machineMs() + TICK_MS;
  const tick = () => {
    const nowMs = machineMs();
    note(dueMs, nowMs);
    dueMs = nowMs + TICK_MS;
  };
  setInterval(tick, TICK_MS).unref();
  process.on('message', () => {
    tick();
    process.send('reported');
  });
}
