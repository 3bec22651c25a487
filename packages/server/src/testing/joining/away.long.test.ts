/**
 * Nodes that the registry does not reach while others join and leave: they must learn about the new nodes from reliable
 * sources.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Server } from '../../node/server.js';
import { NodeFailedError } from '../../node/errors.js';
import { DEAD_NODE_GRACE_MS, JoiningWorld, votersOf } from './joining-world.js';

/** Whether the node is connected to all the others that are up. */
function isConnectedTo(node: Server, others: number): boolean {
  return node.status().members.filter(({ isConnected, isSelf }) => isConnected && !isSelf).length === others;
}

/**
 * A cluster of three whose third node is stopped, and whose other nodes are then replaced: of the nodes that the third
 * one knows, only itself remains.
 */
async function replaceAllBut3(world: JoiningWorld): Promise<readonly Server[]> {
  await world.cluster(3);
  await world.machine(3).stop();
  const newcomers: Server[] = [];
  for (const number of [4, 5, 6]) newcomers.push(await world.start(number, { join: '10.0.0.1' }));
  const [first] = newcomers;
  assert.ok(first !== undefined);
  for (const number of [1, 2]) {
    await world.drive(first.cluster.leave(number));
    await world.until(() => world.machine(number).life?.failure !== undefined, `the end of node ${number}`);
    world.machine(number).kill();
  }
  await world.until(() => votersOf(first).join() === '4,5,6', 'three new voters');
  return newcomers;
}

test('a node that was away while others joined learns about them from a known node, even if that does not lead', async () => {
  const world = new JoiningWorld();
  try {
    const [first] = await world.cluster(3);
    assert.ok(first !== undefined);
    await world.machine(3).stop();
    for (const number of [4, 5]) await world.start(number, { join: '10.0.0.1' });
    await world.until(() => votersOf(first).length === 3 && !votersOf(first).includes(3), 'another voter for node 3');
    const newcomer = votersOf(first).find((nodeId) => nodeId > 3);
    assert.ok(newcomer !== undefined);
    await world.drive(first.cluster.transferLeader(newcomer));
    const beganMs = world.clock.nowMs();
    const third = await world.start(3, {});
    await world.until(() => isConnectedTo(third, 4), 'all connections');
    // Sooner than the new nodes would connect to ask why they get no connection.
    assert.ok(world.clock.nowMs() - beganMs < 2_000, `${world.clock.nowMs() - beganMs} ms`);
    await world.drive(third.ready(20_000));
  } finally {
    world.end();
  }
});

test('a node that was away until all known nodes were replaced trusts those in its options', async () => {
  const world = new JoiningWorld();
  try {
    await replaceAllBut3(world);
    const third = await world.start(3, { join: '10.0.0.5' });
    await world.until(() => isConnectedTo(third, 3), 'all connections');
    await world.drive(third.ready(20_000));
    assert.equal(third.status().nodeId, 3);
  } finally {
    world.end();
  }
});

test('without addresses in its options, it says what to do, and trusts nobody', async () => {
  const world = new JoiningWorld();
  try {
    await replaceAllBut3(world);
    const third = await world.start(3, {});
    const isReported = () =>
      world.lines.some((line) =>
        line.includes('restart this node with the option join set to the address of a current member'),
      );
    await world.until(isReported, 'a warning');
    await world.pass(10_000);
    assert.ok(isConnectedTo(third, 0));
    assert.equal(third.status().isReady, false);
  } finally {
    world.end();
  }
});

for (const [who, lagging] of [
  ['a follower that lags', 2],
  ['a newcomer whose own registry is empty', 4],
] as const) {
  test(`${who} learns about the next node from a follower`, async () => {
    const world = new JoiningWorld();
    const join = '10.0.0.3';
    try {
      const [first, second] = await world.cluster(3);
      assert.ok(first !== undefined && second !== undefined);
      assert.ok(first.status().members.some(({ isSelf, isLeader }) => isSelf && isLeader));
      const [leaderHost, host] = [world.machine(1).host, world.machine(lagging).host];
      world.network.cut(leaderHost, host);
      world.network.cut(host, leaderHost);
      const node = lagging === 2 ? second : await world.start(lagging, { join });
      const newcomer = await world.start(5, { join });
      const { nodeId } = newcomer.status();
      const isMet = () => node.status().members.some((member) => member.nodeId === nodeId && member.isConnected);
      await world.until(isMet, 'a connection to the newcomer');
      world.network.heal();
      await world.drive(newcomer.ready(20_000));
      await world.drive(node.ready(20_000));
    } finally {
      world.end();
    }
  });
}

