/** Further cases of `broken-link.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../../registry/placement.js';
import { hideLinks } from './joining-world.js';
import { HAND_OVER_MS, Rig, testWithoutLink } from './link-rig.js';

testWithoutLink(1, 3);
testWithoutLink(2, 3);

for (const end of ['leader of the cluster', 'new replica'])
  test(`a repair ends although the shard's leader does not hear the ${end}`, async (t) => {
    const rig = await Rig.begin(t, end === 'new replica' ? 4 : 5);
    const leader = rig.leader(rig.placed);
    const holders = rig.voters(rig.placed);
    const spare = [1, 2, 3, 4].find((id) => !holders.includes(id)) ?? assert.fail();
    if (end !== 'new replica') {
      await rig.drive(rig.node(1).cluster.promote(spare));
      await rig.until(() => rig.voters(SYSTEM_SHARD).includes(spare), 'a vote');
      await rig.lead(SYSTEM_SHARD, spare);
    }
    const lost = holders.findLast((id) => id !== leader) ?? assert.fail();
    rig.sever(leader, spare);
    await rig.pass(HAND_OVER_MS);
    rig.machine(lost).kill();
    const isRepaired = () => rig.voters(rig.placed).length === 3 && !rig.voters(rig.placed).includes(lost);
    await rig.until(isRepaired, 'the repair');
  });

test('a leader that is being replaced does not get the leadership back', async (t) => {
  const rig = await Rig.begin(t, 4);
  rig.sever(2, 4);
  await rig.pass(HAND_OVER_MS);
  await rig.drive(rig.node(3).cluster.demote(1));
  await rig.until(() => [SYSTEM_SHARD, DEFAULT_SHARD].every((id) => rig.voters(id).includes(4)), 'the new voter');
  await rig.pass(HAND_OVER_MS);
  await rig.assertQuick([1, 2, 3, 4]);
});

test('a leader that hears all members gives way only if others are not cut off as well', async (t) => {
  const rig = await Rig.begin(t, 3);
  await rig.turnRightsOn();
  const systemOf = (id: number) => rig.machine(id).life?.shards?.shard(SYSTEM_SHARD) ?? assert.fail();
  const deafen = (id: number) => t.mock.method(systemOf(id), 'step', () => undefined).mock;
  const first = rig.leader(rig.placed);
  const before = rig.terms.slice(1);
  const others = [1, 2, 3].filter((id) => id !== first).map(deafen);
  deafen(first);
  await rig.pass(30_000);
  assert.deepEqual(rig.terms, [undefined, ...before]);
  await rig.assertQuick([1, 2, 3], 'UNAVAILABLE');

  for (const other of others) other.restore();
  await rig.pass(15_000);
  assert.ok([DEFAULT_SHARD, rig.placed].every((shard) => rig.leader(shard) !== first));
  await rig.assertStable();
});

for (const how of ['is killed', 'falls silent', 'stops'])
  test(`when one node after the other ${how} and returns, nothing is refused or handed over`, async (t) => {
    const rig = await Rig.begin(t, 3, { deadNodeGraceMs: 600_000 });
    await rig.turnRightsOn();
    if (how === 'stops') hideLinks(t, 3);
    for (const id of [1, 2, 3]) {
      const others = [1, 2, 3].filter((other) => other !== id);
      await rig.lead(SYSTEM_SHARD, id);
      if (how === 'falls silent') rig.sever(id, ...others);
      else if (how === 'stops') await rig.machine(id).stop();
      else rig.machine(id).kill();
      for (const untilMs = rig.clock.nowMs() + 11_000 + 700 * id; rig.clock.nowMs() < untilMs; await rig.pass(200))
        for (const other of others) {
          const rights = rig.machine(other).life?.rights ?? assert.fail();
          await rig.drive(rights.whenFresh(5_000));
        }
      if (how === 'falls silent') rig.network.heal();
      else await rig.restart(id);
      await rig.drive(rig.node(id).ready(10_000));
      assert.equal((await rig.use(id)).code, 'OK');
      await rig.pass(1_000);
    }
    assert.deepEqual(rig.handOvers, []);
  });
