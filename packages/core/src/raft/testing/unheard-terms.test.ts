import assert from 'node:assert/strict';
import { test } from 'node:test';
import { elect, startHarness } from './node-harness.js';
import { unheardTerms } from './unheard-terms.js';

test('a standstill is explained only by a member in a later term that has no way to tell a leader or candidate', () => {
  const neither = { preVote: false, checkQuorum: false };
  const leader = startHarness([1, 2, 3]);
  elect(leader, 3);
  const candidate = startHarness([1, 2, 3]);
  candidate.node.campaign();
  for (const [what, id, voters, term, options, answers] of [
    ['it knows of no vote of its own', 2, [1, 3], 5, neither, [1, 1]],
    ['it knows of no vote of the sender', 2, [2, 3], 5, neither, [1, 1]],
    ['it will ask the sender for a vote', 2, [1, 2, 3], 5, neither, [0, 0]],
    ['it is only behind', 2, [1, 3], 1, neither, [0, 0]],
    ['it is no member', 4, [1, 3], 5, neither, [0, 0]],
    ['with pre-vote', 2, [1, 3], 5, { checkQuorum: false }, [0, 0]],
    ['with quorum checks', 2, [1, 3], 5, { preVote: false }, [0, 1]],
  ] as const) {
    const { node } = startHarness(voters, { id }, { term });
    const counts = [leader, candidate].map((sender) => unheardTerms([sender.node, node], options).length);
    assert.deepEqual(counts, answers, what);
  }
});