test('a node that returns at another address gets connections there at once, though gossip still has the old one', async () => {
  const world = new JoiningWorld();
  try {
    const [first] = await world.cluster(3);
    assert.ok(first !== undefined);
    await world.machine(3).stop();
    await world.pass(1_000);
    const beganMs = world.clock.nowMs();
    const third = await world.start(3, { peerAddress: '10.0.0.3:2390', gossipAddress: '10.0.0.3:7950' });
    await world.until(() => isConnectedTo(third, 2) && isConnectedTo(first, 2), 'all connections');
    assert.ok(world.clock.nowMs() - beganMs < 2_000, `${world.clock.nowMs() - beganMs} ms`);
    await world.drive(third.ready(20_000));
  } finally {
    world.end();
  }
});

test('a node that was removed while all others moved learns it from those in its options, and joins as a new one', async () => {
  const world = new JoiningWorld();
  const join = '10.0.1.1,10.0.1.2,10.0.1.3';
  const numbers = [1, 2, 3] as const;
  try {
    const [first] = await world.cluster(4);
    assert.ok(first !== undefined);
    world.machine(4).kill();
    await world.drive(first.cluster.remove(4));
    for (const number of numbers) world.machine(number).kill();
    for (const number of numbers) world.machine(number).host = `10.0.1.${number}`;
    const lives = numbers.map((number) => world.machine(number).start({ join }));
    await world.until(() => lives.every(({ node }) => node?.status().isReady === true), 'the others');
    const former = world.machine(4).start({ join });
    await world.until(() => former.failure !== undefined, 'the end of node 4');
    assert.ok(former.failure instanceof NodeFailedError);
    assert.deepEqual([former.failure.removal, former.failure.isToJoinAnew], ['away', true]);
    former.kill();
    const fourth = await world.start(4, { join });
    assert.equal(fourth.status().nodeId, 5);
    await world.drive(fourth.ready(20_000));
  } finally {
    world.end();
  }
});

const peers = { 1: '10.0.0.1:2380', 2: '10.0.0.2:2380', 3: '10.0.0.3:2380' };

/** Three nodes of fixed peers, and one that has joined them. Returns the first. */
async function startFixed(world: JoiningWorld): Promise<Server> {
  const nodeOf = (number: number) => world.machine(number).life?.node;
  for (const nodeId of [1, 2, 3]) world.machine(nodeId).start({ nodeId, peers });
  await world.until(() => [1, 2, 3].every((number) => nodeOf(number) !== undefined), 'three nodes');
  await world.start(4, { join: '10.0.0.1' });
  const first = nodeOf(1);
  assert.ok(first !== undefined);
  return first;
}

test('a node of fixed peers with a damaged list of nodes asks those in its options, and joins as a new one', async () => {
  const world = new JoiningWorld();
  try {
    await startFixed(world);
    await world.machine(3).stop();
    const disk = world.machine(3).disk.afterProcess();
    const bytes = await disk.readFile('data/NODES');
    await disk.placeFile('data/NODES', bytes.with(20, (bytes[20] ?? 0) ^ 1));
    assert.equal((await world.start(3, { nodeId: 3, peers })).status().nodeId, 5);
  } finally {
    world.end();
  }
});

test('a node of fixed peers that was removed while it was away joins as a new one, with the same options', async () => {
  const world = new JoiningWorld();
  try {
    const first = await startFixed(world);
    world.machine(3).kill();
    await world.until(() => votersOf(first).join() === '1,2,4', 'another voter for node 3');
    await world.drive(first.cluster.remove(3));
    for (const _ of ['back', 'started again']) {
      const third = await world.start(3, { nodeId: 3, peers });
      assert.equal(third.status().nodeId, 5);
      await world.drive(third.ready(20_000));
      await world.machine(3).stop();
    }
    assert.ok((await world.machine(3).disk.afterProcess().list('data')).some((name) => name.startsWith('removed-')));
  } finally {
    world.end();
  }
});

test('a node that was disconnected until the cluster removed it joins as a new one, as if it had been stopped', async () => {
  const world = new JoiningWorld();
  try {
    const [first, , , fourth] = await world.cluster(4);
    assert.ok(first !== undefined && fourth !== undefined);
    await world.drive(fourth.ready(20_000));
    const { host, life } = world.machine(4);
    for (const number of [1, 2, 3]) {
      const other = world.machine(number).host;
      world.network.cut(host, other);
      world.network.cut(other, host);
    }
    // What the cluster does automatically with a learner that is dead for days.
    await world.drive(first.cluster.leave(4));
    await world.pass(DEAD_NODE_GRACE_MS + 2_000);
    world.network.heal();
    await world.until(() => life?.failure !== undefined, 'the end of node 4');
    assert.ok(life?.failure instanceof NodeFailedError);
    assert.deepEqual([life.failure.removal, life.failure.isToJoinAnew], ['away', true]);
  } finally {
    world.end();
  }
});
