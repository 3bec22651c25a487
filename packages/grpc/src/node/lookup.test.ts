/** When the lookups of one name start, and which of them answers a caller. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NameLookups } from './lookup.js';

/** @param takes how long each lookup takes; negative if it then fails */
function play(asks: readonly number[], takes: readonly number[], urgentFromMs = 0) {
  const timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  const seen = { starts: [] as number[], answers: [] as string[], isIdle: true };
  let nowMs = 0;
  const setTimer = (ms: number, run: () => void) => {
    const timer = { atMs: nowMs + ms, run };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const lookups = new NameLookups({
    setTimer,
    onIdle: () => Object.assign(seen, { isIdle: true }),
    lookUp(callback) {
      const ms = takes[seen.starts.length] ?? 0;
      const number = seen.starts.push(nowMs);
      seen.isIdle = false;
      setTimer(Math.abs(ms), () => callback(ms < 0 ? new Error(`error ${number}`) : null, `answer ${number}`));
    },
  });
  const note = (error: Error | null, found: unknown) =>
    seen.answers.push(`${nowMs}: ${error?.message ?? String(found)}`);
  for (const atMs of asks) setTimer(atMs, () => lookups.ask(note, () => nowMs >= urgentFromMs));
  for (;;) {
    const [next] = [...timers].sort((a, b) => a.atMs - b.atMs);
    if (next === undefined) return seen;
    timers.delete(next);
    nowMs = next.atMs;
    next.run();
  }
}

const LATE = 'no answer within 30000 ms';
const rows: readonly [what: string, asks: number[], takes: number[], starts: number[], answers: string[]][] = [
  ['callers share a quick lookup', [0, 5], [999], [0], ['999: answer 1', '999: answer 1']],
  ['no answer is kept', [0, 20], [10, 10], [0, 20], ['10: answer 1', '30: answer 2']],
  ['a quick failure is final', [0], [-10], [0], ['10: error 1']],
  ['a lost packet costs a second', [0, 500], [5000, 10], [0, 1000], ['1010: answer 2', '1010: answer 2']],
  ['a slow first lookup still counts', [0], [1500, 1500], [0, 1000], ['1500: answer 1']],
  ['the first may fail while the second runs', [0], [-1500, 900], [0, 1000], ['1900: answer 2']],
  ['the second may fail while the first runs', [0], [5000, -10], [0, 1000], ['5000: answer 1']],
  ['both fail', [0], [-5000, -5000], [0, 1000], ['6000: error 2']],
  ['an old lookup delays no answer', [0, 2000], [5000, 10, 10], [0, 1000, 2000], ['1010: answer 2', '2010: answer 3']],
  ['an old lookup delays no failure', [0, 2000], [5000, 10, -10], [0, 1000, 2000], ['1010: answer 2', '2010: error 3']],
  ['an old success serves', [0, 2000], [5000, 10, 5000], [0, 1000, 2000], ['1010: answer 2', '5000: answer 1']],
  [
    'lookups that hang count until they end, and their failure fails no later caller',
    [0, 31_000, 62_000],
    [-70_000, -70_000, 10],
    [0, 1000, 70_000],
    [`30000: ${LATE}`, `61000: ${LATE}`, '70010: answer 3'],
  ],
];

for (const [what, asks, takes, starts, answers] of rows)
  test(`lookups: ${what}`, () => assert.deepEqual(play(asks, takes), { starts, answers, isIdle: true }));

test('lookups: a name gets a second thread only once a caller cannot do without it', () => {
  assert.deepEqual(play([0], [9000, 10], 3500).starts, [0, 4000]);
  assert.deepEqual(play([0, 31_000], [-40_000, 10], Number.POSITIVE_INFINITY).starts, [0, 40_000]);
  assert.deepEqual(play([0, 31_000], [-40_000, 10], 34_500).starts, [0, 35_000]);
});
