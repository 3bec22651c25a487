import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeFailedError } from '../../node/errors.js';
import { decodeChecksummed } from '../../storage/checksummed-file.js';
import { inWorld, type JoiningWorld, votersOf } from './joining-world.js';

test('a static cluster manages its own members: nodes join it, and return as new ones after damage or a wipe', () =>
  inWorld(async (world) => {
    const peers = { 1: '10.0.0.1:2380', 2: '10.0.0.2:2380', 3: '10.0.0.3:2380' };
    for (const nodeId of [1, 2, 3]) world.machine(nodeId).start({ nodeId, peers });
    const nodeOf = (number: number) => world.machine(number).life?.node;
    await world.until(() => [1, 2, 3].every((number) => nodeOf(number) !== undefined), 'three nodes');
    const first = nodeOf(1);
    assert.ok(first !== undefined);
    await world.drive(first.ready(20_000));
    for (let i = 0; i < 20; i += 1) await world.drive(first.put(`key-${i}`, 'value'));
    const fourth = await world.start(4, { join: '10.0.0.2' });
    assert.equal(fourth.status().nodeId, 4);
    await world.drive(fourth.ready(20_000));
    await world.machine(2).stop();
    await world.machine(2).damageLog();
    const again = await world.start(2, { nodeId: 2, peers });
    assert.equal(again.status().nodeId, 5);
    await world.until(() => votersOf(first).join() === '1,3,4', 'the learner to take the seat');
    await world.machine(2).stop();
    const restarted = await world.start(2, { nodeId: 2, peers });
    assert.equal(restarted.status().nodeId, 5, 'the same options are right for every start');
    await world.drive(restarted.ready(20_000));
    world.machine(3).wipe();
    const wiped = await world.start(3, { nodeId: 3, peers });
    assert.equal(wiped.status().nodeId, 6);
    await world.drive(wiped.ready(20_000));
    const blamed = world.alarms.filter((line) => line.includes('rejects this node'));
    assert.deepEqual(blamed, [], 'a node that finds itself at the address of its former id reports no error');
  }));

test('a wiped node of fixed peers that was removed, and reaches nobody at its start, stops when it learns that, and then joins', () =>
  inWorld(async (world) => {
    const peers = { 1: '10.0.0.1:2380', 2: '10.0.0.2:2380', 3: '10.0.0.3:2380' };
    for (const nodeId of [1, 2, 3]) world.machine(nodeId).start({ nodeId, peers });
    await world.until(() => [1, 2, 3].every((number) => world.machine(number).life?.node !== undefined), 'three nodes');
    const first = world.machine(1).life?.node ?? assert.fail();
    const fourth = await world.start(4, { join: '10.0.0.2' });
    await world.drive(fourth.ready(20_000));
    world.machine(3).wipe();
    await world.until(() => votersOf(first).join() === '1,2,4', 'the learner to take the seat');
    await world.drive(first.cluster.remove(3));
    const others = ['10.0.0.1', '10.0.0.2', '10.0.0.4'];
    for (const other of others) world.network.cut('10.0.0.3', other);
    await world.start(3, { nodeId: 3, peers });
    world.network.heal();
    const { life } = world.machine(3);
    await world.until(() => life?.failure !== undefined, 'the end of a node that the cluster does not know');
    assert.ok(life?.failure instanceof NodeFailedError && life.failure.kind === 'identityRefused');
    assert.match(life.failure.message, /^node 3 was removed from the cluster; /);
    const again = await world.start(3, { nodeId: 3, peers });
    assert.equal(again.status().nodeId, 5);
    await world.drive(again.ready(20_000));
  }));

test('a new cluster of peers starts when all have connected, and a wiped node forms no majority with another one', () =>
  inWorld(async (world) => {
    const peers = { 1: '10.0.0.1:2380', 2: '10.0.0.2:2380', 3: '10.0.0.3:2380' };
    const begin = (nodeId: number) => world.machine(nodeId).start({ nodeId, peers });
    const nodeOf = (number: number) => world.machine(number).life?.node;
    const termOf = (number: number) => nodeOf(number)?.status().shards[0]?.term;
    for (const nodeId of [1, 2]) begin(nodeId);
    await world.until(() => nodeOf(1) !== undefined && nodeOf(2) !== undefined, 'two nodes');
    await world.pass(5000);
    assert.deepEqual([termOf(1), termOf(2)], [0, 0], 'nobody has asked for votes');
    begin(3);
    await world.until(() => [1, 2, 3].every((number) => nodeOf(number)?.status().isReady), 'the cluster');
    await world.pass(5000);
    for (const number of [1, 2, 3]) {
      const names = await world.machine(number).disk.list('data');
      assert.ok(!names.includes('INCARNATIONS'), 'what the nodes told each other is in the registry by then');
    }
    world.machine(1).kill();
    world.machine(3).wipe();
    const wiped = begin(3);
    await world.until(() => wiped.failure !== undefined, 'the end of a node that is not itself');
    assert.ok(wiped.failure instanceof NodeFailedError && wiped.failure.kind === 'identityRefused');
    assert.equal(nodeOf(2)?.status().isReady, false);
    begin(1);
    await world.until(() => nodeOf(2)?.status().isReady === true, 'the majority that has its data');
  }));

