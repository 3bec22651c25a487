import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaveFailpoints } from '../faults/failpoint-deal.js';
import { runSeed } from '../run-kinds.js';

test('a node leaves although all five are wanted as voters, and the power fails at each step of its leave', async () => {
  const fixed = { keyspaces: 1, shards: 0, wantedVoters: 5, membershipEveryMs: 0, faultsMs: 3_000 } as const;
  const { violations, knobs, faults, failpoints } = await runSeed(2_612_319, { fixed });
  assert.deepEqual(violations, []);
  assert.equal(knobs.nodes, 5);
  assert.equal(new Map(faults).get('operator: want'), 1);
  const cut = failpoints.filter(({ name, cuts }) => leaveFailpoints.includes(name) && cuts > 0);
  assert.equal(cut.length, 3);
});

test('locks and queues keep their guarantees in a sharded keyspace', async () => {
  const fixed = { keyspaces: 1, shards: 2, nodes: 3, recipePrograms: 2, faultsMs: 4_000, failpoints: [] } as const;
  const { violations, counts } = await runSeed(4, { fixed });
  assert.deepEqual(violations, []);
  for (const work of ['guarded writes', 'jobs done']) assert.ok((new Map(counts).get(work) ?? 0) > 0, work);
});
