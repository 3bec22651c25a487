import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Prints the share of the memory of dead objects that is still resident after a few full collections. */
const PROGRAM = `
  import { dedicateHeap } from ${JSON.stringify(new URL('./dedicated-heap.js', import.meta.url))};
  dedicateHeap();
  const before = process.memoryUsage.rss();
  const objects = Array.from({ length: 200 }, () => Array.from({ length: 5_000 }, (_, at) => ({ list: [at] })));
  gc();
  const grown = process.memoryUsage.rss() - before;
  objects.length = 0;
  for (let count = 0; count < 5; count += 1) gc();
  console.log((process.memoryUsage.rss() - before) / grown);
`;

test('full collections give the memory of dead objects back, and V8 knows the flags', async () => {
  const flags = ['--expose-gc', '--max-semi-space-size=4', '--input-type=module'];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [...flags, '--eval', PROGRAM]);
  assert.equal(stderr, '');
  assert.ok(Number.parseFloat(stdout) < 0.5, `the share ${stdout.trim()} is still resident`);
});
