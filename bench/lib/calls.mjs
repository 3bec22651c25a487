/** Load from callers that each make their next call when the last one is answered (closed loop). */
import { createChance } from '../../test/lib/chance.mjs';
import { percentile } from '../../test/lib/percentile.mjs';
import { cpuMicrosOf } from './cpu.mjs';

/**
 * Makes `count` calls, or calls for `ms`. The first failure ends the load, and rejects.
 * @param load.call gets the number of the call
 * @param load.pids the servers
 * @param load.latencies those of earlier slices of the same load; it gets the new ones
 * @returns calls per second, latencies in ms, and µs of CPU per call: `cpu` of the servers, `ownCpu` of this process
 */
export async function measureCalls({ call, inFlight, pids, count = Infinity, ms = Infinity, latencies = [] }) {
  const before = { servers: cpuMicrosOf(...pids), own: process.cpuUsage(), ms: performance.now() };
  let endMs = before.ms + ms;
  let made = 0;
  const caller = async () => {
    let sentMs = performance.now();
    while (made < count && sentMs < endMs) {
      await call(made++);
      const nowMs = performance.now();
      latencies.push(nowMs - sentMs);
      sentMs = nowMs;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, caller)).finally(() => (endMs = 0));
  const { user, system } = process.cpuUsage(before.own);
  return {
    made,
    rate: (made * 1_000) / (performance.now() - before.ms),
    cpu: (cpuMicrosOf(...pids) - before.servers) / made,
    ownCpu: (user + system) / made,
    p50: percentile(latencies, 0.5),
    p99: percentile(latencies, 0.99),
  };
}

/** `count` different keys of 16 bytes with a common prefix, in an order that is random, but the same in every run. */
export function shuffledKeys(count) {
  const numbers = createChance(1).shuffled(Array.from({ length: count }, (_, n) => n));
  return numbers.map((n) => `key/${String(n).padStart(12, '0')}`);
}
