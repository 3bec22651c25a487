/** An operator acts on what the cluster says, and loses nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messagesOf } from '../warnings.js';
import { inWorld, votersOf } from './joining-world.js';
import { filledCluster, JOIN, nodeOn, patient, ready, requireKeys, write } from './signals-rig.js';

test('health and can-stop agree on zones and nodes, and a yes holds', () =>
  inWorld(async (world) => {
    const first = await world.start(1, { bootstrap: true, zone: 'a' });
    await world.start(2, { join: JOIN, zone: 'b' });
    await world.start(3, { join: JOIN, zone: 'c' });
    const { cluster } = first;
    await world.until(() => votersOf(first).length === 3, 'the voters');
    await world.drive(cluster.keyspaces.create('orders', { shards: 4 }));
    await world.pass(500);
    const survives = async () => {
      const { summary, toleratedFailures, toleratesZoneFailure } = await world.drive(cluster.health());
      return [toleratedFailures, toleratesZoneFailure, summary.split('. ').at(-1)];
    };
    assert.deepEqual(await survives(), [1, true, 'It survives the failure of any one zone.']);
    const answers = await world.drive(Promise.all(Array.from({ length: 100 }, () => cluster.canStop({ zone: 'c' }))));
    const summary = 'You can stop node 3: every shard keeps a working majority. After that, no other node may fail.';
    for (const answer of answers) assert.deepEqual(answer, { canStop: true, nodes: [3], summary, obstacles: [] });

    world.machine(3).kill();
    const refused = await world.drive(cluster.canStop({ nodes: [2] }));
    assert.deepEqual(
      [refused.summary, ...refused.obstacles.map(({ message }) => message)],
      [
        'Do not stop node 2 now: 6 shards would be without a working majority.',
        'the system shard and 5 shards of keyspaces default and orders: 1 of 3 voters would work, and 2 are needed; node 3 does not answer',
      ],
    );
    await world.pass(1_000);
    await write(world, first);
    assert.deepEqual(await survives(), [0, false, 'It does not survive the failure of zone a or zone b.']);
  }));

test('at another address, a new node serves, but is not ready until the dead one is replaced, also after a restart', () =>
  inWorld(async (world) => {
    await filledCluster(world, 3);
    world.machine(3).wipe();
    await world.drive((await world.start(4, patient)).ready());
    world.machine(4).kill();
    const node = await world.start(4, patient);
    await world.pass(2_000);
    await requireKeys(world, node);
    assert.deepEqual(
      [1, 2, 4].map((number) => nodeOn(world, number).status().isReady),
      [true, true, false],
    );
    assert.match(messagesOf(node.status(), 'AWAITING_REPAIR'), /\d shards; .* kvorum remove 3$/);
    const removal = node.cluster.remove(3);
    await ready(world, 4);
    world.machine(2).wipe();
    await world.drive(removal);
    await requireKeys(world, node);
  }));

test('a shard that cannot be repaired does not keep a new node waiting, and health reports it', () =>
  inWorld(async (world) => {
    await filledCluster(world, 3, 1);
    world.machine(3).wipe();
    const node = await world.start(3, patient);
    await ready(world, 3);
    assert.deepEqual(votersOf(node), [1, 2, 4]);
    assert.match(messagesOf(await world.drive(node.cluster.health()), 'KEYSPACE_DOWN'), /slots .* orders/);
  }));

test('a new node that does not know the keyspaces yet claims no tolerance', () =>
  inWorld(async (world) => {
    await filledCluster(world, 3, 1);
    const node = await world.start(4, patient);
    for (let round = 0; round < 30; round += 1) {
      assert.equal((await world.drive(node.cluster.health())).toleratedFailures, 0);
      await world.pass(5);
    }
  }));
