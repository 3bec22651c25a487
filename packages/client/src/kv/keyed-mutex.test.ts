import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../testing/virtual-clock.js';
import { KeyedMutex } from './keyed-mutex.js';

const CALLERS = 100;

/** A burst of updates of one number. Resolves with the number of attempts. */
async function attemptsOf(msOf: (caller: number) => number): Promise<number> {
  const clock = new VirtualClock();
  const mutex = new KeyedMutex(clock);
  let [value, attempts] = [0, 0];
  const update = async (caller: number): Promise<true | undefined> => {
    const read = value;
    attempts += 1;
    await new Promise<void>((resolve) => clock.schedule(msOf(caller), resolve));
    if (read !== value) return undefined;
    value += 1;
    return true;
  };
  await clock.until(
    Promise.all(Array.from({ length: CALLERS }, (_, at) => mutex.take('n', () => update(at), undefined))),
  );
  assert.deepEqual([value, clock.timers], [CALLERS, 0]);
  return attempts;
}

test('a line that moves needs one attempt for each caller, however long it is', async () => {
  assert.deepEqual([await attemptsOf(() => 30), await attemptsOf(() => 900)], [CALLERS, CALLERS]);
});

test('attempts that take longer than a second cost each caller at most one or two more', async () => {
  assert.ok((await attemptsOf(() => 5_000)) <= 2 * CALLERS);
  assert.ok((await attemptsOf((at) => (at % 2 === 0 ? 10 : 1_500))) <= 3 * CALLERS);
});

test('in an outage, callers time out together; one that never ends blocks nobody', async () => {
  const clock = new VirtualClock();
  const mutex = new KeyedMutex(clock);
  const timeOut = (): Promise<never> =>
    new Promise((_, reject) => clock.schedule(10_000, () => reject(new Error('no'))));
  await clock.until(Promise.allSettled(Array.from({ length: CALLERS }, () => mutex.take('a', timeOut, undefined))));
  assert.equal(clock.nowMs(), 11_000);
  void mutex.take('b', () => new Promise(() => undefined), undefined);
  for (const _ of [1, 2]) assert.equal(await clock.until(mutex.take('b', async () => 'done', undefined)), 'done');
  assert.equal(clock.nowMs(), 12_000);
});
