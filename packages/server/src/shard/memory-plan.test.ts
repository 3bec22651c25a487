import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planMemory } from './memory-plan.js';

const MIB = 1024 * 1024;
const dataOf = (mebibytes: number) => planMemory({}, { memoryBytes: mebibytes * MIB, storage: 'disk' }).data / MIB;

test('keys get half of what the process leaves', () => {
  assert.deepEqual([64, 256, 512, 1_024, 2_048].map(dataOf), [8, 48, 160, 384, 896]);
});

test('keys never get less than beside a process of 256 MiB', () => {
  for (let total = 64; total < 4_096; total += 1) assert.ok(dataOf(total) >= Math.max(total - 256, total / 4) / 2);
});
