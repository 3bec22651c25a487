import assert from 'node:assert/strict';
import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { mock, test } from 'node:test';
import { dedicateHeap } from './dedicated-heap.js';

/** @types/node 20 leaves out `detail`. */
type GarbageCollection = PerformanceEntry & { readonly detail: { readonly flags: number; readonly kind: number } };

/** More than the CPU time that counts as idle in five seconds. */
const WORK_MS = 400;

test('an idle process collects garbage twice after work, then not again until there is more work', async () => {
  let collections = 0;
  let kind = 0;
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries() as GarbageCollection[]) {
      if ((entry.detail.flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED) === 0) continue;
      collections += 1;
      kind = entry.detail.kind;
    }
  });
  observer.observe({ entryTypes: ['gc'] });
  mock.timers.enable({ apis: ['setInterval'] });
  const look = async (): Promise<number> => {
    collections = 0;
    mock.timers.tick(5_000);
    // The observer is called in a later turn.
    for (let turn = 0; turn < 5; turn += 1) await new Promise<void>((resolve) => setImmediate(resolve));
    return collections;
  };
  dedicateHeap();
  dedicateHeap();
  const atStart = [await look(), await look(), await look()];
  const buffer = new ArrayBuffer(128 << 20);
  const { user, system } = process.cpuUsage();
  for (let used = 0; used < WORK_MS * 1_000; ) {
    const now = process.cpuUsage({ user, system });
    used = now.user + now.system;
  }
  const afterWork = [await look(), await look(), await look(), await look()];
  observer.disconnect();
  assert.deepEqual(atStart, [1, 1, 0]);
  assert.deepEqual(afterWork, [0, 1, 1, 0]);
  assert.equal(kind, constants.NODE_PERFORMANCE_GC_MAJOR, `a full collection with ${buffer.byteLength} bytes in use`);
});
