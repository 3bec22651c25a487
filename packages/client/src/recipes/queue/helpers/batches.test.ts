import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Batcher } from './batches.js';

for (const [runningMax, before, after] of [
  [1, ['ab'], ['ab', 'cdef']],
  [2, ['ab', 'cd'], ['ab', 'cd', 'ef']],
] as const) {
  test(`with up to ${runningMax} running, what arrives meanwhile is one batch`, async () => {
    const batches: string[] = [];
    const ends: (() => void)[] = [];
    const run = (items: readonly string[]): Promise<void> => {
      batches.push(items.join(''));
      return new Promise((resolve) => ends.push(resolve));
    };
    const batcher = new Batcher(run, runningMax);
    for (const turn of ['ab', 'cd', 'e', 'f']) {
      for (const item of turn) batcher.push(item);
      await setImmediate();
    }
    assert.deepEqual(batches, before);
    for (const end of ends.splice(0)) end();
    await setImmediate();
    assert.deepEqual(batches, after);
  });
}
