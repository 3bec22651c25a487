import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runStep, watchSteps } from './steps.mjs';

const LIMIT_MS = 1000;

function watched(t) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const hangs = [];
  const watch = watchSteps(LIMIT_MS, (text) => hangs.push(text));
  const run = (name, work) => runStep(name, work, (message) => watch.take(message));
  const take = (name, ms) => run(name, () => Promise.resolve(t.mock.timers.tick(ms)));
  return { hangs, run, take };
}

test('a scene may take longer than the limit while its steps end', async (t) => {
  const { hangs, take } = watched(t);
  for (const name of ['a', 'b', 'a']) await take(name, LIMIT_MS - 1);
  assert.deepEqual(hangs, []);
  t.mock.timers.tick(LIMIT_MS);
  assert.deepEqual(hangs, ['no step has ended for 1 s; it hung after: a']);
});

test('a step that polls makes no progress, and is named', async (t) => {
  const { hangs, run, take } = watched(t);
  await take('a', 0);
  await run('wait for health', async () => {
    for (let polls = 0; polls < 4; polls++) await take('poll', LIMIT_MS / 4);
  });
  assert.deepEqual(hangs, ['no step has ended for 1 s; it hung in: wait for health']);
});

test('of steps side by side, the one that has not ended is named', async (t) => {
  const { hangs, run, take } = watched(t);
  void run('a', () => new Promise(() => undefined));
  await take('b', 0);
  t.mock.timers.tick(LIMIT_MS);
  assert.deepEqual(hangs, ['no step has ended for 1 s; it hung in: a']);
});
