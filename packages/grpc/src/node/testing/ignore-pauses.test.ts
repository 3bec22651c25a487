import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { startTimer } from '../real-clock.js';
import { ignorePauses } from './ignore-pauses.js';

const LIMIT_MS = 50;

/** What comes first after a pause that is longer than the limit: its end, or three turns of work. */
async function firstAfterPause(): Promise<string> {
  const limit = new Promise<string>((resolve) => void startTimer(LIMIT_MS, () => resolve('limit')));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LIMIT_MS + 10);
  const first = await Promise.race([limit, turn('work').then(turn).then(turn)]);
  await limit;
  return first;
}

test('a pause does not use up a time limit', async (t) => {
  ignorePauses(t);
  assert.equal(await firstAfterPause(), 'work');
});

test('the next test has the real clock', async () => {
  assert.equal(await firstAfterPause(), 'limit');
});
