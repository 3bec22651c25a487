import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SnapshotSlots } from './snapshot-slots.js';

test('two shards send at a time; the others are notified once, oldest first', () => {
  const slots = new SnapshotSlots(0);
  const notified: number[] = [];
  assert.deepEqual(
    [1, 2, 3, 4].map((shard) => slots.take(() => notified.push(shard))),
    [true, true, false, false],
  );
  slots.release();
  slots.release();
  assert.deepEqual(notified, [3, 4]);
  assert.equal(slots.take(assert.fail), true);
});

test('a rate limit adds the time that half of the rate needs', () => {
  assert.deepEqual([new SnapshotSlots(0).pacedMs(5_000), new SnapshotSlots(1_000).pacedMs(5_000)], [0, 10_000]);
});
