/** An operator acts on what the cluster says, and loses nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messagesOf } from '../warnings.js';
import type { KvorumNode } from '../../node/kvorum-node.js';
import { inWorld, type JoiningWorld, votersOf } from './joining-world.js';

const JOIN = '10.0.0.1,10.0.0.2,10.0.0.3';
const keys = 'a b c d e f g h'.split(' ').map((key) => new TextEncoder().encode(key));

async function write(world: JoiningWorld, node: KvorumNode): Promise<void> {
  await world.drive(
    Promise.all([node.kv, node.keyspace('orders')].flatMap((kv) => keys.map((key) => kv.put(key, key)))),
  );
}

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

/** No test outlasts this grace time. */
const patient = { join: JOIN, deadNodeGraceMs: 3_600_000 };

function nodeOn(world: JoiningWorld, number: number): KvorumNode {
  return world.machine(number).life?.node ?? assert.fail(`no node on machine ${number}`);
}

function ready(world: JoiningWorld, ...numbers: number[]): Promise<void> {
  return world.until(() => numbers.every((number) => nodeOn(world, number).status().isReady), 'ready nodes');
}

async function filledCluster(world: JoiningWorld, size: number, replicas = 3): Promise<void> {
  const nodes = await world.cluster(size, { deadNodeGraceMs: patient.deadNodeGraceMs });
  await ready(world, ...nodes.map((_, at) => at + 1));
  await world.drive(nodeOn(world, 1).cluster.keyspaces.create('orders', { shards: 4, replicas }));
  await write(world, nodeOn(world, 1));
}

async function requireKeys(world: JoiningWorld, node: KvorumNode): Promise<void> {
  for (const kv of [node.kv, node.keyspace('orders')])
    for (const key of keys) assert.deepEqual([...((await world.drive(kv.get(key))).kv?.value ?? [])], [...key]);
}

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
