/** A cluster in virtual time whose replicas move. */
import assert from 'node:assert/strict';
import { haveSameNodes } from '../../registry/placement.js';
import type { Server } from '../../node/server.js';
import type { StartOptions } from '../../node/start.js';
import type { Replica } from '../../shard/replica.js';
import type { JoiningWorld } from './joining-world.js';

const JOIN = '10.0.0.1,10.0.0.2,10.0.0.3';
export const utf8 = new TextEncoder();

/** A cluster with the keyspace `a`, and a client that writes to it. Node ids are the numbers of the machines. */
export class Moves {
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

  node(number: number): Server {
    const { node } = this.world.machine(number).life ?? {};
    assert.ok(node !== undefined);
    return node;
  }

  join(number: number, options: StartOptions = {}): Promise<Server> {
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
