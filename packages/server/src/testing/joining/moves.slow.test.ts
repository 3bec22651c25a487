/** Replicas of keyspaces move when nodes come, leave and die, and no node goes while its replica is needed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePut } from '@kvorum/core/kv/command.js';
import { RETURN_TIMEOUTS_MIN } from '../../autopilot/leader-return.js';
import { haveSameNodes } from '../../registry/placement.js';
import type { KvorumNode } from '../../node/kvorum-node.js';
import type { StartOptions } from '../../node/start.js';
import { definite } from '../../shard/outcome.js';
import type { Replica } from '../../shard/replica.js';
import { inWorld, type JoiningWorld } from './joining-world.js';

const JOIN = '10.0.0.1,10.0.0.2,10.0.0.3';
const utf8 = new TextEncoder();

/** A cluster with the keyspace `a`, and a client that writes to it. Node ids are the numbers of the machines. */
class Moves {
  readonly world: JoiningWorld;
  readonly failures: unknown[] = [];
  #acknowledged = 0;
  #writing: Promise<void> | undefined;
  #isOver = false;

  constructor(world: JoiningWorld) {
    this.world = world;
  }

  static async start(world: JoiningWorld, nodes: number, replicas: number): Promise<Moves> {
    const moves = new Moves(world);
    await world.cluster(nodes);
    await world.pass(200);
    await world.drive(moves.node(1).cluster.keyspaces.create('a', { replicas }));
    await world.drive(moves.node(1).keyspace('a').put(utf8.encode('first'), utf8.encode('v')));
    return moves;
  }

  node(number: number): KvorumNode {
    const { node } = this.world.machine(number).life ?? {};
    assert.ok(node !== undefined);
    return node;
  }

  join(number: number, options: StartOptions = {}): Promise<KvorumNode> {
    return this.world.start(number, { join: JOIN, ...options });
  }

  /** The replicas of `a` on running nodes. */
  replicas(): readonly Replica[] {
    return this.world.machines.flatMap(({ life }) =>
      life?.isAlive === true && life.shards?.state === 'active' ? (life.shards.shard(2) ?? []) : [],
    );
  }

  holders(): readonly number[] {
    return this.replicas().map(({ raw }) => raw.id);
  }

  leader(): Replica | undefined {
    return this.replicas().find(({ isLeader }) => isLeader);
  }

  /** A running node without a replica. */
  other(): number {
    const at = this.world.machines.findIndex(
      ({ life }, index) => life?.isAlive === true && !this.holders().includes(index + 1),
    );
    return at + 1;
  }

  /** Waits until `count` running nodes vote, and no other node has a replica. */
  settled(count: number, without?: number): Promise<void> {
    return this.world.until(() => {
      const { voters = [], votersOutgoing = [], learners = [] } = this.leader()?.raw.confState() ?? {};
      const isStill = votersOutgoing.length + learners.length === 0 && haveSameNodes(voters, this.holders());
      return isStill && voters.length === count && !voters.some((id) => id === without);
    }, `${count} replicas`);
  }

  write(through: number): void {
    const kv = this.node(through).keyspace('a');
    const run = async (): Promise<void> => {
      while (!this.#isOver) {
        await kv.put(utf8.encode(`k${this.#acknowledged}`), utf8.encode('v')).then(
          () => (this.#acknowledged += 1),
          (error: unknown) => this.failures.push(error),
        );
        await new Promise<void>((resolve) => this.world.clock.setTimer(25, resolve));
      }
    };
    this.#writing = run();
  }

  /** Ends the writes, and checks that every replica has all that were acknowledged. */
  async check(): Promise<void> {
    this.#isOver = true;
    if (this.#writing !== undefined) await this.world.drive(this.#writing);
    await this.world.pass(300);
    const keys = ['first', ...Array.from({ length: this.#acknowledged }, (_, at) => `k${at}`)];
    assert.ok(this.replicas().length > 0);
    for (const { machine } of this.replicas())
      assert.deepEqual(
        keys.filter((key) => machine?.get(utf8.encode(key)) === undefined),
        [],
      );
  }
}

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
