import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isBehind, missedMinimums } from './minimum-activity.js';

const enough = { simulatedMs: 60_000, faultyMs: 30_000, acknowledged: 1000, neverDone: [], faults: 10, lines: 20_000 };

test('a run needs 500 acknowledgements and 10,000 log lines per 30 s, and 10 faults per 30 s with faults', () => {
  assert.deepEqual(missedMinimums(enough), []);
  assert.deepEqual(missedMinimums({ ...enough, acknowledged: 999 }), [
    '999 acknowledged in 60.0 s, at least 500 are asked for in 30 s',
  ]);
  assert.deepEqual(missedMinimums({ ...enough, faults: 9, lines: 19_999 }), [
    '9 faults in 30.0 s, at least 10 are asked for in 30 s',
    '19999 lines in 60.0 s, at least 10000 are asked for in 30 s',
  ]);
  assert.equal(missedMinimums({ ...enough, simulatedMs: 60_001, faultyMs: 30_001 }).length, 3);
  assert.deepEqual(missedMinimums({ ...enough, neverDone: ['increment'] }), ['no increment was ever done']);
});

test('a margin asks for more', () => {
  assert.equal(isBehind(enough, 'faults'), false);
  assert.equal(isBehind(enough, 'faults', 1.1), true);
});
