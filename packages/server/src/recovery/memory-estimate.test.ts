import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeDelete, encodePut } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import { createStateMachine } from '@kvorum/core/kv/state-machine.js';
import { planMemory } from '../shard/memory-plan.js';
import { MemoryEstimate } from './memory-estimate.js';

const KEYS = 5_000;

test('the estimate counts each key once, whatever its history, and is close to what a node counts', () => {
  const machine = createStateMachine({ store: EMPTY_STORE });
  const put = (key: Uint8Array) => encodePut(key, Uint8Array.of(1));
  for (const write of [put, put, (key: Uint8Array) => encodeDelete(key), put]) {
    for (let at = 0; at < KEYS; at += 1) {
      const command = write(Buffer.from(String((at * 7_919) % KEYS).padEnd(100)));
      machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [command]), machine.appliedIndex + 1, 1);
    }
  }
  const records = Array.from(machine.takeFlushBatch().records(), ({ record }) => record);
  // As stored after no compaction, one after the second puts, and one after the deletes.
  for (const [first, compactRevision] of [
    [0, 0],
    [KEYS, 2 * KEYS + 1],
    [3 * KEYS, 3 * KEYS + 1],
  ] as const) {
    const estimate = new MemoryEstimate();
    for (const record of records.slice(first)) estimate.add(record, compactRevision);
    assert.equal(estimate.keyBytes, KEYS * 216);
    assert.ok(Math.abs(estimate.keyBytes / machine.memoryBytes - 1) < 0.3, String(machine.memoryBytes));
  }
});

test('a node with the advised memory is just below the warning', () => {
  const estimate = Object.assign(new MemoryEstimate(), { keyBytes: 2 ** 30 });
  const share = estimate.keyBytes / planMemory({}, { memoryBytes: estimate.nodeBytes, storage: 'disk' }).data;
  assert.ok(share > 0.75 && share <= 0.8, String(share));
});
