/** An operator acts on what the cluster says, and loses nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KvorumNode } from '../../node/kvorum-node.js';
import { inWorld, type JoiningWorld, votersOf } from './joining-world.js';

const join = '10.0.0.1,10.0.0.2,10.0.0.3';
const keys = [...'abcdefgh'].map((key) => new TextEncoder().encode(key));

async function write(world: JoiningWorld, node: KvorumNode): Promise<void> {
  await world.drive(
    Promise.all([node.kv, node.keyspace('orders')].flatMap((kv) => keys.map((key) => kv.put(key, key)))),
  );
}

test('health and can-stop agree on zones and nodes, and a yes holds', () =>
  inWorld(async (world) => {
    const first = await world.start(1, { bootstrap: true, zone: 'a' });
    await world.start(2, { join, zone: 'b' });
    await world.start(3, { join, zone: 'c' });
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

test('while rights are on, a keyspace survives no more than the system shard', async () => {
  for (const [rootPasswordFile, tolerated] of [
    [undefined, 1],
    ['root.txt', 0],
  ] as const) {
    await inWorld(async (world) => {
      await world.machine(1).disk.placeFile('root.txt', new TextEncoder().encode('a-long-test-password'));
      const first = await world.start(1, { bootstrap: true, voters: 1, rootPasswordFile });
      for (const number of [2, 3]) await world.drive((await world.start(number, { join })).ready());
      await world.drive(first.cluster.keyspaces.create('orders'));
      await world.pass(500);
      const described = await world.drive(first.cluster.keyspaces.describe('orders'));
      const { keyspaces } = await world.drive(first.cluster.health());
      assert.deepEqual([described.toleratedFailures, keyspaces[1]?.toleratedFailures], [tolerated, tolerated]);
    });
  }
});
