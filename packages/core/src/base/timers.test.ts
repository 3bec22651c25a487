import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Timers } from './timers.js';

function takeAll<Task>(timers: Timers<Task>, nowMs: number): Task[] {
  const tasks: Task[] = [];
  for (let task = timers.takeDue(nowMs); task !== undefined; task = timers.takeDue(nowMs)) tasks.push(task);
  return tasks;
}

test('tasks come when they are due, in order of time and then of creation, without cancelled ones', async () => {
  const entry = fc.record({ dueMs: fc.nat(20), isCancelled: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(entry), fc.nat(20), (entries, nowMs) => {
      const timers = new Timers<number>();
      const made = entries.map(({ dueMs }, task) => timers.add(dueMs, task));
      for (const [at, timer] of made.entries()) timer.isCancelled = entries[at]?.isCancelled ?? false;
      const waiting = entries.map((one, task) => ({ ...one, task })).filter(({ isCancelled }) => !isCancelled);
      waiting.sort((a, b) => a.dueMs - b.dueMs || a.task - b.task);
      const due = waiting.filter(({ dueMs }) => dueMs <= nowMs);
      assert.deepEqual(
        takeAll(timers, nowMs),
        due.map(({ task }) => task),
      );
      assert.equal(timers.nextMs, waiting[due.length]?.dueMs);
    }),
  );
});

test('postpone delays the current timers, but not those added later', () => {
  const timers = new Timers<string>();
  timers.add(10, 'before');
  timers.postpone(100);
  timers.add(50, 'after');
  assert.equal(timers.nextMs, 50);
  assert.deepEqual(takeAll(timers, 109), ['after']);
  assert.deepEqual(takeAll(timers, 110), ['before']);
});

test('cancelled timers are removed before they would have been due', () => {
  const timers = new Timers<number>();
  for (let task = 0; task < 100_000; task += 1) {
    // One in a thousand is not cancelled; later ones are due earlier.
    timers.add(200_000 - task, task).isCancelled = task % 1_000 !== 0;
  }
  assert.ok(timers.size < 1_000, `${timers.size}`);
  const kept = Array.from({ length: 100 }, (_, n) => 1_000 * (99 - n));
  assert.deepEqual(takeAll(timers, 200_000), kept);
});
