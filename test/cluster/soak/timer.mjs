/** A process that only waits. If even its timer is late, the whole machine has paused. It ends with its parent. */

const TICK_MS = 50;
/** A process that waits for its turn on a busy core is less late than this. */
const PAUSE_MS_MIN = 500;

/** Unlike `performance.now()`, this is the same in all processes. */
const machineMs = () => Number(process.hrtime.bigint()) / 1e6;
let dueMs = machineMs() + TICK_MS;

function tick() {
  const nowMs = machineMs();
  if (nowMs - dueMs >= PAUSE_MS_MIN) process.send({ fromMs: dueMs, toMs: nowMs });
  dueMs = nowMs + TICK_MS;
}

setInterval(tick, TICK_MS).unref();
process.on('message', () => {
  tick();
  process.send('reported');
});
