/** A process that only waits. While even its timer is late, the machine has paused. It ends with its parent. */
import { constants, setPriority } from 'node:os';

/** A crowded host takes the cores away in many short slices. */
const TICK_MS = 10;
/** Without the highest priority, busy nodes can delay this process, but by less than this. */
const BUSY_CORE_MS = 500;

function hasPriority() {
  try {
    setPriority(constants.priority.PRIORITY_HIGHEST);
    return true;
  } catch {
    console.log(`the timer may not raise its priority, so it only sees pauses of ${BUSY_CORE_MS} ms or more`);
    return false;
  }
}

const pauseMsMin = hasPriority() ? TICK_MS : BUSY_CORE_MS;
/** Unlike `performance.now()`, this is the same in all processes. */
const machineMs = () => Number(process.hrtime.bigint()) / 1e6;
let dueMs = machineMs() + TICK_MS;

function tick() {
  const nowMs = machineMs();
  if (nowMs - dueMs >= pauseMsMin) process.send({ fromMs: dueMs, toMs: nowMs });
  dueMs = nowMs + TICK_MS;
}

setInterval(tick, TICK_MS).unref();
process.on('message', () => {
  tick();
  process.send('reported');
});
