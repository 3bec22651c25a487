import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../env/testing/manual-clock.js';
import { settledParts } from './batch.js';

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
