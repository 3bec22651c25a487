import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { BroadcastQueue, PART_BYTES } from './broadcast-queue.js';

const ALL = 255;

/** A message that can be recognized by its first byte. */
function message(mark: number, length: number): Uint8Array {
  return new Uint8Array(length).fill(mark, 0, 1);
}

function marks(taken: readonly Uint8Array[]): (number | undefined)[] {
  return taken.map(([mark]) => mark);
}

test('messages that were sent least often come first, then the longest, then the newest', () => {
  const queue = new BroadcastQueue();
  queue.add('a', message(1, 10));
  queue.add('b', message(2, 20));
  queue.add('c', message(3, 10));
  assert.deepEqual(marks(queue.take(10 + PART_BYTES, ALL, 9)), [3]);
  assert.deepEqual(marks(queue.take(1_000, ALL, 9)), [2, 1, 3]);
  queue.add('d', message(4, 5));
  assert.deepEqual(marks(queue.take(1_000, ALL, 9)), [4, 2, 1, 3]);
});

test('a message that does not fit is skipped, and does not count as sent', () => {
  const queue = new BroadcastQueue();
  queue.add('long', message(1, 100));
  queue.add('short', message(2, 10));
  assert.deepEqual(marks(queue.take(50, ALL, 1)), [2]);
  assert.deepEqual(marks(queue.take(102, ALL, 1)), [1]);
  assert.equal(queue.size, 0);
});

test('a newer message about the same subject replaces the older one, and is sent the full number of times', () => {
  const queue = new BroadcastQueue();
  queue.add('a', message(1, 10));
  queue.take(100, ALL, 2);
  queue.add('a', message(2, 10));
  queue.add(undefined, message(3, 10));
  queue.add(undefined, message(4, 10));
  assert.deepEqual(marks(queue.take(100, ALL, 2)), [4, 3, 2]);
  assert.ok(queue.has('a'));
  assert.equal(queue.take(100, ALL, 2).length, 3);
  assert.ok(!queue.has('a'));
  assert.deepEqual(queue.take(100, ALL, 2), []);
});

test('of 1,025 messages the one that was sent most often is dropped', () => {
  const queue = new BroadcastQueue();
  queue.add('old', message(1, 10));
  queue.take(100, ALL, 9);
  for (let at = 0; at < 1_023; at += 1) queue.add(`${at}`, message(2, 10));
  assert.ok(queue.has('old'));
  queue.add('last', message(3, 10));
  assert.equal(queue.size, 1_024);
  assert.ok(!queue.has('old'));
  assert.ok(queue.has('last'));
});

test('each message is sent exactly as often as the limit says, and no packet is too large', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1, maxLength: 30 });
  await fc.assert(
    fc.property(sizes, fc.integer({ min: 62, max: 200 }), fc.integer({ min: 1, max: 9 }), (lengths, room, limit) => {
      const queue = new BroadcastQueue();
      for (const [at, length] of lengths.entries()) queue.add(`${at}`, message(at, length));
      const sendCounts = new Map<number | undefined, number>();
      while (queue.size > 0) {
        const taken = queue.take(room, ALL, limit);
        assert.ok(taken.length > 0);
        assert.ok(taken.reduce((sum, bytes) => sum + bytes.length + PART_BYTES, 0) <= room);
        for (const [mark] of taken) sendCounts.set(mark, (sendCounts.get(mark) ?? 0) + 1);
      }
      assert.deepEqual(
        [...sendCounts.values()],
        lengths.map(() => limit),
      );
    }),
  );
});
