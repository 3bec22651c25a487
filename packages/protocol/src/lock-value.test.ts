import assert from 'node:assert/strict';
import { test } from 'node:test';
import { askedAtMsIn, holdersIn, limitIn, processIn } from './lock-value.js';

test('a value names its limit and its process, and any other value has the limit 1', () => {
  const text = '{"limit":12,"host":"web-1","pid":7,"askedAt":"2027-01-08T10:00:00.000Z"}';
  assert.deepEqual([limitIn(text), processIn(text)], [12, 'web-1 pid 7']);
  assert.deepEqual([limitIn('{"limit":3}'), processIn('{"limit":3}')], [3, undefined]);
  assert.deepEqual(['', 'ann', '{"limit":0}', '{"limit":2.5}'].map(limitIn), [1, 1, 1, 1]);
});

test('only a whole time counts as the time of the call', () => {
  const texts = ['{"askedAt":"1970-01-01T00:00:01.000Z"}', '{"askedAt":"1970-01-0', '{"askedAt":"soon"}', ''];
  assert.deepEqual(texts.map(askedAtMsIn), [1_000, undefined, undefined, undefined]);
});

test('the holders are the first in line, as many as all their limits allow', () => {
  const holders = (...limits: number[]): number[] => holdersIn(limits, (limit) => limit);
  assert.deepEqual(
    [holders(), holders(2, 2, 2), holders(1, 5), holders(5, 1, 5), holders(5, 2, 5), holders(3, 9, 3, 9)],
    [[], [2, 2], [1], [5], [5, 2], [3, 9, 3]],
  );
});
