import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Mutation, plantBugs, withBug } from './plant.js';
import { knobsFor } from './workloads.js';

plantBugs();
const { runSeed } = await import('../run-kinds.js');
const { hunt } = await import('./hunt.js');
const { runPlan } = await import('../plans/random-plan.js');
const { runGroup } = await import('../groups/random-group.js');

/** Bugs that a few groups can find; `npm run sim -- --mutations` searches for all. */
const cheap: readonly (readonly [Mutation, checkers: readonly string[]])[] = [
  ['voteForgottenInTerm', ['one vote per term', 'election safety']],
  ['quorumOfHalf', ['state machine safety', 'election safety', 'leader completeness', 'read freshness']],
  ['commitFromHeartbeatUnchecked', ['state machine safety', 'read freshness']],
  ['bootstrapSplit', ['one cluster']],
  ['replaceRemovesFirst', ['seats are kept']],
  ['promoteBeforeCaughtUp', ['new voters have caught up']],
];

for (const [mutation, checkers] of cheap) {
  test(`a checker finds ${mutation}`, async () => {
    const { found } = await hunt({ mutation, baseSeed: 1, seedsMax: 3 });
    assert.ok(found !== undefined, 'not caught');
    assert.ok(checkers.includes(found.checker), `${found.checker}: ${found.message}`);
  });
}

test('a vote for a lost log is found within 300 groups, wherever the search starts', async () => {
  for (const baseSeed of [1, 1_000, 1_000_000, 579_080_700, 4_000_000_000]) {
    const { found } = await hunt({ mutation: 'voteForLostLog', baseSeed, seedsMax: 30 });
    assert.equal(found?.simulator, 'group', `from seed ${baseSeed}`);
  }
});

test('whole clusters find planted bugs', async () => {
  for (const mutation of ['quorumOfHalf', 'segmentFreedBeforeFlush', 'directoryNotSynced'] as const) {
    await withBug(mutation, async () => {
      let isNoticed = false;
      // With fixed members, because clusters that manage their own rarely have the even number of voters that this bug
      // needs.
      const fixed = { founding: 'static' } as const;
      for (let seed = 1; seed <= 10 && !isNoticed; seed++) {
        isNoticed = (await runSeed(seed, { fixed })).violations.length > 0;
      }
      assert.ok(isNoticed, mutation);
    });
  }
});

test('a leader that stays although its entries reach nobody is found', async () => {
  const fixed = knobsFor('onlyHeartbeatsPass');
  const { violations } = await withBug('onlyHeartbeatsPass', () => runSeed(1, { fixed }));
  assert.equal(violations[0]?.checker, 'data flows');
});

test('a node that cuts damaged entries away is found when they are needed', async () => {
  const named: string[] = [];
  await withBug('damageInMiddleCut', async () => {
    for (let seed = 1; seed <= 12 && named.length === 0; seed += 1) {
      const fixed = knobsFor('damageInMiddleCut');
      const { violations } = await runSeed(seed, { fixed, goesOnAfterBugs: true });
      named.push(...violations.map(({ checker }) => checker));
    }
  });
  const expected = [
    'committed entries',
    'leader completeness',
    'election safety',
    'state machine safety',
    'log matching',
  ];
  assert.ok(
    named.some((checker) => expected.includes(checker)),
    named.join(', '),
  );
});

test('a machine that lost its data and gets its old id again is found', async () => {
  const named: string[] = [];
  await withBug('wipedNodeVotes', async () => {
    for (let seed = 1; seed <= 3 && !named.includes('one node per id'); seed += 1) {
      const fixed = { nodes: 3, founding: 'bootstrap', faults: ['wipe'], failpoints: [], thinkMs: 500 } as const;
      const { violations } = await runSeed(seed, { fixed, goesOnAfterBugs: true });
      named.push(...violations.map(({ checker }) => checker));
    }
  });
  assert.ok(named.includes('one node per id'), named.join(', '));
});

test('without a bug, the same groups break nothing', () => {
  for (let seed = 10; seed < 50; seed += 1) assert.equal(runGroup(seed).violation, undefined, `seed ${seed}`);
  for (let seed = 0; seed < 200; seed += 1) assert.equal(runPlan(seed), undefined, `seed ${seed}`);
});
