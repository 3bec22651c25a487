/** Restored nodes that are started with the usual options of each set-up, also by mistake. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KvorumError } from '@kvorum/protocol';
import type { Server } from '../../node/server.js';
import type { StartOptions } from '../../node/start.js';
import { addUser } from '../../rights/testing/closed-node.js';
import { messagesOf } from '../warnings.js';
import { inWorld, type JoiningWorld, votersOf } from './joining-world.js';

const together = { join: '10.0.0.1,10.0.0.2,10.0.0.3', bootstrapExpect: 3 };
const peers = { 1: '10.0.0.1:2380', 2: '10.0.0.2:2380', 3: '10.0.0.3:2380' };

/** Of a node on a machine of its own, which is gone afterwards. */
async function backupIn(world: JoiningWorld): Promise<readonly Uint8Array[]> {
  const source = await world.start(9, { bootstrap: true });
  await world.drive(source.ready());
  await world.drive(source.put('key', 'saved'));
  await world.drive(source.cluster.changeSettings({ history: '30d' }));
  const backup = await world.backupOf(source);
  world.machine(9).wipe();
  return backup;
}

async function assertOneCluster(world: JoiningWorld, nodes: readonly Server[]): Promise<void> {
  await world.until(() => nodes.every((node) => votersOf(node).length === 3), 'three voters');
  assert.equal(new Set(nodes.map((node) => node.status().clusterId)).size, 1);
  for (const node of nodes) {
    await world.drive(node.ready(10_000));
    assert.equal(new TextDecoder().decode((await world.drive(node.get('key'))).kv?.value), 'saved');
    assert.ok((await world.drive(node.put('new', ''))).revision > 1e9);
    await assert.rejects(world.drive(node.get('key', { revision: 3 })), { code: 'COMPACTED' });
    // The rows of three nodes, and that of the cluster.
    await world.until(() => node.status().shards[0]?.keys === 4, 'the registry');
    assert.equal((await world.drive(node.cluster.settings())).history, '30d');
  }
}

async function assertRefuses(world: JoiningWorld, node: Server, message: RegExp): Promise<void> {
  const calls = [
    () => node.put('key', 'other'),
    () => node.get('key'),
    () => node.get('key', { consistency: 'serializable' }),
    () => node.list(),
    () => node.kv.watch({ fromRevision: 1 }),
    () => node.ready(100),
  ];
  for (const call of calls) await assert.rejects(world.drive<unknown>(call()), { code: 'UNAVAILABLE', message });
  assert.equal(node.status().isReady, false);
  assert.match(messagesOf(await world.drive(node.cluster.health()), 'TWO_CLUSTERS'), message);
}

const setUps: Readonly<Record<string, readonly [first: StartOptions, others: StartOptions]>> = {
  bootstrapExpect: [together, together],
  bootstrap: [{ bootstrap: true }, { join: '10.0.0.1' }],
  'join alone': [{ join: together.join }, { join: together.join }],
  'a name and an id of its own': [
    { ...together, clusterName: 'shop', nodeId: 7 },
    { ...together, clusterName: 'shop' },
  ],
  'empty nodes that could create a cluster alone': [together, { join: '10.0.0.1', bootstrapExpect: 1 }],
};

for (const [name, [first, others]] of Object.entries(setUps)) {
  test(`${name}: a restored node serves alone, empty nodes join it, and all return after a restart`, () =>
    inWorld(async (world) => {
      await world.machine(1).restore(await backupIn(world));
      const restored = await world.start(1, first);
      await world.drive(restored.ready());
      await world.drive(restored.put('alone', ''));
      await assertOneCluster(world, [restored, await world.start(2, others), await world.start(3, others)]);
      assert.deepEqual(
        world.alarms.filter((line) => !line.includes('without encryption')),
        [],
      );
      for (const number of [1, 2, 3]) world.machine(number).cut();
      const again = [await world.start(1, first), await world.start(2, others), await world.start(3, others)];
      await assertOneCluster(world, again);
      assert.equal(again[0]?.status().clusterId, restored.status().clusterId);
    }));
}

test('from its first moment, a restored node never denies a keyspace of its backup', () =>
  inWorld(async (world) => {
    const source = await world.start(9, { bootstrap: true });
    await world.drive(source.cluster.keyspaces.create('orders', { replicas: 1 }));
    const rightsOn = (number: number) => world.machine(number).life?.rights ?? assert.fail('no rights');
    await world.drive(addUser(rightsOn(9), 'ann', ['read', 'a', 'orders']));
    const backup = await world.backupOf(source);
    for (const nodeId of [1, 2, 3]) await world.machine(nodeId).restore(backup, { bumpRevision: 1e9 });
    const node = await world.start(1, { nodeId: 1, peers });
    assert.equal(rightsOn(1).keyspaceId('orders'), rightsOn(9).keyspaceId('orders'), 'its grants count');
    const [orders, { keyspaces }] = [node.keyspace('orders'), node.cluster];
    const key = new TextEncoder().encode('key');
    const calls = [
      orders.get(key),
      orders.put(key, key),
      orders.watch({}),
      node.kv.backup(),
      node.keyspace('other').get(key),
      keyspaces.list().then((all) => all.map(({ name }) => name).join()),
      keyspaces.describe('orders').then(({ state }) => state),
    ];
    for (const nodeId of [2, 3]) world.machine(nodeId).start({ nodeId, peers });
    const shown = ({ code, message }: KvorumError) => (message.includes('waits for its data') ? 'waits' : code);
    const results = await world.drive(Promise.all(calls.map((call) => call.catch(shown))));
    assert.deepEqual(results, [
      'waits',
      'waits',
      'waits',
      // The backup needs the rights, too.
      'UNAVAILABLE',
      'KEYSPACE_NOT_FOUND',
      'default,orders',
      'restoring',
    ]);
  }));

