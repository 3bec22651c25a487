import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SyncTimes } from './sync-times.js';

test('a disk is slow only if enough of its recent syncs were', () => {
  const rows = [
    { quick: 200, slow: 0, minutesLater: 0, isSlow: false },
    { quick: 198, slow: 2, minutesLater: 0, isSlow: false },
    { quick: 197, slow: 3, minutesLater: 0, isSlow: true },
    { quick: 197, slow: 3, minutesLater: 6, isSlow: true },
    { quick: 197, slow: 3, minutesLater: 8, isSlow: false },
    { quick: 2_000, slow: 3, minutesLater: 0, isSlow: false },
    { quick: 2_000, slow: 21, minutesLater: 0, isSlow: true },
  ];
  for (const row of rows) {
    const times = new SyncTimes();
    for (let at = 0; at < row.quick + row.slow; at += 1) times.add(at, at + (at < row.quick ? 40 : 65));
    assert.equal(times.areSlow(3_000 + row.minutesLater * 60_000), row.isSlow, JSON.stringify(row));
  }
});
