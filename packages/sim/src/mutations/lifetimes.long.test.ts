import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Mutation, plantBugs, withBug } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');

const SEEDS_MAX = 6;

async function reportsOf(mutation: Mutation | undefined): Promise<string[]> {
  const fixed = knobsFor(mutation ?? 'expiredKeyComesBack');
  return withBug(mutation, async () => {
    for (let seed = 1; seed <= SEEDS_MAX; seed += 1) {
      const { violations } = await runSeed(seed, { fixed, goesOnAfterBugs: true });
      const found = violations.filter(({ checker }) => checker === 'lifetimes').map(({ message }) => message);
      if (found.length > 0 || mutation === undefined) return found;
    }
    return [];
  });
}

test('the checker of lifetimes finds a leader that counts time twice and a key that comes back, and nothing else', async () => {
  assert.deepEqual(await reportsOf(undefined), []);
  assert.match(
    (await reportsOf('leaderCountsTimeTwice')).join('\n'),
    /asked for \d+ ms, of which at most \d+ were over/,
  );
  assert.match((await reportsOf('expiredKeyComesBack')).join('\n'), /came back/);
});

for (const [mutation, report] of [
  ['leaseEndsInOutage', /of which at most \d+ were over/],
  ['keyExpiresAfterClockJump', /of which at most \d+ were over/],
] as const) {
  test(`the checker of lifetimes finds ${mutation}, and nothing in such a run without it`, async () => {
    assert.deepEqual((await runSeed(1, { fixed: knobsFor(mutation) })).violations, []);
    assert.match((await reportsOf(mutation)).join('\n'), report);
  });
}
