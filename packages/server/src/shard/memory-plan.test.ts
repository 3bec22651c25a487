import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planMemory } from './memory-plan.js';
import { NodeBudget } from './node-budget.js';

const MIB = 1024 * 1024;
const dataOf = (mebibytes: number) => planMemory({}, { memoryBytes: mebibytes * MIB, storage: 'disk' }).data / MIB;

test('keys get half of what the process leaves', () => {
  assert.deepEqual([64, 256, 512, 1_024, 2_048].map(dataOf), [8, 48, 160, 384, 896]);
});

test('keys never get less than beside a process of 256 MiB', () => {
  for (let total = 64; total < 4_096; total += 1) assert.ok(dataOf(total) >= Math.max(total - 256, total / 4) / 2);
});

test('the cache of records takes a quarter of the unused memory, and gives way to answers and keys', () => {
  const plan = planMemory({}, { memoryBytes: 512 * MIB, storage: 'disk' });
  const cacheOf = (free: number, answers: number, data: number): number => {
    const budget = new NodeBudget(() => assert.fail(), { ageFactor: 1 }, plan);
    budget.splitBytes = data * MIB;
    budget.count([]);
    for (let count = 0; count < answers; count += 1) budget.answers.take(1, MIB);
    budget.lend(free * MIB);
    return budget.cache.limitBytes / MIB;
  };
  assert.deepEqual(
    [cacheOf(160, 0, 0), cacheOf(159, 0, 0), cacheOf(160, 60, 0), cacheOf(160, 0, 123), cacheOf(160, 0, 127)],
    [40, 20, 10, 5, 0],
  );
});
