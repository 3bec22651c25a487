/** A process that waits for many results, or clears a queue. It prints its measurements as JSON. Needs `--expose-gc`. */
import assert from 'node:assert/strict';
import { connect } from '@kvorum/client';

const SAMPLE_EVERY_MS = 100;
const { addresses, token, waiters, state } = JSON.parse(process.argv[2]);
const client = await connect(addresses, { token });
const queue = client.keyspace('work').queue('jobs');
console.log(JSON.stringify(await (state === undefined ? wait() : clear())));
await client.close();

async function wait() {
  const waitFor = async (_, value) => assert.deepEqual(await queue.result(String(value)), { of: value });
  await Promise.all(Array.from({ length: waiters }, waitFor));
  return { peakBytes: process.resourceUsage().maxRSS * 1024, cpuMs: process.cpuUsage().user / 1000 };
}

async function clear() {
  let peakBytes = 0;
  const sampler = setInterval(() => {
    globalThis.gc();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    peakBytes = Math.max(peakBytes, heapUsed + arrayBuffers);
    sampler.refresh();
  }, SAMPLE_EVERY_MS);
  const beganMs = performance.now();
  const cleared = await queue.clear(state);
  clearInterval(sampler);
  return { cleared, peakBytes, ms: performance.now() - beganMs };
}
