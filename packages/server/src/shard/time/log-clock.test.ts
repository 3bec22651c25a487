import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeKeepSession } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import { createStateMachine } from '@kvorum/core/kv/state-machine.js';
import { elect, startHarness } from '@kvorum/core/raft/testing/node-harness.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { LogClock } from './log-clock.js';

/** A follower, and functions that deliver and apply another leader's entry, with or without a time. */
function timed() {
  const clock = new ManualClock();
  const machine = createStateMachine({ store: EMPTY_STORE });
  const harness = startHarness([1, 2, 3], { disableConfChangeValidation: true });
  const time = new LogClock({ raw: harness.node, machine }, clock);
  const arrived: Uint8Array[] = [];
  const arrive = (shardTimeMs?: number): void => {
    const commands = [encodeKeepSession(1)];
    const data = shardTimeMs === undefined ? new Uint8Array(0) : buildBatch({ shardTimeMs, wallClockMs: 0 }, commands);
    arrived.push(data);
    time.appended([{ term: 0, index: machine.appliedIndex + arrived.length, type: 'normal', data }]);
  };
  const apply = (): void => {
    for (const data of arrived.splice(0)) {
      machine.apply(data, machine.appliedIndex + 1, 1);
      time.applied();
    }
  };
  return { clock, harness, machine, time, arrive, apply };
}

test('shard time continues from the last entry, not from an election', () => {
  const { clock, harness, time, arrive, apply } = timed();
  arrive(5_000);
  clock.advance(60_000);
  assert.equal(time.shardTimeMs(), 65_000);
  arrive();
  apply();
  assert.equal(time.shardTimeMs(), 65_000);
  elect(harness, 2);
  clock.advance(1.5);
  assert.equal(time.shardTimeMs(), 65_001);
});

test('a follower with a fast clock is ahead only by the drift since the last entry, after any time', () => {
  const { clock, harness, time, arrive, apply } = timed();
  const stepMs = 3_600_000;
  const steps = 30 * 24;
  for (let step = 1; step <= steps; step += 1) {
    clock.advance(stepMs * 1.000_05);
    arrive(step * stepMs);
    apply();
  }
  elect(harness, 2);
  assert.equal(time.shardTimeMs(), steps * stepMs);
});

test('a ttl set by a leader whose shard time lagged is not shortened by a next leader whose time was ahead', () => {
  const { clock, harness, machine, time, arrive, apply } = timed();
  arrive(5_000);
  apply();
  clock.advance(60_000);
  // Its leader got the previous entry ten seconds late.
  arrive(55_000);
  clock.advance(100);
  elect(harness, 2);
  assert.equal(time.shardTimeMs(), 55_100);
  apply();
  assert.equal(machine.shardTimeMs, 55_000);
  assert.equal(time.shardTimeMs(), 55_100);
});

test("a leader's time never decreases, nor is it behind the state", () => {
  const { clock, harness, machine, time } = timed();
  const apply = (shardTimeMs: number): void => {
    machine.apply(buildBatch({ shardTimeMs, wallClockMs: 0 }, [encodeKeepSession(1)]), machine.appliedIndex + 1, 1);
    time.applied();
  };
  elect(harness, 2);
  clock.advance(60_000);
  apply(59_000);
  assert.equal(time.shardTimeMs(), 60_000);
  const own = buildBatch({ shardTimeMs: 60_000, wallClockMs: 0 }, [encodeKeepSession(1)]);
  clock.advance(10);
  time.appended([{ term: harness.node.term, index: 2, type: 'normal', data: own }]);
  assert.equal(time.shardTimeMs(), 60_010);
  // The log of a restarted node may have entries that its state does not.
  apply(70_000);
  clock.advance(1.5);
  assert.equal(time.shardTimeMs(), 70_001);
});

test('an installed state has its own time', () => {
  const { clock, machine, time, arrive } = timed();
  arrive(5_000);
  clock.advance(60_000);
  machine.apply(buildBatch({ shardTimeMs: 50_000, wallClockMs: 0 }, [encodeKeepSession(1)]), 1, 1);
  time.replaced();
  assert.equal(time.shardTimeMs(), 50_000);
});
