/**
 * Sends requests at a fixed rate, even if earlier ones are not answered yet (open loop). Latency is measured from the
 * time when a request should have been sent. If a server is blocked for a second, all requests of that second show it.
 * In a closed loop, only one would.
 */
import { percentile } from './percentile.mjs';

/** When request `n` should be sent. */
export function dueMs(startMs, n, rate) {
  return startMs + (n * 1000) / rate;
}

/**
 * @param load.send sends request `n`; resolves with the response, rejects if it failed
 * @param load.clock `nowMs()`, and `soon()`, which resolves after a moment
 * @returns {Promise<{ sent: number, failed: number, latenciesMs: Float64Array, lateMs: number }>} `lateMs`: the longest
 * delay before a request was sent, since the load generator can be blocked, too
 */
export async function openLoop({ rate, count, send, clock = realClock }) {
  const latenciesMs = new Float64Array(count);
  const startMs = clock.nowMs();
  const open = [];
  let failed = 0;
  let lateMs = 0;
  for (let n = 0; n < count;) {
    const nowMs = clock.nowMs();
    for (; n < count && dueMs(startMs, n, rate) <= nowMs; n += 1) {
      const at = n;
      const due = dueMs(startMs, at, rate);
      lateMs = Math.max(lateMs, nowMs - due);
      open.push(
        send(at).then(
          () => {
            latenciesMs[at] = clock.nowMs() - due;
          },
          () => {
            latenciesMs[at] = Number.POSITIVE_INFINITY;
            failed += 1;
          },
        ),
      );
    }
    if (n < count) await clock.soon();
  }
  await Promise.all(open);
  return { sent: count, failed, latenciesMs, lateMs };
}

/** The printed percentiles in ms. A failed request counts as never answered. */
export function latencySummary(latenciesMs) {
  return { p50Ms: percentile(latenciesMs, 0.5), p99Ms: percentile(latenciesMs, 0.99), maxMs: Math.max(...latenciesMs) };
}

const realClock = {
  nowMs: () => performance.now(),
  soon: () => new Promise((resolve) => setTimeout(resolve, 1)),
};
