/** The rules for members that are always behind, for any kind of shard. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { encodePut } from '@kvorum/core/kv/command.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../../registry/placement.js';
import { Replica } from '../../shard/replica.js';
import { JoiningWorld } from '../../testing/joining/joining-world.js';

export const options = { zone: 'a', heartbeatMs: 100, electionTimeoutMs: 700 };
export const shards = { system: SYSTEM_SHARD, default: DEFAULT_SHARD, placed: 2 };

/** Three nodes, and 200 writes a second to the shard. */
async function open(t: TestContext, shard: number) {
  const world = new JoiningWorld();
  t.after(() => world.end());
  const nodes = await world.cluster(3, options);
  const [first = assert.fail()] = nodes;
  await world.drive(first.cluster.keyspaces.create('placed'));
  await world.pass(1_000);
  const loop = () => world.machines.map(({ life }) => life?.shards).find((one) => one?.shard(shard)?.isLeader);
  const put = encodePut(Buffer.from('key'), new Uint8Array(1));
  world.clock.setInterval(5, () =>
    loop()
      ?.requests(shard)
      .propose(put, 2_000, () => undefined),
  );
  return {
    world,
    leader: () => loop()?.shard(shard),
    stop: (id: number) => world.drive(nodes.find((node) => node.status().nodeId === id)?.close() ?? assert.fail()),
    /** Node 4 should get a vote, because its zone is new. */
    join: () => world.start(4, { ...options, zone: 'b', join: '10.0.0.1' }),
    /** The shard's messages reach these nodes late. */
    delay: (ids: readonly number[], delayMs: () => number): void => {
      const step = Reflect.get(Replica.prototype, 'step');
      // A mock would record a stack for each message.
      t.after(() => Reflect.set(Replica.prototype, 'step', step));
      Reflect.set(Replica.prototype, 'step', function (this: Replica, ...args: Parameters<typeof step>) {
        if (this.shard !== shard || !ids.includes(this.raw.id)) step.apply(this, args);
        else world.clock.setTimer(delayMs(), () => this.isServing && this.notifyCore(() => step.apply(this, args)));
      });
    },
  };
}

export function testDistantMembers(kind: string, shard: number): void {
  test(`${kind}: a distant learner gets its vote`, async (t) => {
    const { world, leader, join, delay } = await open(t, shard);
    delay([4], () => 150);
    await join();
    await world.pass(4_000);
    assert.equal(leader()?.raw.isVoter(4), true);
  });

  test(`${kind}: a learner that falls ever further behind gets no vote`, async (t) => {
    const { world, leader, join, delay } = await open(t, shard);
    const startMs = world.clock.nowMs();
    delay([4], () => 400 + (world.clock.nowMs() - startMs) / 10);
    await join();
    await world.pass(6_000);
    const { progress, sinceIndex } = leader()?.membershipStatus() ?? assert.fail();
    const { isLearner, state, match } = progress.find(({ nodeId }) => nodeId === 4) ?? assert.fail();
    assert.deepEqual([isLearner, state, match > sinceIndex], [true, 'replicate', true]);
  });

  test(`${kind}: an unfit leader hands over to a distant voter`, async (t) => {
    const { world, leader, delay } = await open(t, shard);
    const unfit = leader() ?? assert.fail();
    const others = [1, 2, 3].filter((id) => id !== unfit.raw.id);
    delay(others, () => 150);
    await world.pass(500);
    t.mock.getter(unfit.guard, 'blocksSnapshot', () => true);
    await world.pass(2_000);
    assert.ok(others.includes(leader()?.raw.id ?? 0));
  });

  // Requests that finish during the stop need a leader, such as the one that deletes the key of a lock's waiter.
  for (const followers of ['active', 'inactive'])
    test(`${kind}: a leader with ${followers} followers stops only when it knows its distant successor`, async (t) => {
      const { world, leader, delay, stop } = await open(t, shard);
      const old = leader() ?? assert.fail();
      const others = [1, 2, 3].filter((id) => id !== old.raw.id);
      delay(others, () => 80);
      await world.pass(500);
      // After each check of its quorum, it counts no follower as active until that has answered again.
      const hasHeard = () => others.some((id) => old.progress()?.get(id)?.isRecentlyActive);
      for (let ms = 0; hasHeard() !== (followers === 'active'); ms += 1) {
        assert.ok(ms < 10_000, `its followers were never ${followers}`);
        await world.pass(1);
      }
      await stop(old.raw.id);
      assert.ok(others.includes(old.leader ?? 0), `it knew the leader ${old.leader}`);
    });
}
