import assert from 'node:assert/strict';
import { test } from 'node:test';
import { measureCalls, shuffledKeys } from './calls.mjs';
import { loadTable, medians, quotient } from './comparison.mjs';

test('a table has the median of each figure, and the ratio of the medians', () => {
  const round = (rate, p99) => ({ puts: { rate, p50: 0.5, p99, cpu: 1234 } });
  const ours = medians([round(30_000, 1), round(20_549, 90), round(9_000, 8)]);
  assert.deepEqual(loadTable(ours, round(7_600, 16)).split('\n'), [
    '| load | per second | median, ms | p99, ms | CPU of the servers, µs |',
    '|---|---|---|---|---|',
    '| puts | 20,500 / 7,600 = **2.7** | 0.500 / 0.500 = **1.0** | 8.00 / 16.0 = **0.50** | 1,230 / 1,230 = **1.0** |',
  ]);
});

test('a figure of zero gives no ratio', () => {
  assert.deepEqual([quotient(0, 5), quotient(5, 0)], ['too small to measure', 'too small to measure']);
});

test('a load makes each call once, with the given number in flight', async () => {
  const [made, open] = [[], new Set()];
  const call = async (n) => {
    made.push([n, open.add(n).size]);
    await Promise.resolve();
    open.delete(n);
  };
  await measureCalls({ call, inFlight: 3, count: 5, pids: [] });
  assert.deepEqual(
    made.map(([n]) => n),
    [0, 1, 2, 3, 4],
  );
  assert.equal(Math.max(...made.map(([, size]) => size)), 3);
});

test('a failed call gives no figure', async () => {
  const call = (n) => (n === 7 ? Promise.reject(new Error('refused')) : Promise.resolve());
  await assert.rejects(measureCalls({ call, inFlight: 3, count: 100, pids: [] }), /refused/);
});

test('keys are different, out of order, and the same in every run', () => {
  const keys = shuffledKeys(1_000);
  assert.deepEqual([new Set(keys).size, keys[0].length], [1_000, 16]);
  assert.notDeepEqual(keys, keys.toSorted());
  assert.deepEqual(keys, shuffledKeys(1_000));
});
