import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stream } from '../world/chance.js';
import { EventQueue } from '../world/event-queue.js';
import { ClockSpread } from './clock-spread.js';
import { Processor } from './processor.js';

test('the fastest clock of each interval counts', () => {
  const queue = new EventQueue();
  const clockOf = (rate: number): Processor => {
    const pace = { rate, turnMsMax: 0, lookMsMax: 0, wallOffsetMs: 0 };
    return new Processor({ queue, random: stream(1, ''), pace, log: () => undefined });
  };
  const [a, b] = [clockOf(1.5), clockOf(0.5)];
  const clocks = new ClockSpread();
  const look = (): void => clocks.look(queue.nowMs, [a, b]);
  queue.at(100, look);
  queue.at(100, () => [a.setRate(0.5), b.setRate(1.2)]);
  queue.at(200, look);
  queue.at(200, () => b.setRate(0.5));
  queue.at(300, look);
  while (queue.step());
  assert.equal(clocks.mostMs(0, 100), 150);
  assert.equal(clocks.mostMs(100, 200), 120);
  assert.equal(clocks.mostMs(200, 300), 100, 'if all clocks are slow, real time counts');
  assert.equal(clocks.mostMs(120, 180), 120, 'between two samples, any clock may have been the fastest');
  assert.equal(clocks.mostMs(200, 100), 0);
  assert.equal(clocks.mostMs(0, 301), Number.POSITIVE_INFINITY, 'not sampled yet');
});
