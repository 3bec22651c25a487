import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../testing/virtual-clock.js';
import { ResumePace } from './resume-pace.js';

const PAUSE_MS = 25;

/** So many watches fail together. With `keepsFailing`, each attempt does, too. */
function outage(watches: number, keepsFailing = false) {
  const clock = new VirtualClock();
  const pace = new ResumePace(clock);
  const seen = { attempts: 0 };
  const fail = (isAgain: boolean) =>
    pace.schedule(PAUSE_MS, isAgain, () => {
      seen.attempts += 1;
      if (keepsFailing) fail(true);
    });
  return { clock, pace, seen, turns: Array.from({ length: watches }, () => fail(false)) };
}

test('a client that was busy does not make up for the time', async () => {
  const { clock, seen } = outage(500);
  for (const attempts of [20, 40]) {
    clock.block(5_000);
    await clock.advance(0);
    assert.equal(seen.attempts, attempts);
  }
  await clock.advance(230);
  assert.deepEqual([seen.attempts, clock.timers], [500, 0]);
});

test('watches that keep failing try 400 times a second, and another one goes before them', async () => {
  const { clock, pace, seen } = outage(200, true);
  await clock.advance(1_000);
  assert.equal(seen.attempts, 400);
  await clock.until(new Promise<void>((resolve) => pace.schedule(0, false, resolve)));
  assert.equal(clock.nowMs(), 1_025);
});

test('closed watches are not resumed, and leave no timer', async () => {
  const { clock, pace, seen, turns } = outage(100);
  await clock.advance(PAUSE_MS);
  for (const turn of turns) turn.cancel();
  assert.equal(clock.timers, 0);
  await clock.until(new Promise<void>((resolve) => pace.schedule(0, false, resolve)));
  assert.equal(seen.attempts, 20);
});

test('running watches that fail all the time leave turns to the others', async () => {
  const { clock, pace } = outage(0);
  const fail = (): void => void pace.schedule(1, false, fail);
  for (let n = 0; n < 100; n += 1) fail();
  let isResumed = false;
  pace.schedule(PAUSE_MS, true, () => (isResumed = true));
  await clock.advance(100);
  assert.ok(isResumed);
});
