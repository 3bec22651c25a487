import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FixedKnobs } from '../knobs.js';
import { type Mutation, plantBugs, withBug } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');

const SEEDS_MAX = 20;

async function reportsOf(mutation: Mutation | undefined, seed: number, fixed: FixedKnobs): Promise<string[]> {
  return withBug(mutation, async () => {
    const { violations } = await runSeed(seed, { fixed, steps: 60_000, goesOnAfterBugs: true });
    return violations.map(({ checker, message }) => `${checker}: ${message}`);
  });
}

interface Planted {
  readonly mutation: Mutation;
  /** The first seed that finds the bug. Later changes may move it a little. */
  readonly first: number;
  readonly message: RegExp;
}

const planted: readonly Planted[] = [
  {
    mutation: 'lockTokenReused',
    first: 1,
    message: /recipes: .* has the token of/,
  },
  { mutation: 'semaphoreAdmitsOneMore', first: 1, message: /recipes: .* held it at once, despite the limit/ },
  { mutation: 'lowerLimitIgnored', first: 1, message: /recipes: .* held it at once, despite the limit/ },
  {
    mutation: 'guardOutsideTransaction',
    first: 1,
    message: /recipes: .* wrote at revision \d+, after/,
  },
  {
    mutation: 'leaseWithoutMargin',
    first: 1,
    message: /recipes: .* worked at [\d.]+, though/,
  },
];

for (const { mutation, first, message } of planted) {
  const knobs = knobsFor(mutation);
  test(`the checker of recipes finds ${mutation}, and nothing without it`, async () => {
    assert.deepEqual(await reportsOf(undefined, first, knobs), []);
    for (let seed = first; seed < first + SEEDS_MAX; seed += 1) {
      const reports = await reportsOf(mutation, seed, knobs);
      if (reports.length > 0) {
        assert.match(reports.join('\n'), message);
        return;
      }
    }
    assert.fail(`not found with ${SEEDS_MAX} seeds`);
  });
}
