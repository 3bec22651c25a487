/** Members that are always many entries behind under steady writes, with the default timeouts, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JoiningWorld } from '../testing/joining/joining-world.js';
import { options, shards, testDistantMembers } from './testing/distant-members.js';

testDistantMembers('placed', shards.placed);

test('nodes that all stop at once do not wait for successors', async (t) => {
  const world = new JoiningWorld();
  t.after(() => world.end());
  const nodes = await world.cluster(3, options);
  await world.pass(1_000);
  const startMs = world.clock.nowMs();
  await world.drive(Promise.all(nodes.map((node) => node.close())));
  const ms = world.clock.nowMs() - startMs;
  assert.ok(ms < options.electionTimeoutMs / 2, `they took ${ms} ms`);
});
