/** Links between nodes that break and stay broken, in virtual time, and the situations that only look like that. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { healthCall } from '../../membership/calls/call-table.js';
import type { KvorumNode } from '../../node/kvorum-node.js';
import type { StartOptions } from '../../node/start.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../../registry/placement.js';
import type { Caller } from '../../rights/caller.js';
import { actingAs, addUser, bytes, enable } from '../../rights/testing/closed-node.js';
import { operations } from '../../service/operations/operations.js';
import type { Replica } from '../../shard/replica.js';
import { hideLinks, JoiningWorld } from './joining-world.js';

/** The default timings, because the waits before a transfer and before a refusal must suit them. */
const options: StartOptions = { heartbeatMs: 100, electionTimeoutMs: 1_000, requestTimeoutMs: 5_000 };
const QUICK_MS = 250;
/** From the break of a link until the leaders have changed. */
const HAND_OVER_MS = 10_000;

/** A node's id is the number of its machine. */
class Rig extends JoiningWorld {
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

  restart(id: number): Promise<KvorumNode> {
    return this.start(id, { ...this.#options, join: ['10.0.0.1', '10.0.0.2', '10.0.0.3'] });
  }

  node(id: number): KvorumNode {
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

for (const [a, b] of [
  [1, 2],
  [1, 3],
  [2, 3],
] as const)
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

test('a learner that does not hear the leaders serves again', async (t) => {
  const rig = await Rig.begin(t, 4);
  await rig.turnRightsOn();
  rig.sever(4, 1);
  await rig.pass(HAND_OVER_MS);
  await rig.assertQuick([1, 2, 3, 4]);
});

for (const end of ['leader of the cluster', 'new replica'])
  test(`a repair ends although the shard's leader does not hear the ${end}`, async (t) => {
    const rig = await Rig.begin(t, end === 'new replica' ? 4 : 5);
    const leader = rig.leader(rig.placed);
    const holders = rig.voters(rig.placed);
    const spare = [1, 2, 3, 4].find((id) => !holders.includes(id)) ?? assert.fail();
    if (end !== 'new replica') {
      await rig.drive(rig.node(1).cluster.promote(spare));
      await rig.until(() => rig.voters(SYSTEM_SHARD).includes(spare), 'a vote');
      await rig.lead(SYSTEM_SHARD, spare);
    }
    const lost = holders.findLast((id) => id !== leader) ?? assert.fail();
    rig.sever(leader, spare);
    await rig.pass(HAND_OVER_MS);
    rig.machine(lost).kill();
    const isRepaired = () => rig.voters(rig.placed).length === 3 && !rig.voters(rig.placed).includes(lost);
    await rig.until(isRepaired, 'the repair');
  });

test('a leader that is being replaced does not get the leadership back', async (t) => {
  const rig = await Rig.begin(t, 4);
  rig.sever(2, 4);
  await rig.pass(HAND_OVER_MS);
  await rig.drive(rig.node(3).cluster.demote(1));
  await rig.until(() => [SYSTEM_SHARD, DEFAULT_SHARD].every((id) => rig.voters(id).includes(4)), 'the new voter');
  await rig.pass(HAND_OVER_MS);
  await rig.assertQuick([1, 2, 3, 4]);
});

test('a node that stays cut off from the system shard refuses at once, and leads nothing', async (t) => {
  const rig = await Rig.begin(t, 3);
  await rig.turnRightsOn();
  const cutOff = rig.leader(rig.placed);
  const [system = 0, other = 0] = [1, 2, 3].filter((id) => id !== cutOff);
  await rig.lead(SYSTEM_SHARD, system);
  await rig.lead(DEFAULT_SHARD, other);
  // Like a leader of an earlier version, it never hands over.
  const { raw } = rig.leading(SYSTEM_SHARD) ?? assert.fail();
  t.mock.method(raw, 'transferLeader', () => undefined);
  rig.sever(cutOff, system);
  await rig.pass(3_500);
  const early = await rig.use(cutOff);
  assert.ok(early.code === 'UNAVAILABLE' && early.ms >= 5_000, 'at first it waits');
  await rig.pass(1_500);
  await rig.assertQuick([cutOff], 'UNAVAILABLE');
  await rig.assertQuick([system, other]);
  assert.equal(rig.leader(rig.placed), other);
  const old = { key: bytes('key'), options: { consistency: 'serializable' } } as const;
  assert.ok((await rig.drive(rig.node(cutOff).kv.get(old.key, old.options))).kv);

  const attempts = rig.handOvers.length;
  await rig.pass(90_000);
  assert.ok(rig.handOvers.length - attempts <= 4, 'a transfer that fails is tried ever more rarely');
  rig.network.heal();
  await rig.pass(3_000);
  await rig.assertQuick([1, 2, 3]);
});

test('a leader that hears all members gives way only if others are not cut off as well', async (t) => {
  const rig = await Rig.begin(t, 3);
  await rig.turnRightsOn();
  const systemOf = (id: number) => rig.machine(id).life?.shards?.shard(SYSTEM_SHARD) ?? assert.fail();
  const deafen = (id: number) => t.mock.method(systemOf(id), 'step', () => undefined).mock;
  const first = rig.leader(rig.placed);
  const before = rig.terms.slice(1);
  const others = [1, 2, 3].filter((id) => id !== first).map(deafen);
  deafen(first);
  await rig.pass(30_000);
  assert.deepEqual(rig.terms, [undefined, ...before]);
  await rig.assertQuick([1, 2, 3], 'UNAVAILABLE');

  for (const other of others) other.restore();
  await rig.pass(15_000);
  assert.ok([DEFAULT_SHARD, rig.placed].every((shard) => rig.leader(shard) !== first));
  await rig.assertStable();
});

test('no leadership goes to a node that reports no links, or is full', async (t) => {
  const rig = await Rig.begin(t, 4, { diskReserveBytes: 8 << 20 });
  hideLinks(t, 2);
  const { disk } = rig.machine(3);
  disk.capacityBytes -= (await disk.space('data')).freeBytes - (7 << 20);
  await rig.drive(rig.node(1).cluster.demote(4));
  await rig.pass(5_000);
  rig.sever(1, 4);
  await rig.pass(30_000);
  assert.deepEqual([rig.leader(SYSTEM_SHARD), rig.leader(DEFAULT_SHARD)], [1, 1]);
});

test('short breaks of a link move no leader', async (t) => {
  const rig = await Rig.begin(t, 3);
  for (let round = 0; round < 6; round += 1) {
    rig.sever(1, 2);
    await rig.pass(4_000 + 100 * round);
    rig.network.heal();
    await rig.pass(3_000);
  }
  assert.deepEqual(rig.handOvers, []);
});

test('a cluster without faults asks for no links', async (t) => {
  const rig = await Rig.begin(t, 4);
  const { mock } = t.mock.method(healthCall.request, 'encode');
  await rig.assertStable();
  assert.deepEqual([mock.callCount(), rig.handOvers], [0, []]);
});

for (const how of ['is killed', 'falls silent', 'stops'])
  test(`when one node after the other ${how} and returns, nothing is refused or handed over`, async (t) => {
    const rig = await Rig.begin(t, 3, { deadNodeGraceMs: 600_000 });
    await rig.turnRightsOn();
    if (how === 'stops') hideLinks(t, 3);
    for (const id of [1, 2, 3]) {
      const others = [1, 2, 3].filter((other) => other !== id);
      await rig.lead(SYSTEM_SHARD, id);
      if (how === 'falls silent') rig.sever(id, ...others);
      else if (how === 'stops') await rig.machine(id).stop();
      else rig.machine(id).kill();
      for (const untilMs = rig.clock.nowMs() + 11_000 + 700 * id; rig.clock.nowMs() < untilMs; await rig.pass(200))
        for (const other of others) {
          const rights = rig.machine(other).life?.rights ?? assert.fail();
          await rig.drive(rights.whenFresh(5_000));
        }
      if (how === 'falls silent') rig.network.heal();
      else await rig.restart(id);
      await rig.drive(rig.node(id).ready(10_000));
      assert.equal((await rig.use(id)).code, 'OK');
      await rig.pass(1_000);
    }
    assert.deepEqual(rig.handOvers, []);
  });

test('after a long time without a majority, a node serves as soon as it is ready', async (t) => {
  const rig = await Rig.begin(t, 3, { deadNodeGraceMs: 600_000 });
  await rig.turnRightsOn();
  for (const id of [2, 3]) rig.machine(id).kill();
  await rig.pass(15_000);
  await rig.assertQuick([1], 'UNAVAILABLE');
  await rig.restart(2);
  const { life } = rig.machine(1);
  await rig.until(() => life?.shards?.shard(SYSTEM_SHARD)?.leader !== undefined, 'a leader');
  assert.equal((await rig.use(1)).code, 'OK');
  assert.deepEqual(rig.handOvers, []);
});
