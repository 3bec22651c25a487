/** A cluster in virtual time whose links a test can break. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Server } from '../../node/server.js';
import type { StartOptions } from '../../node/start.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../../registry/placement.js';
import type { Caller } from '../../rights/caller.js';
import { actingAs, addUser, bytes, enable } from '../../rights/testing/closed-node.js';
import { operations } from '../../service/operations/operations.js';
import type { Replica } from '../../shard/replica.js';
import { JoiningWorld } from './joining-world.js';

/** The default timings, because the waits before a transfer and before a refusal must suit them. */
const options: StartOptions = { heartbeatMs: 100, electionTimeoutMs: 1_000, requestTimeoutMs: 5_000 };
const QUICK_MS = 250;
/** From the break of a link until the leaders have changed. */
export const HAND_OVER_MS = 10_000;

/** A node's id is the number of its machine. */
export class Rig extends JoiningWorld {
  /** The only shard of the keyspace `placed`. */
  placed = 0;
  #caller: Caller = 'anonymous';
  #options = options;

  static async begin(t: TestContext, size: number, more: StartOptions = {}): Promise<Rig> {
    const rig = new Rig();
    t.after(() => rig.end());
    rig.#options = { ...options, ...more };
    await rig.cluster(size, rig.#options);
    const { shards } = await rig.drive(rig.node(1).cluster.keyspaces.create('placed'));
    rig.placed = shards[0]?.id ?? assert.fail();
    await rig.pass(6_000);
    return rig;
  }

  /** Longer steps, for minutes of virtual time. */
  override async step(): Promise<void> {
    this.clock.advance(5);
    await super.step();
  }

  async turnRightsOn(): Promise<void> {
    const rights = this.machine(1).life?.rights ?? assert.fail();
    this.#caller = await this.drive(addUser(rights, 'app', ['readwrite', ''], ['readwrite', '', 'placed']));
    await this.drive(enable(rights));
  }

  restart(id: number): Promise<Server> {
    return this.start(id, { ...this.#options, join: ['10.0.0.1', '10.0.0.2', '10.0.0.3'] });
  }

  node(id: number): Server {
    return this.machine(id).life?.node ?? assert.fail(`node ${id} is not up`);
  }

  sever(id: number, ...others: readonly number[]): void {
    for (const other of others) {
      this.network.cut(`10.0.0.${id}`, `10.0.0.${other}`);
      this.network.cut(`10.0.0.${other}`, `10.0.0.${id}`);
    }
  }

  leading(shard: number): Replica | undefined {
    const replicas = this.machines.flatMap(({ life }) => (life?.isAlive ? (life.shards?.shard(shard) ?? []) : []));
    return replicas.find(({ isLeader }) => isLeader);
  }

  leader(shard: number): number {
    return this.leading(shard)?.raw.id ?? assert.fail(`shard ${shard} has no leader`);
  }

  voters(shard: number): readonly number[] {
    const confState = this.leading(shard)?.raw.confState();
    return confState?.votersOutgoing.length === 0 ? confState.voters : [];
  }

  async lead(shard: number, id: number): Promise<void> {
    const requests = this.machine(this.leader(shard)).life?.shards?.requests(shard) ?? assert.fail();
    await this.drive(requests.transferLeader(id, 3_000));
    await this.until(() => this.leading(shard)?.raw.id === id, `node ${id} to lead`);
  }

  get terms(): readonly (number | undefined)[] {
    return [SYSTEM_SHARD, DEFAULT_SHARD, this.placed].map((shard) => this.leading(shard)?.raw.term);
  }

  get handOvers(): readonly string[] {
    return this.lines.filter((line) => line.includes('handing the leadership'));
  }

  /** A write and a linearizable read through one node: how they ended, and after what time. */
  async use(id: number, keyspace = ''): Promise<{ readonly code: string; readonly ms: number }> {
    const run = actingAs(this.node(id), this.#caller, keyspace);
    const [key, startMs] = [bytes('key'), this.clock.nowMs()];
    const both = run(operations.put, { key, value: key, options: {} }).then(() =>
      run(operations.get, { key, options: {} }),
    );
    const [result] = await this.drive(Promise.allSettled([both]));
    return { code: result.status === 'fulfilled' ? 'OK' : result.reason.code, ms: this.clock.nowMs() - startMs };
  }

  async assertQuick(ids: readonly number[], code = 'OK'): Promise<void> {
    for (const id of ids)
      for (const keyspace of ['', 'placed']) {
        const result = await this.use(id, keyspace);
        assert.ok(result.code === code && result.ms < QUICK_MS, JSON.stringify({ id, keyspace, ...result }));
      }
  }

  async assertStable(): Promise<void> {
    const { terms } = this;
    await this.pass(40_000);
    assert.deepEqual(this.terms, terms, 'no further election');
  }
}

export function testWithoutLink(a: number, b: number): void {
  test(`without the link of ${a} and ${b}, all nodes serve all keyspaces, and the leaders stay`, async (t) => {
    const rig = await Rig.begin(t, 3);
    await rig.turnRightsOn();
    const planned = rig.leader(rig.placed);
    rig.sever(a, b);
    await rig.pass(HAND_OVER_MS);
    await rig.assertQuick([1, 2, 3]);
    assert.ok(rig.handOvers.length <= 3, rig.handOvers.join('\n'));
    await rig.assertStable();
    rig.network.heal();
    await rig.until(() => rig.leading(rig.placed)?.raw.id === planned, 'the planned leader');
  });
}
