/** A process that waits for many results, or clears a queue. It prints its measurements as JSON. Needs `--expose-gc`. */
import assert from 'node:assert/strict';
import { connect } from '@kvorum/client';

const SAMPLE_PAUSE_MS_MIN = 100;
/** A full collection is slow, so each is followed by a pause of this many times its length. */
const SAMPLE_PAUSE_FACTOR = 5;
const { addresses, token, waiters, state } = JSON.parse(process.argv[2]);
const client = await connect(addresses, { token });
const queue = client.keyspace('work').queue('jobs');
console.log(JSON.stringify(await (state === undefined ? wait() : clear())));
await client.close();

async function wait() {
  const requireResult = async (_, value) => assert.deepEqual(await queue.result(String(value)), { of: value });
  await Promise.all(Array.from({ length: waiters }, requireResult));
  return { peakBytes: process.resourceUsage().maxRSS * 1024, cpuMs: process.cpuUsage().user / 1000 };
}

async function clear() {
  let peakBytes = 0;
  const sample = () => {
    const fromMs = performance.now();
    globalThis.gc();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    peakBytes = Math.max(peakBytes, heapUsed + arrayBuffers);
    sampler = setTimeout(sample, Math.max(SAMPLE_PAUSE_MS_MIN, SAMPLE_PAUSE_FACTOR * (performance.now() - fromMs)));
  };
  let sampler = setTimeout(sample, SAMPLE_PAUSE_MS_MIN);
  const beganMs = performance.now();
  const cleared = await queue.clear(state);
  clearTimeout(sampler);
  return { cleared, peakBytes, ms: performance.now() - beganMs };
}
