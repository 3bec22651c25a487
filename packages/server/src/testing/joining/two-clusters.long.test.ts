/** Mistakes that create two clusters instead of one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_BOOK } from '../../membership/bootstrap/promise-book.js';
import { encodeBook } from '../../membership/bootstrap/promise-file.js';
import { isHexId, decodeChecksummed } from '../../storage/checksummed-file.js';
import { inWorld, JoiningWorld, votersOf } from './joining-world.js';

/** Node 1 loses its data, and creates a cluster. The other members are killed first, so that it cannot know of them. */
async function bootstrapUnnoticed(world: JoiningWorld, others: readonly number[]): Promise<void> {
  for (const number of others) world.machine(number).kill();
  world.machine(1).wipe();
  await world.start(1, { bootstrap: true });
}

// A member with a lower id connects each second, and one with a higher id knocks every five.
for (const [wiped, storage] of [
  [1, 'disk'],
  [3, 'disk'],
  [1, 'memory'],
] as const)
  test(`node ${wiped} has lost its data (${storage}): it refuses bootstrap at any moment`, () =>
    inWorld(async (world) => {
      const { clusterId } = (await world.cluster(3, { storage }))[0]?.status() ?? {};
      await world.pass(1_000);
      const message = new RegExp(
        `^node \\d of the running cluster ${clusterId} expects a member at 10.0.0.${wiped}:2380, .* replace the option bootstrap with the option join`,
      );
      for (const pauseMs of [0, 1, 700, 2_500, 5_100, 20_000]) {
        world.machine(wiped).wipe();
        await world.pass(pauseMs);
        await assert.rejects(world.start(wiped, { bootstrap: true, storage }), { code: 'INVALID_ARGUMENT', message });
      }
      const joined = await world.start(wiped, { join: '10.0.0.2', storage });
      assert.equal(joined.status().clusterId, clusterId);
    }));

test('bootstrap listens for seven seconds, but not on loopback or after a restore; nodes that wait to join do not count', () =>
  inWorld(async (world) => {
    const secondsOfStart = async (number: number, more = {}): Promise<number> => {
      const beganMs = world.clock.nowMs();
      await world.start(number, { bootstrap: true, ...more });
      return Math.floor((world.clock.nowMs() - beganMs) / 1000);
    };
    const waiting = [2, 3].map((number) => world.machine(number).start({ join: '10.0.0.1' }));
    assert.equal(await secondsOfStart(1), 7);
    await world.until(() => waiting.every(({ node }) => node && votersOf(node).length === 3), 'three voters');
    await world.machine(4).restore(await world.backupOf(waiting[0]?.node ?? assert.fail()));
    assert.equal(await secondsOfStart(4), 0);
    assert.equal(await secondsOfStart(5, { advertisePeerAddress: '127.0.0.1:2380' }), 0);
    await world.machine(1).stop();
    assert.equal(await secondsOfStart(1), 0);
  }));

test('a stop ends the wait of bootstrap', () =>
  inWorld(async (world) => {
    const stop = new AbortController();
    const life = world.machine(1).start({ bootstrap: true, signal: stop.signal });
    await world.pass(1_000);
    stop.abort(new Error('stopped'));
    await world.pass(1_000);
    assert.equal(life.failure?.message, 'stopped');
  }));

test('a wiped node with bootstrap creates another cluster while the others are stopped: both report it, and no new node joins the wrong one', async () => {
  const world = new JoiningWorld();
  try {
    const { clusterId } = (await world.cluster(3))[0]?.status() ?? assert.fail();
    // The change to three voters completes everywhere.
    await world.pass(1_000);
    await bootstrapUnnoticed(world, [2, 3]);
    for (const number of [2, 3]) await world.start(number, { join: '10.0.0.1' });
    const hasReported = (host: string): boolean =>
      world.lines.some((line) => line.startsWith(`${host}: another cluster has the same name`));
    await world.until(() => ['10.0.0.1', '10.0.0.2', '10.0.0.3'].every(hasReported), 'all to tell of it');
    const life = world.machine(4).start({ join: '10.0.0.1,10.0.0.2' });
    const node = () => life.node;
    await world.pass(5_000);
    assert.equal(node(), undefined);
    assert.ok(world.lines.some((line) => line.startsWith('10.0.0.4: found 2 clusters named kvorum')));
    world.machine(1).kill();
    await world.until(() => node() !== undefined, 'the new node to join the cluster that is left');
    assert.equal(node()?.status().clusterId, clusterId);
  } finally {
    world.end();
  }
});

