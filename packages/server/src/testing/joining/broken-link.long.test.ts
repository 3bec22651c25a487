/** Links between nodes that break and stay broken, in virtual time, and the situations that only look like that. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { healthCall } from '../../membership/calls/call-table.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../../registry/placement.js';
import { bytes } from '../../rights/testing/closed-node.js';
import { hideLinks } from './joining-world.js';
import { HAND_OVER_MS, Rig, testWithoutLink } from './link-rig.js';

testWithoutLink(1, 2);

test('a learner that does not hear the leaders serves again', async (t) => {
  const rig = await Rig.begin(t, 4);
  await rig.turnRightsOn();
  rig.sever(4, 1);
  await rig.pass(HAND_OVER_MS);
  await rig.assertQuick([1, 2, 3, 4]);
});

test('a node that stays cut off from the system shard refuses at once, and leads nothing', async (t) => {
  const rig = await Rig.begin(t, 3);
  await rig.turnRightsOn();
  const cutOff = rig.leader(rig.placed);
  const [system = 0, other = 0] = [1, 2, 3].filter((id) => id !== cutOff);
  await rig.lead(SYSTEM_SHARD, system);
  await rig.lead(DEFAULT_SHARD, other);
  // Like a leader of an earlier version, it never hands over.
  const { raw } = rig.leading(SYSTEM_SHARD) ?? assert.fail();
  t.mock.method(raw, 'transferLeader', () => undefined);
  rig.sever(cutOff, system);
  await rig.pass(3_500);
  const early = await rig.use(cutOff);
  assert.ok(early.code === 'UNAVAILABLE' && early.ms >= 5_000, 'at first it waits');
  await rig.pass(1_500);
  await rig.assertQuick([cutOff], 'UNAVAILABLE');
  await rig.assertQuick([system, other]);
  assert.equal(rig.leader(rig.placed), other);
  const old = { key: bytes('key'), options: { consistency: 'serializable' } } as const;
  assert.ok((await rig.drive(rig.node(cutOff).kv.get(old.key, old.options))).kv);

  const attempts = rig.handOvers.length;
  await rig.pass(90_000);
  assert.ok(rig.handOvers.length - attempts <= 4, 'a transfer that fails is tried ever more rarely');
  rig.network.heal();
  await rig.pass(3_000);
  await rig.assertQuick([1, 2, 3]);
});

test('no leadership goes to a node that reports no links, or is full', async (t) => {
  const rig = await Rig.begin(t, 4, { diskReserveBytes: 8 << 20 });
  hideLinks(t, 2);
  const { disk } = rig.machine(3);
  disk.capacityBytes -= (await disk.space('data')).freeBytes - (7 << 20);
  await rig.drive(rig.node(1).cluster.demote(4));
  await rig.pass(5_000);
  rig.sever(1, 4);
  await rig.pass(30_000);
  assert.deepEqual([rig.leader(SYSTEM_SHARD), rig.leader(DEFAULT_SHARD)], [1, 1]);
});

test('short breaks of a link move no leader', async (t) => {
  const rig = await Rig.begin(t, 3);
  for (let round = 0; round < 6; round += 1) {
    rig.sever(1, 2);
    await rig.pass(4_000 + 100 * round);
    rig.network.heal();
    await rig.pass(3_000);
  }
  assert.deepEqual(rig.handOvers, []);
});

test('a cluster without faults asks for no links', async (t) => {
  const rig = await Rig.begin(t, 4);
  const { mock } = t.mock.method(healthCall.request, 'encode');
  await rig.assertStable();
  assert.deepEqual([mock.callCount(), rig.handOvers], [0, []]);
});

test('after a long time without a majority, a node serves as soon as it is ready', async (t) => {
  const rig = await Rig.begin(t, 3, { deadNodeGraceMs: 600_000 });
  await rig.turnRightsOn();
  for (const id of [2, 3]) rig.machine(id).kill();
  await rig.pass(15_000);
  await rig.assertQuick([1], 'UNAVAILABLE');
  await rig.restart(2);
  const { life } = rig.machine(1);
  await rig.until(() => life?.shards?.shard(SYSTEM_SHARD)?.leader !== undefined, 'a leader');
  assert.equal((await rig.use(1)).code, 'OK');
  assert.deepEqual(rig.handOvers, []);
});
