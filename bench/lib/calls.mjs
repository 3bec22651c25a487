/** Load from callers that each make their next call when the last one is answered (closed loop). */
import { createChance } from '../../test/lib/chance.mjs';
import { medians } from './comparison.mjs';
import { cpuMicrosOf } from './node-processes.mjs';
import { percentile } from './report.mjs';

/** V8's compiler takes much of a core in the first seconds. In turns, because a server is slower after a pause. */
const WARM_UP = { slices: 24, ms: 250 };

/**
 * Makes `count` calls, or calls for `ms`, or `until` a promise resolves. The first failure ends the load, and rejects.
 * @param load.call gets the number of the call
 * @param load.pids the servers
 * @param load.latencies those of earlier slices of the same load; it gets the new ones
 * @returns calls per second, latencies in ms, and µs of CPU per call: `cpu` of the servers, `ownCpu` of this process
 */
export async function measureCalls({ call, inFlight, pids, count = Infinity, ms = Infinity, until, latencies = [] }) {
  const serverMicros = () => pids.reduce((sum, pid) => sum + cpuMicrosOf(pid), 0);
  const before = { servers: serverMicros(), own: process.cpuUsage(), ms: performance.now() };
  let endMs = before.ms + ms;
  let made = 0;
  void until?.then(() => (endMs = 0));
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
    cpu: (serverMicros() - before.servers) / made,
    ownCpu: (user + system) / made,
    p50: percentile(latencies, 0.5),
    p99: percentile(latencies, 0.99),
  };
}

/**
 * All loads of all contenders take turns, so that a busy moment of the machine hits them alike.
 * @param contenders each has the `pids` of its servers, and the same names in `loads`
 * @returns the loads of each contender, with the mean rate and CPU, and the latencies of the median slice
 */
export async function measureInSlices(contenders, count, ms) {
  const turns = Object.keys(contenders[0].loads).flatMap((name) =>
    contenders.map(({ pids, loads }, at) => {
      let made = 0;
      return { name, at, slices: [], load: { ...loads[name], pids, call: () => loads[name].call(made++) } };
    }),
  );
  for (let slice = 0; slice < WARM_UP.slices; slice += 1)
    for (const { load } of turns) await measureCalls({ ...load, ms: WARM_UP.ms });
  const chance = createChance(1);
  for (let slice = 0; slice < count; slice += 1)
    for (const { load, slices } of chance.shuffled(turns)) slices.push(await measureCalls({ ...load, ms }));
  const results = contenders.map(() => ({}));
  for (const { name, at, slices } of turns) {
    const sum = (of) => slices.reduce((total, slice) => total + of(slice), 0);
    const calls = sum(({ made }) => made);
    const [seconds, micros] = [sum(({ made, rate }) => made / rate), sum(({ made, cpu }) => made * cpu)];
    results[at][name] = { ...medians(slices), rate: calls / seconds, cpu: micros / calls };
  }
  return results;
}

/** `count` different keys of 16 bytes with a common prefix, in an order that is random, but the same in every run. */
export function shuffledKeys(count) {
  const numbers = createChance(1).shuffled(Array.from({ length: count }, (_, n) => n));
  return numbers.map((n) => `key/${String(n).padStart(12, '0')}`);
}
