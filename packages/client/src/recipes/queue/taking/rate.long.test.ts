/** Workers with a rate, in real time: only there is a key deleted later than it expires. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { Deferred } from '../../../base/deferred.js';
import { numbers } from '../../../testing/queue-workers.js';

const HEARTBEAT_MS = 3_000;
const WINDOWS = 8;

for (const [limit, per, concurrency, jobMs] of [
  [1, 250, 5, 0],
  [3, 250, 2, 0],
  [1, 100, 1, 250],
] as const) {
  test(`a window of ${per} ms ends before a heartbeat deletes its counter: ${concurrency} jobs of ${jobMs} ms`, async (t) => {
    const node = await startNode({
      storage: 'memory',
      clientAddress: 'off',
      heartbeatMs: HEARTBEAT_MS,
      electionTimeoutMs: 3 * HEARTBEAT_MS,
    });
    t.after(() => node.close());
    const queue = node.queue<number>('q');
    await queue.addMany(numbers(WINDOWS * limit));
    const [runs, all, startedMs] = [[] as number[], new Deferred<void>(), performance.now()];
    const run = async ({ value }: { readonly value: number }): Promise<void> => {
      if (runs.push(value) === WINDOWS * limit) all.resolve();
      if (jobMs > 0) await node.queue('empty').take({ wait: jobMs });
    };
    const stop = new AbortController();
    const working = queue.work(run, { concurrency, rate: { limit, per }, signal: stop.signal, onError: all.reject });
    await all.promise;
    const tookMs = performance.now() - startedMs;
    stop.abort();
    await working;
    assert.deepEqual(runs, numbers(WINDOWS * limit));
    // On a busy machine, a read can come too late for its window, and wait for one heartbeat.
    assert.ok(tookMs >= (WINDOWS - 1) * (per - 1) && tookMs < (WINDOWS - 3) * HEARTBEAT_MS, `took ${tookMs} ms`);
  });
}
