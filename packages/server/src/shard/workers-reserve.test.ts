import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { planMemory } from './memory-plan.js';
import { NodeBudget } from './node-budget.js';

const plan = planMemory({}, { memoryBytes: 2 ** 32, storage: 'disk' });
const newBudget = () => new NodeBudget(() => assert.fail(), { ageFactor: 1 }, plan);
const replica = (percent: number, tombstoneBytes = 0, isLeader = true) => ({
  machine: { memoryBytes: (plan.data * percent) / 100, tombstoneBytes } as StateMachine,
  isLeader,
});

// Each step has the percentages of the open replicas. Only the last step is beyond the reserve.
for (const [name, steps] of [
  ['begins where the node became full', [[90], [103], [117], [119]]],
  ['begins when all replicas of a start are open', [[110], [110, 50], [110, 64], [110, 66]]],
  ['falls with the data', [[180], [96], [114], [116]]],
  ['is not renewed by a snapshot', [[101, 0], [115, 0], [115], [115, 0], [117, 0]]],
  ['has an end in spite of restarts', [[214], [216]]],
] as const) {
  test(`the reserve of workers ${name}`, () => {
    const budget = newBudget();
    for (const [at, percents] of steps.entries()) {
      budget.count(percents.map((percent) => replica(percent)));
      assert.equal(budget.hasReserve, at < steps.length - 1, `step ${at}`);
    }
  });
}

test('a node that only warns does not count on the history of shards that it follows', () => {
  const budget = newBudget();
  budget.count([replica(40, 1), replica(43, 1_000, false)]);
  assert.equal(budget.shortage?.historyBytes, 1);
});
