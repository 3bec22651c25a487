import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stepsOf } from './step-size.js';

/** The KiB of the first steps. */
function steps(timeMsOf: (kib: number, step: number) => number, count: number): number[] {
  let nowMs = 0;
  const sizes: number[] = [];
  for (const { length } of stepsOf({ nowMs: () => nowMs }, new Array<number>(100_000), () => 1024, 100_000)) {
    nowMs += timeMsOf(length, sizes.length);
    if (sizes.push(length) === count) break;
  }
  return sizes;
}

test('steps grow on a fast line, also with a long round trip, and shrink when it gets slow', () => {
  assert.deepEqual(
    steps(() => 1, 5),
    [128, 512, 2048, 8192, 8192],
  );
  assert.deepEqual(
    steps(() => 1_000, 4),
    [128, 192, 288, 432],
  );
  assert.deepEqual(
    steps((kib) => 2 * kib, 3),
    [128, 378, 378],
  );
  assert.deepEqual(
    steps((kib, step) => (step < 2 ? 0 : 2 * kib), 5),
    [128, 512, 2048, 250, 250],
  );
  assert.deepEqual(
    steps((_, step) => (step === 1 ? 9_000 : 0), 5),
    [128, 512, 32, 128, 512],
  );
});
