/** Which worker gets which jobs, and with how many claims. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TxnBuilder } from '../../../kv/txn.js';
import { never, numbers, setUp } from '../../../testing/queue-workers.js';
import { ClaimSize } from './claim-size.js';

for (const rate of [undefined, { limit: 1_000, per: '1h' }]) {
  const kind = rate === undefined ? 'without a rate' : 'with a rate';
  for (const shares of [[1, 1, 1, 0], [2, 2, 2, 2], [4, 4, 4, 4], [8, 8, 8, 8], [7]]) {
    test(`${kind}, idle workers share each burst as ${shares.join(', ')}`, async (t) => {
      const { node, queue, start, takeTime, errors } = await setUp(t);
      const got = shares.map((): number[] => []);
      for (const own of got) start(({ value }) => own.push(value) && takeTime('1s'), { concurrency: 8, rate });
      for (const _ of numbers(3)) {
        await node.advance('2s');
        await queue.addMany(numbers(shares.reduce((sum, share) => sum + share)));
        await node.advance(0);
        assert.deepEqual([got.map((own) => own.splice(0).length).sort((a, b) => b - a), errors], [shares, []]);
      }
    });
  }

  test(`${kind}, a single job costs twelve idle workers one claim and one end`, async (t) => {
    const { node, queue, start, runs } = await setUp(t);
    await queue.add(-1, { delay: '1d' });
    for (const _ of numbers(12)) start(() => undefined, { concurrency: 5, rate });
    await node.advance('1s');
    const { mock } = t.mock.method(TxnBuilder.prototype, 'commit');
    for (const value of numbers(20)) await queue.add(value).then(() => node.advance('1s'));
    assert.deepEqual([runs.length, mock.callCount()], [20, 20 * 3]);
  });
}

test('a worker that waits only briefly takes each burst in one claim', async (t) => {
  const { node, queue, start, runs } = await setUp(t);
  start(never, { concurrency: 100 });
  await node.advance(0);
  const { mock } = t.mock.method(TxnBuilder.prototype, 'claim');
  for (const _ of numbers(10)) await queue.addMany(numbers(8)).then(() => node.advance(99));
  assert.deepEqual([runs.length, mock.callCount()], [80, 10]);
});

test('a slow network does not make a worker seem idle', () => {
  const size = new ClaimSize(false);
  size.waited(100);
  const sizes = numbers(4).map(() => {
    const { max } = size;
    size.claimed(max, false, 300);
    size.waited(400);
    return max;
  });
  assert.deepEqual(sizes, [1, 1, 2, Number.POSITIVE_INFINITY]);
});

test('jobs that are due together run in order, also if the leader frees them in several steps', async (t) => {
  const { node, queue, start, runs } = await setUp(t);
  const values = numbers(6_500);
  await queue.addMany(values, { delay: '1s' });
  start(never, { concurrency: 200 });
  await node.advance('1s');
  assert.deepEqual(
    runs,
    values.slice(0, 200).map((value) => `${value}#1`),
  );
});