test('a node joins the cluster behind its configured name, even if gossip has heard of another one', async () => {
  const world = new JoiningWorld();
  try {
    const [first] = await world.cluster(3);
    assert.ok(first !== undefined);
    await world.start(5, { bootstrap: true });
    await world.machine(5).stop();
    // It searches at its configured addresses, like every node without contacts.
    await world.start(5, { join: '10.0.0.1' });
    const isReported = (line: string): boolean => line.startsWith('10.0.0.2: another cluster has the same name');
    await world.until(() => world.lines.some(isReported), 'gossip to know both');
    const fourth = await world.start(4, { join: 'dns://10.0.0.2' });
    assert.equal(fourth.status().clusterId, first.status().clusterId);
  } finally {
    world.end();
  }
});

test('a node with damaged data waits for its own cluster, even if another one with the same name uses one of its addresses', async () => {
  const world = new JoiningWorld();
  const join = '10.0.0.1,10.0.0.2';
  try {
    const [, second] = await world.cluster(4);
    assert.ok(second !== undefined);
    const { clusterId } = second.status();
    await world.pass(1_000);
    const fourth = world.machine(4);
    await fourth.stop();
    await bootstrapUnnoticed(world, [2, 3]);
    await fourth.disk.afterProcess().remove('data/wal');
    const life = fourth.start({ join });
    const node = () => life.node;
    await world.pass(10_000);
    assert.equal(node()?.status().clusterId, undefined);
    for (const number of [2, 3]) world.machine(number).start({ join });
    await world.until(() => node() !== undefined, 'the node to come back');
    assert.deepEqual([node()?.status().clusterId, node()?.status().nodeId], [clusterId, 5]);
  } finally {
    world.end();
  }
});

test('of 21 new nodes that expect 11, only the larger side of a partition creates a cluster, and the others join it', async () => {
  const world = new JoiningWorld();
  try {
    const numbers = Array.from({ length: 21 }, (_, at) => at + 1);
    const hosts = numbers.map((number) => `10.0.0.${number}`);
    for (const one of hosts.slice(0, 11)) {
      for (const other of hosts.slice(11)) {
        world.network.cut(one, other);
        world.network.cut(other, one);
      }
    }
    const lives = numbers.map((number) => world.machine(number).start({ join: hosts.join(), bootstrapExpect: 11 }));
    const members = () => lives.flatMap(({ node }) => node ?? []);
    await world.until(() => members().length >= 11, 'the larger side to create a cluster');
    await world.pass(5_000);
    assert.equal(members().length, 11);
    world.network.heal();
    await world.until(() => members().length === 21, 'the smaller side to join');
    assert.equal(new Set(members().map((node) => node.status().clusterId)).size, 1);
  } finally {
    world.end();
  }
});

test('a node with a promise to a coordinator creates no cluster itself, whatever its options say', async () => {
  const world = new JoiningWorld();
  try {
    const machine = world.machine(1);
    machine.start({ join: '10.0.0.2', bootstrapExpect: 3 });
    await world.pass(500);
    machine.kill();
    const rest = machine.disk.afterProcess();
    const { incarnation } = decodeChecksummed('CANDIDATE', await rest.readFile('data/CANDIDATE'));
    assert.ok(isHexId(incarnation));
    const book = (holder: string) => encodeBook(incarnation, { ...EMPTY_BOOK, number: 1, holder });
    await rest.placeFile('data/PROMISES', book('0123456789abcdef'));
    await assert.rejects(
      world.start(1, { bootstrap: true }),
      /began to create a cluster with other nodes.* replace the option bootstrap with the option join/,
    );
    await machine.disk.afterProcess().placeFile('data/PROMISES', book(incarnation));
    assert.equal((await world.start(1, { bootstrap: true })).status().nodeId, 1);
  } finally {
    world.end();
  }
});

test('a cluster keeps its name though its nodes are started without it: new nodes find it, and old ones return', async () => {
  const world = new JoiningWorld();
  const named = { clusterName: 'orders' };
  try {
    const [first] = await world.cluster(4, named);
    assert.ok(first !== undefined);
    await world.machine(4).stop();
    await world.drive(first.cluster.remove(4));
    for (const number of [1, 2, 3]) await world.machine(number).stop();
    for (const number of [1, 2, 3]) world.machine(number).start({});
    await world.until(() => [1, 2, 3].every((number) => world.machine(number).life?.node !== undefined), 'three nodes');
    const fifth = await world.start(5, { join: '10.0.0.1', ...named });
    const returned = await world.start(4, { join: '10.0.0.1' });
    assert.deepEqual([fifth.status().nodeId, returned.status().nodeId], [5, 6]);
  } finally {
    world.end();
  }
});
