import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { encodeKeepSession } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import { createStateMachine } from '@kvorum/core/kv/state-machine.js';
import { elect, startHarness } from '@kvorum/core/raft/testing/node-harness.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import {
  batchBytesMax,
  batchCommandsMax,
  LeaderEntries,
  packBatches,
  PROPOSAL_RESERVE_BYTES,
} from './leader-entries.js';

const item = (count: number, bytesEach: number) => ({
  commands: Array.from({ length: count }, () => new Uint8Array(0)),
  bytes: count * bytesEach,
});

test('everything that arrived in a turn is one batch', () => {
  const batches = packBatches([item(1, 10), item(3, 10), item(1, 10)]);
  assert.deepEqual(
    batches.map((batch) => [batch.offsets, batch.commands.length]),
    [[[0, 1, 4], 5]],
  );
});

test('a larger request gets its own batch', () => {
  const batches = packBatches([item(1, 10), item(1, batchBytesMax + 1), item(1, 10)]);
  assert.deepEqual(
    batches.map((batch) => batch.commands.length),
    [1, 1, 1],
  );
});

test('batches keep order and limits, and no item is split', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.integer({ min: 1, max: 700 }), fc.integer({ min: 1, max: 5000 }))), (shapes) => {
      const items = shapes.map(([count, bytes]) => item(count, bytes));
      const batches = packBatches(items);
      assert.deepEqual(
        batches.flatMap((batch) => batch.items),
        items,
      );
      for (const batch of batches) {
        const bytes = batch.items.reduce((sum, one) => sum + one.bytes, 0);
        assert.ok(batch.items.length === 1 || (batch.commands.length <= batchCommandsMax && bytes <= batchBytesMax));
        batch.items.forEach((one, i) => assert.equal(batch.commands[batch.offsets[i] ?? -1], one.commands[0]));
      }
    }),
  );
});

/** A leader that commits and applies nothing, because the others acknowledge nothing. */
function setup() {
  const harness = startHarness([1, 2, 3], { disableConfChangeValidation: true });
  elect(harness, 2);
  const raw = harness.node;
  assert.ok(raw.isLeader);
  const machine = createStateMachine({ store: EMPTY_STORE });
  return { raw, entries: new LeaderEntries({ raw, machine }, new ManualClock()) };
}

test('client commands leave space in the log for membership changes and priority commands', () => {
  const { raw, entries } = setup();
  const mebibyte = new Uint8Array(1024 * 1024);
  let taken = 0;
  while (typeof entries.propose([[mebibyte]]) === 'object') taken += 1;
  assert.equal(taken, 62, 'of 64 MiB, one entry being a little more than one');
  assert.ok(raw.proposalBytesLeft >= PROPOSAL_RESERVE_BYTES, `${raw.proposalBytesLeft} bytes left`);
  const rest = new Uint8Array(raw.proposalBytesLeft - PROPOSAL_RESERVE_BYTES);
  assert.equal(typeof entries.propose([[rest]]), 'object');
  assert.equal(entries.propose([[encodeKeepSession(1)]]), 'full', 'without the right to the reserve');
  assert.equal(typeof entries.propose([[encodeKeepSession(1)]], true), 'object');
  const context = new Uint8Array(100);
  assert.ok(raw.proposeConfChange({ version: 1, change: { type: 'addLearner', nodeId: 4 }, context }).isAccepted);
});

/** A follower, and functions that deliver and apply another leader's entry, with or without a time. */
function timed() {
  const clock = new ManualClock();
  const machine = createStateMachine({ store: EMPTY_STORE });
  const harness = startHarness([1, 2, 3], { disableConfChangeValidation: true });
  const entries = new LeaderEntries({ raw: harness.node, machine }, clock);
  const arrived: Uint8Array[] = [];
  const arrive = (shardTimeMs?: number): void => {
    const commands = [encodeKeepSession(1)];
    const data = shardTimeMs === undefined ? new Uint8Array(0) : buildBatch({ shardTimeMs, wallClockMs: 0 }, commands);
    arrived.push(data);
    entries.appended([{ term: 0, index: machine.appliedIndex + arrived.length, type: 'normal', data }]);
  };
  const apply = (): void => {
    for (const data of arrived.splice(0)) {
      machine.apply(data, machine.appliedIndex + 1, 1);
      entries.applied();
    }
  };
  return { clock, harness, machine, entries, arrive, apply };
}

test('shard time continues from the last entry, not from an election', () => {
  const { clock, harness, entries, arrive, apply } = timed();
  arrive(5_000);
  clock.advance(60_000);
  assert.equal(entries.shardTimeMs(), 65_000);
  arrive();
  apply();
  assert.equal(entries.shardTimeMs(), 65_000);
  elect(harness, 2);
  clock.advance(1.5);
  assert.equal(entries.shardTimeMs(), 65_001);
});

test('a follower with a fast clock is ahead only by the drift since the last entry, after any time', () => {
  const { clock, harness, entries, arrive, apply } = timed();
  const stepMs = 3_600_000;
  const steps = 30 * 24;
  for (let step = 1; step <= steps; step += 1) {
    clock.advance(stepMs * 1.000_05);
    arrive(step * stepMs);
    apply();
  }
  elect(harness, 2);
  assert.equal(entries.shardTimeMs(), steps * stepMs);
});

test('a ttl set by a leader whose shard time lagged is not shortened by a next leader whose time was ahead', () => {
  const { clock, harness, machine, entries, arrive, apply } = timed();
  arrive(5_000);
  apply();
  clock.advance(60_000);
  // Its leader got the previous entry ten seconds late.
  arrive(55_000);
  clock.advance(100);
  elect(harness, 2);
  assert.equal(entries.shardTimeMs(), 55_100);
  apply();
  assert.equal(machine.shardTimeMs, 55_000);
  assert.equal(entries.shardTimeMs(), 55_100);
});

test("a leader's time never decreases, nor is it behind the state", () => {
  const { clock, harness, machine, entries } = timed();
  const apply = (shardTimeMs: number): void => {
    machine.apply(buildBatch({ shardTimeMs, wallClockMs: 0 }, [encodeKeepSession(1)]), machine.appliedIndex + 1, 1);
    entries.applied();
  };
  elect(harness, 2);
  clock.advance(60_000);
  apply(59_000);
  assert.equal(entries.shardTimeMs(), 60_000);
  const own = buildBatch({ shardTimeMs: 60_000, wallClockMs: 0 }, [encodeKeepSession(1)]);
  clock.advance(10);
  entries.appended([{ term: harness.node.term, index: 2, type: 'normal', data: own }]);
  assert.equal(entries.shardTimeMs(), 60_010);
  // The log of a restarted node may have entries that its state does not.
  apply(70_000);
  clock.advance(1.5);
  assert.equal(entries.shardTimeMs(), 70_001);
});

test('an installed state has its own time', () => {
  const { clock, machine, entries, arrive } = timed();
  arrive(5_000);
  clock.advance(60_000);
  machine.apply(buildBatch({ shardTimeMs: 50_000, wallClockMs: 0 }, [encodeKeepSession(1)]), 1, 1);
  entries.replaced();
  assert.equal(entries.shardTimeMs(), 50_000);
});
