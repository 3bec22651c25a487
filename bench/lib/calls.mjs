/** Load from callers that each make their next call when the last one is answered (closed loop). */
import { createChance } from '../../test/crash/lib/chance.mjs';
import { cpuMicrosOf } from './node-processes.mjs';
import { percentile } from './report.mjs';

/**
 * Makes `count` calls, or calls for `ms`. The first failure ends the load, and rejects.
 * @param load.call gets the number of the call
 * @param load.pids the servers
 * @returns calls per second, latencies in ms, and µs of CPU per call: `cpu` of the servers, `ownCpu` of this process
 */
export async function measureCalls({ call, inFlight, pids, count = Infinity, ms = Infinity }) {
  const serverMicros = () => pids.reduce((sum, pid) => sum + cpuMicrosOf(pid), 0);
  const before = { servers: serverMicros(), own: process.cpuUsage(), ms: performance.now() };
  const latencies = [];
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
    rate: (made * 1_000) / (performance.now() - before.ms),
    cpu: (serverMicros() - before.servers) / made,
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
