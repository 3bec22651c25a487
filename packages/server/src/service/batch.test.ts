import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../env/testing/manual-clock.js';
import { settledParts, WriteOrder } from './batch.js';

test('results that come in time are one part, in order', async () => {
  const parts = settledParts(
    new ManualClock(),
    [new Promise((resolve) => setImmediate(resolve, 'a')), Promise.resolve('b')],
    50,
  );
  assert.deepEqual((await parts.next()).value, { results: ['a', 'b'], indexes: [] });
  assert.equal((await parts.next()).done, true);
});

test('a slow item does not delay the others', async () => {
  const clock = new ManualClock();
  let finish: (result: string) => void = assert.fail;
  const parts = settledParts(clock, [new Promise((resolve) => (finish = resolve)), Promise.resolve('b')], 50);
  const first = parts.next();
  await new Promise(setImmediate);
  clock.advance(50);
  assert.deepEqual((await first).value, { results: ['b'], indexes: [1] });
  finish('a');
  assert.deepEqual((await parts.next()).value, { results: ['a'], indexes: [0] });
  assert.equal((await parts.next()).done, true);
});

test('writes of a batch keep their order on the way from a parent to its child', () => {
  const child = { id: 3, slots: [0, 8] } as const;
  const order = new WriteOrder();
  const atParent = (slot: number) => Object.assign(order.add(), { slot, shard: 2, at: 1 });
  const [, first, second] = [atParent(8), atParent(0), atParent(7)];
  Object.assign(second, { shard: undefined });
  assert.ok(order.mustWait(second, child), 'the first is still at the parent');
  Object.assign(first, { shard: undefined });
  assert.deepEqual([order.mustWait(first, child), order.mustWait(second, child)], [false, true]);
  assert.ok(order.maySend(first, child, 1));
  Object.assign(second, { shard: 2, at: 'none' });
  assert.ok(!order.maySend(first, child, 1), 'the second has happened in the parent');
});
