/** Replicas of keyspaces move when nodes come, leave and die, and no node goes while its replica is needed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePut } from '@kvorum/core/kv/command.js';
import { definite } from '../../shard/outcome.js';
import { inWorld } from './joining-world.js';
import { Moves, utf8 } from './moves-rig.js';

test('a node leaves only when another can take its replica, and after it has', () =>
  inWorld(async (world) => {
    const moves = await Moves.start(world, 4, 4);
    const { cluster } = moves.node(1);
    moves.write(1);
    await assert.rejects(world.drive(cluster.leave(4)), {
      code: 'MEMBERSHIP_REFUSED',
      message:
        'the cluster needs node 4: no other node can take its replica of keyspace a. First start another node with --join, or keep fewer replicas: kvorum keyspace alter a --replicas 3',
    });
    await moves.join(5);
    await world.drive(cluster.keyspaces.pause());
    await assert.rejects(world.drive(cluster.leave(4)), { message: /paused. To continue: kvorum rebalance --resume$/ });
    await world.drive(cluster.keyspaces.resume());
    await assert.rejects(world.drive(cluster.leave(4, 1)), {
      code: 'TIMEOUT',
      message: /node 4 still holds replicas of keyspace a. To see the moves: kvorum rebalance$/,
    });
    await world.drive(moves.node(4).cluster.leave(4));
    assert.deepEqual(moves.leader()?.raw.confState().voters, [1, 2, 3, 5]);
    await moves.check();
    assert.deepEqual(moves.failures, []);
  }));

for (const end of ['returns', 'is dropped'] as const) {
  test(`a removed node with the only replica stays a member until it ${end}`, () =>
    inWorld(async (world) => {
      const moves = await Moves.start(world, 4, 1);
      const [holder = 0] = moves.holders();
      const { cluster } = moves.node(moves.other());
      world.machine(holder).kill();
      await world.pass(500);
      await assert.rejects(world.drive(cluster.remove(holder)), {
        message: `the change is saved, but node ${holder} keeps its replicas for now: there is no majority to move the replicas of keyspace a. Start node ${holder} again. If it is gone for good: kvorum recover --keyspace a`,
      });
      await world.pass(1_000);
      assert.deepEqual((await cluster.members()).removed, []);
      if (end === 'returns') await moves.join(holder);
      else await world.drive(cluster.keyspaces.drop('a'));
      await world.drive(cluster.remove(holder));
      if (end === 'returns') await moves.check();
    }));
}

test('a damaged node keeps its old data in place while a keyspace has its only replica there', () =>
  inWorld(async (world) => {
    const moves = await Moves.start(world, 3, 1);
    const [holder = 0] = moves.holders();
    const { cluster } = moves.node(moves.other());
    await world.machine(holder).stop();
    await world.machine(holder).damageLog();
    await moves.join(holder);
    const isSetAside = (): boolean => world.lines.some((line) => line.includes('old data of this node is no longer'));
    await world.pass(2_000);
    assert.deepEqual([(await cluster.members()).removed, isSetAside()], [[], false]);
    await world.drive(cluster.keyspaces.drop('a'));
    await world.until(isSetAside, 'the end of the old data');
  }));

test('a sealed shard refuses the writes and membership changes behind the seal, and all reads', () =>
  inWorld(async (world) => {
    const moves = await Moves.start(world, 4, 3);
    await world.pass(1_000);
    const leader = moves.leader();
    const requests = world.machine(leader?.raw.id ?? 0).life?.shards?.requests(2);
    assert.ok(leader !== undefined && requests !== undefined);
    const kv = moves.node(leader.raw.id).keyspace('a');
    await world.drive(kv.put(utf8.encode('brief'), utf8.encode('v'), { ttlMs: 1_000 }));
    const before = leader.raw.confState();
    leader.seal();
    const changes = [{ type: 'addLearner', nodeId: moves.other() }] as const;
    const change = requests.changeMembership(
      { version: 2, transition: 'auto', changes, context: new Uint8Array(0) },
      1_000,
    );
    const put = encodePut(utf8.encode('late'), utf8.encode('v'));
    const result = await world.drive(new Promise((resolve) => requests.propose(put, 1_000, resolve)));
    assert.deepEqual([result, requests.machine()], [definite('sealed'), 'sealed']);
    await world.drive(change);
    const lastIndex = leader.log.lastIndex();
    await world.pass(1_500);
    assert.equal(leader.log.lastIndex(), lastIndex, 'the expired key is not deleted again and again');
    for (const { raw, machine } of moves.replicas())
      assert.deepEqual([raw.confState(), machine?.get(utf8.encode('late'))], [before, undefined]);
  }));
