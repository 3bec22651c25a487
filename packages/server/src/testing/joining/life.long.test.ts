/**
 * The life of a cluster of joining nodes: it grows, loses a node for good, gets another, and shrinks, with continuous
 * writes and a killed node at every step.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Server } from '../../node/server.js';
import { DEAD_NODE_GRACE_MS, JoiningWorld, votersOf } from './joining-world.js';

const JOIN = '10.0.0.1,10.0.0.3';

/** Machines whose nodes join and leave, and the responses to their clients. */
class Life {
  readonly world = new JoiningWorld();
  /** Keys whose write was acknowledged. */
  readonly written: string[] = [];
  readonly #machines = new Set<number>();
  #isOver = false;

  /** Running nodes. */
  nodes(): readonly Server[] {
    return [...this.#machines].flatMap((number) => this.world.machine(number).life?.node ?? []);
  }

  /** A node that leads the default keyspace. */
  leader(): Server | undefined {
    return this.nodes().find((node) => node.status().members.some(({ isSelf, isLeader }) => isSelf && isLeader));
  }

  async come(number: number): Promise<number> {
    this.#machines.add(number);
    const node = await this.world.start(number, number === 1 ? { bootstrap: true } : { join: JOIN });
    return node.status().nodeId;
  }

  async killAndStart(number: number): Promise<void> {
    this.world.machine(number).kill();
    await this.come(number);
  }

  killForGood(number: number): void {
    this.world.machine(number).kill();
    this.#machines.delete(number);
  }

  async votersAre(...expected: readonly number[]): Promise<void> {
    await this.world.until(() => this.voters().join() === expected.join(), `the voters ${expected.join()}`);
  }

  /** As known by the leader; none without a leader. */
  voters(): readonly number[] {
    const leader = this.leader();
    return leader === undefined ? [] : votersOf(leader);
  }

  /** Writes key after key, through any node. */
  async write(): Promise<void> {
    const pass = (ms: number): Promise<false> =>
      new Promise((resolve) => this.world.clock.setTimer(ms, () => resolve(false)));
    for (let number = 0; !this.#isOver; number += 1) {
      const nodes = this.nodes();
      const key = `key-${number}`;
      const put = nodes[number % nodes.length]?.put(key, 'value', { timeoutMs: 500 });
      // A dying node does not answer.
      const isWritten = await Promise.race([put?.then(() => true).catch(() => false) ?? false, pass(600)]);
      if (isWritten) this.written.push(key);
      await pass(20);
    }
  }

  endWriting(): void {
    this.#isOver = true;
  }
}

test('a cluster grows to five nodes, replaces a lost one, and returns to three voters: nothing acknowledged is lost', async () => {
  const life = new Life();
  const { world } = life;
  const ask = (request: (node: Server) => Promise<unknown>): Promise<unknown> => {
    const leader = life.leader();
    assert.ok(leader !== undefined);
    return world.drive(request(leader));
  };
  try {
    assert.equal(await life.come(1), 1);
    const writing = life.write();
    assert.equal(await life.come(2), 2);
    await life.killAndStart(2);
    assert.equal(await life.come(3), 3);
    await life.killAndStart(1);
    await life.votersAre(1, 2, 3);

    await ask((node) => node.cluster.setWantedVoters(5));
    assert.equal(await life.come(4), 4);
    await life.killAndStart(3);
    assert.equal(await life.come(5), 5);
    await life.killAndStart(4);
    await life.votersAre(1, 2, 3, 4, 5);

    const lostMs = world.clock.nowMs();
    life.killForGood(2);
    assert.equal(await life.come(6), 6);
    await life.killAndStart(5);
    await life.votersAre(1, 3, 4, 5, 6);
    assert.ok(world.clock.nowMs() - lostMs > DEAD_NODE_GRACE_MS);
    await ask((node) => node.cluster.remove(2));
    await life.killAndStart(1);

    await world.until(() => life.leader() !== undefined, 'a leader');
    await ask((node) => node.cluster.setWantedVoters(3));
    await life.killAndStart(6);
    await world.until(() => life.voters().length === 3, 'three voters');

    life.endWriting();
    await world.drive(writing);
    assert.ok(life.written.length > 50, `${life.written.length} writes`);
    for (const node of life.nodes()) {
      for (const key of life.written) {
        const { kv } = await world.drive(node.get(key));
        assert.ok(kv !== undefined, `${key} is lost on node ${node.status().nodeId}`);
      }
    }
    const [first] = life.nodes();
    assert.ok(first !== undefined);
    const { members, removed } = await world.drive(first.cluster.members());
    assert.deepEqual(
      members.map(({ nodeId }) => nodeId),
      [1, 3, 4, 5, 6],
    );
    assert.deepEqual(
      removed.map(({ nodeId }) => nodeId),
      [2],
    );
  } finally {
    world.end();
  }
});
