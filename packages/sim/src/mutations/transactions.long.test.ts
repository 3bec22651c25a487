import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FaultKind } from '../knobs.js';
import { type Mutation, plantBugs, withBug } from './plant.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');

/** Real clients that mostly use transactions, updates and increments. */
const knobs = { nodes: 3, apiClients: 4, transactions: 0.9, failpoints: [], faultEveryMs: 300 } as const;

async function checkersOf(mutation: Mutation, fault: FaultKind): Promise<readonly string[]> {
  const fixed = { ...knobs, faults: [fault] };
  return withBug(mutation, async () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const { violations } = await runSeed(seed, { fixed, steps: 40_000, goesOnAfterBugs: true });
      if (violations.length > 0) return violations.map(({ checker }) => checker);
    }
    return [];
  });
}

for (const [mutation, fault, checker] of [
  ['comparedBeforehand', 'clockJump', 'transactions'],
  ['transactionRepeated', 'clientAnswersLost', 'transactions'],
  ['transactionReadCutShort', 'clockJump', 'transactions'],
  ['incrementRepeated', 'clientAnswersLost', 'counters'],
] as const) {
  test(`the checker of ${checker} finds ${mutation}`, async () => {
    const found = await checkersOf(mutation, fault);
    assert.ok(found.includes(checker), found.join(', '));
  });
}
