/** Further cases of `moves.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RETURN_TIMEOUTS_MIN } from '../../autopilot/leader-return.js';
import type { Replica } from '../../shard/replica.js';
import { inWorld } from './joining-world.js';
import { Moves } from './moves-rig.js';

test('a keyspace goes from 1 replica to 3, 5 and 2 while no write fails', () =>
  inWorld(async (world) => {
    const moves = await Moves.start(world, 5, 1);
    moves.write(1);
    for (const replicas of [3, 5, 2]) {
      await world.drive(moves.node(1).cluster.keyspaces.alter('a', { replicas }));
      await moves.settled(replicas);
    }
    await moves.check();
    assert.deepEqual(moves.failures, []);
  }));

test('a single replica leaves a demoted node and returns to it while no write fails', () =>
  inWorld(async (world) => {
    const moves = await Moves.start(world, 3, 1);
    const { cluster } = moves.node(1);
    await world.drive(cluster.setWantedVoters(1));
    await world.drive(cluster.demote(3));
    const [first = 0] = moves.holders();
    moves.write(1);
    for (const nodeId of [first, 3 - first]) {
      await world.drive(cluster.demote(nodeId));
      assert.deepEqual(moves.leader()?.raw.confState().voters, [3 - nodeId]);
      await world.drive(cluster.unpin(nodeId));
      await moves.settled(1, nodeId);
    }
    await moves.check();
    assert.deepEqual(moves.failures, []);
  }));

test('a node with leaveOnStop stops after its only replica has moved', () =>
  inWorld(async (world) => {
    const moves = await Moves.start(world, 4, 1);
    const [holder = 0] = moves.holders();
    await world.machine(holder).stop();
    await moves.join(holder, { leaveOnStop: true });
    await moves.settled(1);
    await world.machine(holder).stop();
    await moves.settled(1, holder);
    const { removed } = await moves.node(moves.other()).cluster.members();
    assert.deepEqual(
      removed.map(({ nodeId }) => nodeId),
      [holder],
    );
    await moves.check();
  }));

test('the replica of a dead node is copied again, and deleted there when the node returns', () =>
  inWorld(async (world) => {
    const moves = await Moves.start(world, 4, 3);
    const dead = moves.leader()?.raw.id ?? 0;
    moves.write(moves.other());
    world.machine(dead).kill();
    await moves.settled(3, dead);
    await moves.join(dead);
    await world.pass(1_000);
    await moves.settled(3);
    await moves.check();
  }));

const steps = [
  ['the learner is added', (replica) => replica.raw.confState().learners.length > 0],
  ['the change is joint', (replica) => replica.raw.confState().votersOutgoing.length > 0],
  ['the old voter is a learner', (replica, old) => replica.raw.confState().learners.includes(old)],
  ['the old voter is removed', (replica, old) => !replica.raw.isMember(old)],
] as const satisfies readonly (readonly [string, (replica: Replica, old: number) => boolean])[];

for (const [name, isReached] of steps) {
  test(`the next leader continues a move if the leader is killed when ${name}`, () =>
    inWorld(async (world) => {
      const moves = await Moves.start(world, 4, 3);
      const leader = moves.leader();
      assert.ok(leader !== undefined);
      const old = moves.holders().find((id) => id !== leader.raw.id) ?? 0;
      const machine = world.machine(leader.raw.id);
      const through = moves.other();
      moves.write(through);
      leader.state.onChange(() => isReached(leader, old) && machine.kill());
      const demoted = moves.node(through).cluster.demote(old);
      await world.until(() => machine.life?.isAlive === false, name);
      await world.pass(500);
      await moves.join(leader.raw.id);
      await world.drive(demoted);
      await moves.settled(3, old);
      await moves.check();
    }));
}

test('leadership returns to a restarted node after a while, and stays there', () =>
  inWorld(async (world) => {
    const moves = await Moves.start(world, 3, 3);
    await world.pass(1_000);
    const first = moves.leader()?.raw.id ?? 0;
    moves.write((first % 3) + 1);
    await world.machine(first).stop();
    await moves.join(first);
    await world.pass((RETURN_TIMEOUTS_MIN - 1) * 100);
    assert.notEqual(moves.leader()?.raw.id, first);
    await world.until(() => moves.leader()?.raw.id === first, 'the first leader');
    const { term } = moves.leader()?.raw ?? {};
    await world.pass(2_000);
    assert.equal(moves.leader()?.raw.term, term);
    await moves.check();
    assert.deepEqual(moves.failures, []);
  }));

test('a machine that is gone is removed without a replacement, if a majority remains', () =>
  inWorld(async (world) => {
    const moves = await Moves.start(world, 4, 4);
    world.machine(4).kill();
    await world.drive(moves.node(1).cluster.remove(4));
    await moves.settled(3, 4);
    await moves.check();
  }));
