import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ShardClock } from './shard-clock.js';

const GRACE_MS = 300;
const newLeader = (): ShardClock => new ShardClock({ term: 1, keyMs: 0, aheadMs: 0, limitMs: GRACE_MS, heardMs: 0 }, 0);

test('shard time stops at its limit and continues from there, while key time runs on', () => {
  const clock = newLeader();
  assert.deepEqual(clock.at(200.9), { shardMs: 200, keyMs: 200 });
  assert.deepEqual(clock.at(5_000), { shardMs: 300, keyMs: 5_000 });
  clock.runFor(GRACE_MS, 5_000);
  assert.deepEqual(clock.at(5_100), { shardMs: 400, keyMs: 5_100 });
});

test("a follower's times are never ahead of the leader's, however late its messages are", async () => {
  const step = fc.record({ ms: fc.nat(700), does: fc.constantFrom('runFor', 'send', 'deliver') });
  await fc.assert(
    fc.property(fc.array(step, { size: 'large' }), (steps) => {
      const leader = newLeader();
      const follower = new ShardClock(leader.report(0), 0);
      const sent = [];
      let nowMs = 0;
      for (const { ms, does } of steps) {
        nowMs += ms;
        if (does === 'runFor') leader.runFor(GRACE_MS, nowMs);
        if (does === 'send') sent.push(leader.report(nowMs));
        const message = does === 'deliver' ? sent.shift() : undefined;
        if (message !== undefined) follower.follow(message, GRACE_MS, nowMs);
        assert.ok(follower.at(nowMs).keyMs <= leader.at(nowMs).keyMs);
        assert.ok(follower.at(nowMs).shardMs <= leader.at(nowMs).shardMs);
      }
    }),
    { seed: 1 },
  );
});

test('messages that an outage has held back do not undo its time', () => {
  const leader = newLeader();
  const follower = new ShardClock(leader.report(0), 0);
  for (const message of [50, 100, 150].map((ms) => leader.report(ms))) follower.follow(message, GRACE_MS, 60_000);
  assert.equal(follower.at(60_000).keyMs, 60_000 - GRACE_MS);
});

test("a follower with a fast clock returns to the leader's time", () => {
  const leader = newLeader();
  const follower = new ShardClock(leader.report(0), 0);
  for (let ms = 10_000; ms <= 15_000; ms += 50) follower.follow(leader.report(ms), GRACE_MS, ms * 1.1);
  assert.deepEqual(follower.known(15_000 * 1.1), leader.known(15_000));
});
