import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IdleHeartbeats } from './idle-heartbeats.js';

/** Ticks with a heartbeat as `x`, others as `.`. */
function ticks(heartbeats: IdleHeartbeats, from: number, count: number, lastIndex = 1): string {
  return Array.from({ length: count }, (_, at) => (heartbeats.tick(from + at, lastIndex) ? 'x' : '.')).join('');
}

test('a leader sends a heartbeat with every tick, and fewer without activity', () => {
  const heartbeats = new IdleHeartbeats({ electionTicks: 7, quietAfterTicks: 4 });
  assert.equal(ticks(heartbeats, 0, 10, 5), 'xxxxx.x.x.');
  assert.equal(ticks(heartbeats, 10, 9, 6), 'xxxxx.x.x');
  heartbeats.noteActivity();
  assert.equal(ticks(heartbeats, 19, 8, 6), 'xxxx.x.x');
});

test('three heartbeats fit into the shortest election timeout', () => {
  for (const [electionTicks, expected] of [
    [3, 'xxxxxxxxxxxx'],
    [5, 'xxxxxxxxxxxx'],
    [6, 'x.x.x.x.x.x.'],
    [10, 'x..x..x..x..'],
  ] as const) {
    const heartbeats = new IdleHeartbeats({ electionTicks, quietAfterTicks: 1 });
    assert.equal(ticks(heartbeats, 0, 12), expected, `${electionTicks} ticks`);
  }
});
