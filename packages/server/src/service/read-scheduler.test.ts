import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../env/testing/manual-clock.js';
import { ANSWER_BYTES_MAX, ReadScheduler, TURN_MS } from './read-scheduler.js';

/** Each slice takes a millisecond. */
function startTurns() {
  const clock = new ManualClock({ isStepped: true });
  const done = { slices: 0 };
  const turns = new ReadScheduler(Object.assign(clock, { nowMs: () => done.slices }));
  const read = (...heldBytes: number[]): Promise<string> => {
    const work = heldBytes.values();
    const slice = () => {
      done.slices += 1;
      return work.next();
    };
    return turns.run(slice).then(
      () => 'done',
      (error: { readonly code: string }) => error.code,
    );
  };
  return { clock, done, read };
}

test('a turn has a limited number of slices, and a short read does not wait for the long ones', async () => {
  const { clock, done, read } = startTurns();
  const long = Array.from({ length: 100 }, () => read(...new Array<number>(9).fill(0)));
  assert.equal(done.slices, TURN_MS);
  let short: Promise<string> | undefined;
  for (let turn = 0; done.slices < 1_001; turn += 1) {
    const before: number = done.slices;
    if (turn === 30) short = read();
    clock.runDeferred();
    assert.ok(done.slices > before && done.slices - before <= 2 * TURN_MS + 1, `turn ${turn}`);
    if (turn === 30) assert.equal(await short, 'done');
  }
  assert.deepEqual(new Set(await Promise.all(long)), new Set(['done']));
});

test('large reads beyond the shared memory wait, but not the oldest or small ones', async () => {
  const { clock, read } = startTurns();
  const most = ANSWER_BYTES_MAX;
  const reads = { oldest: [1, 1, 1, 1, most], second: [most, most], third: [most / 2, most / 2], small: [9, 9, 9] };
  for (let round = 0; round < 2; round += 1) {
    const ends: string[] = [];
    const all = Object.entries(reads).map(([name, held]) => read(...held).then((end) => ends.push(`${name} ${end}`)));
    for (let turn = 0; turn < 12; turn += 1) clock.runDeferred();
    await Promise.all(all);
    assert.deepEqual(ends, ['small done', 'oldest done', 'second done', 'third done']);
  }
});