test('nodes that were restored without options form a cluster of peers', () =>
  inWorld(async (world) => {
    const backup = await backupIn(world);
    const nodes: Server[] = [];
    for (const nodeId of [1, 2, 3]) {
      await world.machine(nodeId).restore(backup, { bumpRevision: 1e9 });
      nodes.push(await world.start(nodeId, { nodeId, peers }));
    }
    await assertOneCluster(world, nodes);
  }));

test('peers that were restored with different bumps say so, and never serve', () =>
  inWorld(async (world) => {
    const backup = await backupIn(world);
    const nodes: Server[] = [];
    for (const nodeId of [1, 2, 3]) {
      await world.machine(nodeId).restore(backup, { nodeId, peers, bumpRevision: nodeId === 3 ? 5 : 1_000 });
      nodes.push(await world.start(nodeId, { nodeId, peers }));
    }
    await world.until(() => world.alarms.some((line) => line.includes('the same --bump-revision')), 'the reason');
    await world.pass(2_000);
    for (const node of nodes) assert.equal(node.status().state, 'forming');
  }));

test('a node that was restored as one of several peers does not start alone, and a learner not at all', () =>
  inWorld(async (world) => {
    await world.machine(1).restore(await backupIn(world), { nodeId: 1, peers, bumpRevision: 1e9 });
    await assert.rejects(world.start(1, { join: '10.0.0.2', role: 'learner' }), /restored from a backup.*must vote/);
    await assert.rejects(world.start(1, {}), { code: 'DATA_DIR_OTHER_CLUSTER' });
    assert.equal((await world.start(1, { nodeId: 1, peers })).status().state, 'forming');
  }));

test('an empty node that has seen a restored one creates no cluster while that one is down', () =>
  inWorld(async (world) => {
    await world.machine(1).restore(await backupIn(world));
    // The empty nodes cannot join yet, because they would not know which of the two to choose.
    await world.machine(4).restore(await backupIn(world));
    const options = { join: '10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4', bootstrapExpect: 2 };
    for (const number of [1, 4]) await world.start(number, options);
    const lives = [2, 3].map((number) => world.machine(number).start(options));
    await world.until(() => world.lines.some((line) => /^10.0.0.3: found 2 .*restored separately/.test(line)), 'both');
    for (const number of [1, 4]) world.machine(number).kill();
    await world.until(() => world.lines.some((line) => line.includes('restored from a backup: start it')), 'advice');
    await world.pass(5_000);
    assert.deepEqual(
      lives.map(({ node }) => node),
      [undefined, undefined],
    );
    const restored = await world.start(1, options);
    await world.until(() => lives.every(({ node }) => node !== undefined), 'the empty nodes to join');
    await assertOneCluster(world, [restored, ...lives.flatMap(({ node }) => node ?? [])]);
  }));

test('nodes that were restored separately refuse to serve, until all but one have joined with empty directories', () =>
  inWorld(async (world) => {
    const backup = await backupIn(world);
    for (const number of [1, 2, 3]) await world.machine(number).restore(backup);
    const lives = [1, 2, 3].map((number) => world.machine(number).start(together));
    await world.until(() => lives.every(({ node }) => node !== undefined), 'all to start');
    const nodes = lives.flatMap(({ node }) => node ?? []);
    for (const node of nodes) await assertRefuses(world, node, /were restored separately/);
    const [kept = assert.fail()] = nodes;
    assert.ok((await world.backupOf(kept)).length > 0, 'what clients wrote before can be saved');
    for (const number of [2, 3]) world.machine(number).wipe();
    await world.pass(15_000);
    await assertRefuses(world, kept, /were restored separately/);
    await assertOneCluster(world, [kept, await world.start(2, together), await world.start(3, together)]);
  }));

test('copies of one restored directory count as restored separately', () =>
  inWorld(async (world) => {
    await world.machine(1).restore(await backupIn(world));
    const copy = world.machine(1).copyAfterCut(world);
    copy.host = '10.0.0.2';
    const first = await world.start(1, together);
    const life = copy.start(together);
    await world.until(() => life.node !== undefined, 'the copy');
    for (const node of [first, life.node ?? assert.fail()]) await assertRefuses(world, node, /restored separately/);
  }));

test('a restored node beside a running cluster refuses to serve, and the cluster goes on', () =>
  inWorld(async (world) => {
    const [first = assert.fail()] = await world.cluster(3);
    await world.machine(4).restore(await world.backupOf(first));
    await assertRefuses(world, await world.start(4, together), /a cluster named kvorum already runs/);
    await world.until(() => world.alarms.some((line) => /^10.0.0.1: a node that was restored/.test(line)), 'a warning');
    await world.drive(first.put('key', 'value'));
  }));

test('a restored cluster that others have joined goes on when another restored node appears', () =>
  inWorld(async (world) => {
    const backup = await backupIn(world);
    for (const number of [1, 4]) await world.machine(number).restore(backup);
    const nodes = [await world.start(1, together), await world.start(2, together), await world.start(3, together)];
    await assertRefuses(world, await world.start(4, together), /restored separately/);
    await assertOneCluster(world, nodes);
  }));
