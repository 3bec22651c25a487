/** The p99 of small calls, one at a time, for kvorum and for etcd. */
import assert from 'node:assert/strict';
import { percentile } from '../../lib/percentile.mjs';

/** Each kind of call is made this often, or until its time is over. */
const CALLS = 300;
export const LIST_KEYS = 10;

/** The `calls` of a client, by name. Call `fill` first. */
export function callsOf(kv) {
  // In a sharded keyspace, the tags spread the calls over the shards.
  const tagOf = (round) => `{${round % 8}}`;
  return {
    fill: () =>
      Promise.all(Array.from({ length: 8 * LIST_KEYS }, (_, at) => kv.set(`${tagOf(at)}/${Math.floor(at / 8)}`, 'v'))),
    calls: {
      get: async (round) => assert.ok(await kv.get(`${tagOf(round)}/0`)),
      list: async (round) => assert.equal((await kv.list({ prefix: `${tagOf(round)}/` }).toArray()).length, LIST_KEYS),
      set: (round) => kv.set(`${tagOf(round)}/0`, 'v'),
      lock: async (round) => (await kv.lock(`${tagOf(round)}lock`)).release(),
    },
  };
}

/** Makes all kinds of calls in turn, so that connections, sessions and leases exist. */
export async function warmUp(calls, forMs) {
  const endMs = performance.now() + forMs;
  for (let round = 0; round < 8 || performance.now() < endMs; round += 1)
    await Promise.all(Object.values(calls).map((call) => call(round)));
}

/** Resolves with `{ name, p99, median, count }` for each kind of call. */
export async function measure(calls, eachMs) {
  const results = [];
  for (const [name, call] of Object.entries(calls)) {
    const times = [];
    const endMs = performance.now() + eachMs;
    while (times.length < CALLS && performance.now() < endMs) {
      const sinceMs = performance.now();
      await call(times.length);
      times.push(performance.now() - sinceMs);
    }
    results.push({ name, p99: percentile(times, 0.99), median: percentile(times, 0.5), count: times.length });
  }
  return results;
}

export function describe(results) {
  const one = ({ name, p99, median, count }) => `${name} ${p99.toFixed(1)} (${median.toFixed(1)}, ${count})`;
  return results.map(one).join(', ');
}