test('a single node accepts others when it is started with bootstrap, and keeps its data', () =>
  inWorld(async (world) => {
    const alone = await world.start(1, { gossipAddress: 'off' });
    await world.drive(alone.ready(20_000));
    await world.drive(alone.put('key', 'value'));
    await world.until(
      () =>
        world
          .machine(1)
          .disk.files()
          .every(({ path }) => !/INCARNATIONS/.test(path)),
      'the registry',
    );
    await world.machine(1).stop();
    const first = await world.start(1, { bootstrap: true });
    for (const number of [2, 3]) await world.start(number, { join: '10.0.0.1' });
    assert.equal((await world.drive(first.cluster.members())).wantedVoters, 1);
    await world.drive(first.cluster.setWantedVoters(3));
    await world.until(() => votersOf(first).join() === '1,2,3', 'three voters');
    const { life } = world.machine(3);
    assert.equal((await world.drive(life?.node?.get('key') ?? assert.fail())).kv?.version, 1);
  }));

/** Starts a node without options about others, and stops it when its data directory was converted. */
async function beginAlone(world: JoiningWorld, number: number): Promise<void> {
  await world.drive((await world.start(number, { gossipAddress: 'off' })).ready(20_000));
  await untilOneFormat(world, number);
  await world.machine(number).stop();
}

function untilOneFormat(world: JoiningWorld, number: number): Promise<void> {
  const names = () => world.machine(number).disk.files();
  return world.until(() => names().every(({ path }) => !path.includes('INCARNATIONS')), 'the format of all');
}

test('single nodes are separate clusters: one that should join another keeps its data, and all report that', () =>
  inWorld(async (world) => {
    for (const number of [1, 2]) await beginAlone(world, number);
    const first = await world.start(1, { bootstrap: true });
    const second = await world.start(2, { join: '10.0.0.1' });
    assert.notEqual(first.status().clusterId, second.status().clusterId);
    const hasReported = (host: string): boolean =>
      world.lines.some((line) => line.startsWith(`${host}: another cluster has the same name`));
    await world.until(() => ['10.0.0.1', '10.0.0.2'].every(hasReported), 'both to tell of it');
    const life = world.machine(3).start({ join: '10.0.0.1,10.0.0.2' });
    await world.pass(5000);
    assert.equal(life.node, undefined, 'a newcomer joins neither');
  }));

test('a single node that accepted others expects them at every later start, also after they have left', () =>
  inWorld(async (world) => {
    await beginAlone(world, 1);
    const first = await world.start(1, { bootstrap: true });
    const second = await world.start(2, { join: '10.0.0.1' });
    await world.drive(second.ready(20_000));
    await world.pass(2000);
    await world.machine(2).stop();
    await world.drive(first.cluster.remove(2));
    await world.machine(1).stop();
    const again = await world.start(1, { gossipAddress: undefined, advertisePeerAddress: '10.0.0.1:2380' });
    await world.drive(again.ready(20_000));
    const third = await world.start(3, { join: '10.0.0.1' });
    assert.equal(third.status().clusterId, again.status().clusterId);
  }));

test('a cluster of peers that shrank to one node accepts the others again', () =>
  inWorld(async (world) => {
    const peers = { 1: '10.0.0.1:2380', 2: '10.0.0.2:2380', 3: '10.0.0.3:2380' };
    const begin = (nodeId: number) => world.start(nodeId, { nodeId, peers, gossipAddress: 'off' });
    const [first = assert.fail()] = await Promise.all([1, 2, 3].map(begin));
    await world.drive(first.ready(20_000));
    await untilOneFormat(world, 1);
    await world.drive(first.cluster.setWantedVoters(1));
    await world.until(() => votersOf(first).length === 1, 'one voter');
    const [last = 0] = votersOf(first);
    const gone = [1, 2, 3].filter((nodeId) => nodeId !== last);
    const node = world.machine(last).life?.node ?? assert.fail();
    for (const nodeId of gone) {
      world.machine(nodeId).wipe();
      await world.drive(node.cluster.remove(nodeId));
    }
    await world.machine(last).stop();
    await world.drive((await begin(last)).ready(20_000));
    const others = await Promise.all(gone.map(begin));
    assert.deepEqual(new Set(others.map((node) => node.status().nodeId)), new Set([4, 5]));
  }));

test('a full disk does not stop a node whose data directory is to be converted: that happens when there is space', () =>
  inWorld(async (world) => {
    const peers = { 1: '10.0.0.1:2380', 2: '10.0.0.2:2380', 3: '10.0.0.3:2380' };
    let isFull = true;
    const full = (operation: string, path: string) =>
      isFull && operation === 'write' && /(CANDIDATE|IDENTITY|FORMAT)/.test(path) ? 'ENOSPC' : undefined;
    const lives = [1, 2, 3].map((nodeId) => world.machine(nodeId).start({ nodeId, peers }));
    await world.until(() => lives.every(({ node }) => node !== undefined), 'three nodes');
    world.machine(2).disk.faults.trouble = full;
    await world.pass(10_000);
    assert.equal(lives[1]?.failure, undefined);
    assert.equal(decodeChecksummed('FORMAT', await world.machine(2).disk.readFile('data/FORMAT'))['format'], 1);
    const logged = world.lines.filter((line) => line.startsWith('10.0.0.2') && line.includes('disk is full'));
    assert.equal(logged.length, 1);
    isFull = false;
    await untilOneFormat(world, 2);
  }));

test('a full disk does not stop a single node that gets its registry: its next start with space completes the change', () =>
  inWorld(async (world) => {
    const machine = world.machine(1);
    const life = machine.start({ gossipAddress: 'off' });
    machine.disk.faults.trouble = (operation, path) =>
      operation === 'write' && path.includes('NODES') ? 'ENOSPC' : undefined;
    await world.pass(5000);
    assert.equal(life.failure, undefined);
    await world.drive(life.node?.put('key', 'value') ?? assert.fail());
    await machine.stop();
    machine.disk.faults.trouble = undefined;
    await world.start(1, { gossipAddress: 'off' });
    await untilOneFormat(world, 1);
  }));
