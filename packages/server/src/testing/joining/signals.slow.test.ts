/** Further cases of `signals.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messagesOf } from '../warnings.js';
import { inWorld } from './joining-world.js';
import { filledCluster, JOIN, nodeOn, patient, ready, requireKeys, write } from './signals-rig.js';

test('while rights are on, a keyspace survives no more than the system shard', async () => {
  for (const [rootPasswordFile, tolerated] of [
    [undefined, 1],
    ['root.txt', 0],
  ] as const) {
    await inWorld(async (world) => {
      await world.machine(1).disk.placeFile('root.txt', new TextEncoder().encode('a-long-test-password'));
      const first = await world.start(1, { bootstrap: true, voters: 1, rootPasswordFile });
      for (const number of [2, 3]) await world.drive((await world.start(number, { join: JOIN })).ready());
      await world.drive(first.cluster.keyspaces.create('orders'));
      await world.pass(500);
      const described = await world.drive(first.cluster.keyspaces.describe('orders'));
      const { keyspaces } = await world.drive(first.cluster.health());
      assert.deepEqual([described.toleratedFailures, keyspaces[1]?.toleratedFailures], [tolerated, tolerated]);
    });
  }
});

for (const size of [3, 5]) {
  test(`of ${size} nodes, three get new disks, each as soon as the last is ready; one restarts in between`, () =>
    inWorld(async (world) => {
      await filledCluster(world, size);
      for (const number of [1, 2, 3]) {
        world.machine(number).wipe();
        const node = await world.start(number, patient);
        if (number === 2) {
          await world.drive(node.ready());
          world.machine(number).kill();
          await world.start(number, patient);
        }
        await ready(world, number);
      }
      const last = nodeOn(world, 3);
      await requireKeys(world, last);
      await world.until(() => last.status().members.length === size, 'the removal of the old nodes');
      const { removed } = await last.cluster.members();
      assert.deepEqual(
        removed.map(({ why }) => why),
        ['replaced', 'replaced', 'replaced'],
      );
    }));
}

test('a later failure makes no node wait, nor does a restart of all that are left', () =>
  inWorld(async (world) => {
    await filledCluster(world, 3);
    // Nobody asks it whether it is ready before the failure.
    const spare = await world.start(4, patient);
    await world.pass(1_000);
    world.machine(3).kill();
    await world.pass(1_000);
    assert.equal(spare.status().isReady, true);
    for (const number of [1, 2, 4]) world.machine(number).kill();
    for (const number of [1, 2, 4]) await world.start(number, patient);
    await ready(world, 1, 2, 4);
  }));

test('a repair that was blocked for a while keeps the new node waiting again', () =>
  inWorld(async (world) => {
    await filledCluster(world, 3);
    world.machine(3).wipe();
    const node = await world.start(4, patient);
    await world.drive(node.ready());
    await world.pass(1_000);
    world.machine(2).kill();
    await world.pass(6_000);
    await world.start(2, patient);
    await ready(world, 1, 2);
    await world.pass(3_000);
    assert.ok(messagesOf(node.status(), 'AWAITING_REPAIR'));
  }));

test("the manual's steps replace a running zone and a lost one", () =>
  inWorld(async (world) => {
    const first = await world.start(1, { bootstrap: true, zone: 'a', deadNodeGraceMs: patient.deadNodeGraceMs });
    await world.start(2, { ...patient, zone: 'b' });
    await world.start(3, { ...patient, zone: 'c' });
    await ready(world, 1, 2, 3);
    await world.drive(first.cluster.keyspaces.create('orders', { shards: 2 }));
    await write(world, first);
    for (const [old, zone, verb] of [
      [2, 'd', 'leave'],
      [3, 'e', 'remove'],
    ] as const) {
      if (verb === 'remove') world.machine(old).wipe();
      await world.drive((await world.start(old + 2, { ...patient, zone })).ready());
      await world.drive(first.cluster[verb](old));
      await ready(world, old + 2);
      assert.equal((await world.drive(first.cluster.health())).toleratesZoneFailure, true);
    }
    world.machine(1).kill();
    await requireKeys(world, nodeOn(world, 5));
  }));
